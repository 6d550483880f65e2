package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.sync.SyncProgress;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;

/** The running copy of all shards of a source, by PSYNC or key by key. Thread-safe. */
public interface SourceCopier extends AutoCloseable {

    /**
     * What has been received and is not applied yet.
     *
     * @param isDrained whether reception is suspended, and the target and its replicas have all of the spool that can be applied
     *     without the source
     * @param isAdvancing whether the copy has just got further than ever before
     * @param bytes of the snapshot and the replication stream
     * @param receivedCounter changes while the stream arrives
     */
    record Backlog(boolean isDrained, boolean isAdvancing, long bytes, long receivedCounter) {
        public static final Backlog NONE = new Backlog(true, false, 0, 0);

        public Backlog plus(Backlog other) {
            return new Backlog(
                    isDrained && other.isDrained,
                    isAdvancing || other.isAdvancing,
                    bytes + other.bytes,
                    receivedCounter + other.receivedCounter);
        }
    }

    /** Stops receiving from the source, or resumes. The spool is applied meanwhile. A copy without a spool ignores it. */
    default void setSuspended(boolean suspend) {}

    default Backlog backlog() {
        return Backlog.NONE;
    }

    List<SyncProgress.Lane> progress();

    /**
     * Returns a test that one thread may poll: whether the target has caught up with what the source was last seen to have written.
     *
     * @param timeout how long the caller will poll
     */
    BooleanSupplier inSyncCondition(Duration timeout);

    /** Counts the failures so far. An unchanged count proves that none happened in between. */
    long transientFailureCount();

    /** The number under which the target stores the record of a shard; -1 if the shard is not being copied. */
    int shardNumberOf(String shard);

    /** @throws RuntimeException the failure that has ended the copy, if one has */
    void throwIfFailed();

    /** Stops the copy after the transactions in flight. */
    @Override
    void close();
}
