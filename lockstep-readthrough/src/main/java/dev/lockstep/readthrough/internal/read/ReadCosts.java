package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import dev.lockstep.readthrough.internal.support.Warnings;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Notices when a cache costs its readers more than it saves: logs why, and opens the {@link Bypass}. */
final class ReadCosts {

    private static final long MIN_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final Cells cells;
    private final CacheConfig<?> spec;
    private final LongSupplier clock;
    private final Warnings warnings;
    private final Bypass bypass = new Bypass();
    private volatile long adaptiveWaitNanos = Long.MAX_VALUE;

    ReadCosts(Cells cells, CacheConfig<?> spec, LongSupplier clock, Warnings warnings) {
        this.cells = cells;
        this.spec = spec;
        this.clock = clock;
        this.warnings = warnings;
    }

    boolean goesPast(Cell cell) {
        return spec.mayBypass() && bypass.isOpenFor(cell.key(), clock.getAsLong());
    }

    /** A read has ended; see {@link Bypass#read}. */
    void read(Cell cell, long began, boolean missed, long loadNanos) {
        if (spec.mayBypass() && bypass.read(cell.key(), began, clock.getAsLong(), missed, loadNanos)) {
            warnings.once(
                    "A key of the cache {} is changed or missed so often that the database"
                            + " answers sooner. Such keys bypass the cache while that lasts",
                    cells);
        }
    }

    /** Whether a load took longer than its claim could last. */
    boolean tookTooLong(Cell cell, long loadNanos) {
        long millis = TimeUnit.NANOSECONDS.toMillis(loadNanos);
        if (millis <= spec.longestLoadMillis()) {
            return false;
        }
        warnings.once(
                "A value of the cache {} took {} ms to load, and is not kept: longestLoad is {} ms. Raise it, or make the"
                        + " load quicker",
                cells,
                millis,
                spec.longestLoadMillis());
        bypass.open(cell.key(), clock.getAsLong(), Math.max(Bypass.SHORTEST, 5 * loadNanos));
        return true;
    }

    long adaptiveWaitNanos() {
        return Math.min(adaptiveWaitNanos, spec.patienceNanos());
    }

    /** A quick load after a timeout shows that the holder of the claim was blocked, perhaps by its waiter. A slow one raises the limit again. */
    void loadedAfterTimeout(long loadNanos) {
        adaptiveWaitNanos = Math.max(MIN_WAIT_NANOS, 2 * loadNanos);
    }

    void waitedInVain() {
        if (spec.patienceNanos() > 0) {
            warnings.once(
                    "A read of the cache {} waited {} ms for another caller's load, and now loads by itself. If loads take"
                            + " longer than that, raise waitForOthers",
                    cells,
                    TimeUnit.NANOSECONDS.toMillis(spec.patienceNanos()));
        }
    }
}
