package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.primary.Origin;
import dev.lockstep.readthrough.internal.primary.PrimarySearch;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import dev.lockstep.readthrough.internal.support.Warnings;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * What one cache does with a load that the primary cannot answer; see {@link CacheSpec#replicas}.
 *
 * <p>A soon-equal cache whose DataSource has never led to a primary takes its replicas for chosen. But the process may have started
 * during a switchover. So the cache searches again a few times, and if it finds a primary, it drops what it has cached.
 */
public final class ReplicaAnswers {

    private static final long FIRST_PAUSE = TimeUnit.SECONDS.toNanos(1);
    private static final long LAST_PAUSE = TimeUnit.MINUTES.toNanos(3);

    private final String cache;
    private final boolean neverOlder;
    private final @Nullable Boolean allowed;
    private final Runnable clear;
    private final LongSupplier clock;
    private final Warnings warnings = new Warnings();
    public final LongAdder count = new LongAdder();

    private volatile boolean sawPrimary;

    /** 0 unless the replicas are taken for chosen. */
    private volatile long pause;

    private long searchedAt;

    /** @param clear deletes all values of the cache, and does not wait */
    public ReplicaAnswers(String cache, CacheConfig<?> spec, Runnable clear, LongSupplier clock) {
        this.cache = cache;
        neverOlder = spec.agreement() == Agreement.NEVER_OLDER;
        allowed = spec.replicas();
        this.clear = clear;
        this.clock = clock;
    }

    /** Whether it depends on the DataSource's first answers what the cache keeps. */
    public boolean dependsOnStart() {
        return !neverOlder && allowed == null;
    }

    /** What the next load has to search for. */
    PrimarySearch.Goal goal() {
        return Boolean.TRUE.equals(allowed) || (pause > 0 && !isTimeToSearch())
                ? PrimarySearch.Goal.NO_FORMER_PRIMARY
                : PrimarySearch.Goal.NO_REPLICA;
    }

    private synchronized boolean isTimeToSearch() {
        long now = clock.getAsLong();
        if (pause > LAST_PAUSE || now - searchedAt < pause) {
            return false;
        }
        searchedAt = now;
        pause *= 2;
        return true;
    }

    /** Records a connection to the primary. */
    void foundPrimary() {
        if (!sawPrimary && endChoice()) {
            clear.run();
        }
    }

    private synchronized boolean endChoice() {
        boolean wasChosen = pause > 0;
        sawPrimary = true;
        pause = 0;
        return wasChosen;
    }

    /**
     * Takes a connection that leads elsewhere, after the search for another. Returns whether its answer may be cached.
     *
     * @param everHadPrimary whether another cache of this database has seen one
     * @throws DatabaseException if the caller must not get its answer
     */
    boolean mayKeep(Origin origin, boolean everHadPrimary) throws DatabaseException {
        boolean isAllowed = Boolean.TRUE.equals(allowed);
        if (neverOlder && !isAllowed) {
            throw new DatabaseException(
                    DatabaseException.Reason.REPLICA,
                    "The connections of the cache " + cache + " lead to a replica or a former primary ("
                            + origin.server()
                            + "), which may have old values. Expected the primary. During a switchover, try again. Otherwise let"
                            + " the DataSource lead to a server that takes writes, or accept old values by CacheSpec.replicas(true).");
        }
        if (isAllowed) {
            count.increment();
            return !neverOlder;
        }
        if (dependsOnStart() && !everHadPrimary && choose()) {
            count.increment();
            warnings.once(
                    "The cache {} keeps what a replica ({}) answers, since its DataSource has never led to a primary. If the replica"
                            + " lags, an old value stays until it expires. Say whether you want this by CacheSpec.replicas",
                    cache,
                    origin.server());
            return true;
        }
        returned();
        return false;
    }

    private synchronized boolean choose() {
        if (!sawPrimary && pause == 0) {
            pause = FIRST_PAUSE;
            searchedAt = clock.getAsLong();
        }
        return !sawPrimary;
    }

    /** Records that a caller gets an answer that is not the primary's, and is not cached. */
    public void returned() {
        count.increment();
        warnings.once(
                "A replica or a former primary has answered a load of the cache {}. Its caller got a value that may be old, and the"
                        + " cache did not keep it. To avoid this, let the method, its caller's transaction and any proxy use the"
                        + " primary. The meter lockstep.readthrough.replica.answers counts such loads",
                cache);
    }
}
