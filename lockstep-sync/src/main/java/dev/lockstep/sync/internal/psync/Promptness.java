package dev.lockstep.sync.internal.psync;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Measures whether a stream is applied almost as soon as it arrives, at any volume. Confined to one thread. */
final class Promptness {
    /* A busy source never pauses. So this marks the end of the received stream, and measures the time until that offset is applied.
     * Behind a backlog a renewal would wait, and its key would expire first if it had its true time. */

    private static final Duration USUAL = Duration.ofMillis(100);

    private final LongSupplier clock;
    private final long limit;
    private long mark;
    private long markedAt;
    private boolean prompt;

    /** @param clock monotonic nanoseconds */
    Promptness(long end, LongSupplier clock) {
        this(end, clock, USUAL);
    }

    /** @param limit the longest delay that counts as prompt */
    Promptness(long end, LongSupplier clock, Duration limit) {
        this.limit = limit.toNanos();
        this.clock = clock;
        this.mark = end;
        this.markedAt = clock.getAsLong();
    }

    /** @param allowanceMillis what the distance adds to the limit */
    boolean isPrompt(long applied, long end, long allowanceMillis) {
        long most = limit + TimeUnit.MILLISECONDS.toNanos(allowanceMillis);
        long now = clock.getAsLong();
        if (applied >= mark) {
            prompt = now - markedAt <= most;
            mark = end;
            markedAt = now;
        }
        return applied == end || (prompt && now - markedAt <= most);
    }
}
