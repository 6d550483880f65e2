package dev.lockstep.client.internal.history;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.topology.Position;
import org.jspecify.annotations.Nullable;

/**
 * A time in which a primary sends, on one connection, an invalidation for every change to the keys that were read there. Thread-safe.
 *
 * <p>A period ends for good when the connection is lost, when the server's role or history changes, or when the server invalidates all
 * keys. A near cache must not return a value of a period that has ended.
 */
public final class TrackingPeriod {

    /** What a near cache must know of the period's shard. */
    public interface Shard {
        /** The lineage in which the primary answers calls now. */
        @Nullable
        Lineage lineage();

        /** Whether the shard owns the slot, and the slot has moved exactly so many times. */
        boolean owns(int slot, int moves);

        /** Whether the report includes everything that the session has seen of the shard. If so, the session has seen it now. */
        boolean isCovered(Floors session, Report report);
    }

    /**
     * The primary's reply to an {@code INFO replication}. All invalidations up to its position came before it on the same connection.
     *
     * @param position null if the endpoint shows no history. A PING has then taken the place of the INFO
     * @param counts whether each write advances the position; false on a server that has never had a replica
     * @param askedAt when the client asked: the position includes every write that was acknowledged before
     * @param number greater than that of every earlier report, on any connection
     */
    public record Report(
            @Nullable Position position,
            boolean counts,
            @Nullable Lineage lineage,
            long askedAt,
            long number) {

        /** A sign of life of an endpoint that shows no history. */
        public static Report withoutHistory(long askedAt, long number) {
            return new Report(null, false, null, askedAt, number);
        }
    }

    public final Shard shard;
    private volatile @Nullable Report latest;

    @GuardedBy("this")
    private boolean over;

    public TrackingPeriod(Shard shard) {
        this.shard = shard;
    }

    /** Takes a newer report; false if the period has ended. */
    public synchronized boolean renew(Report report) {
        if (!over) {
            latest = report;
        }
        return !over;
    }

    public synchronized void end() {
        over = true;
        latest = null;
    }

    /** Null before the first report, and after the period. */
    @Nullable
    public Report latest() {
        return latest;
    }
}
