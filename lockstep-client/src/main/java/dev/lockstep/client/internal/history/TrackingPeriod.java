package dev.lockstep.client.internal.history;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.topology.Position;
import org.jspecify.annotations.Nullable;

/**
 * A span of time in which a primary delivers, on one {@code CLIENT TRACKING} connection, an invalidation for every change to the keys read
 * there. Thread-safe.
 *
 * <p>A period ends for good when the connection is lost, when the server's role or replication ID changes, or when the server invalidates
 * all keys. A near cache must not serve a value from a period that has ended.
 */
public final class TrackingPeriod {

    /** What a near cache must know of the period's shard. */
    public interface Shard {
        /** The current primary's replication ID with its ancestors. */
        @Nullable
        Lineage lineage();

        /** Whether the shard owns the slot, and the slot has moved exactly so many times. */
        boolean owns(int slot, int slotMoveCount);

        /** Returns whether the report includes all that the session has seen of the bucket's keys, and if so advances the session to it. */
        boolean tryAdvanceSession(SessionFloors session, Report report, KeyBuckets bucket);
    }

    /**
     * The primary's reply to an {@code INFO replication}. All invalidations up to its position preceded it on the same connection.
     *
     * @param position null if the endpoint reports no replication ID; a PING then replaces the INFO
     * @param offsetAdvances whether each write advances the offset; false on a server that has never had a replica
     * @param requestedAtNanos when the request was sent; the position includes every write acknowledged before
     * @param sequence greater than that of every earlier report, on any connection
     */
    public record Report(
            @Nullable Position position,
            boolean offsetAdvances,
            @Nullable Lineage lineage,
            long requestedAtNanos,
            long sequence) {

        /** The report for a PING reply. */
        public static Report withoutPosition(long requestedAtNanos, long sequence) {
            return new Report(null, false, null, requestedAtNanos, sequence);
        }
    }

    public final Shard shard;
    private volatile @Nullable Report latestReport;

    @GuardedBy("this")
    private boolean ended;

    public TrackingPeriod(Shard shard) {
        this.shard = shard;
    }

    /** Stores a newer report; false if the period has ended. */
    public synchronized boolean renew(Report report) {
        if (!ended) {
            latestReport = report;
        }
        return !ended;
    }

    public synchronized void end() {
        ended = true;
        latestReport = null;
    }

    /** Null before the first report, and after the period. */
    @Nullable
    public Report latestReport() {
        return latestReport;
    }
}
