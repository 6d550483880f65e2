package dev.lockstep.sync.internal.copier;

import dev.lockstep.sync.SyncProgress;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;

/** The running copy of all shards of a source, by PSYNC or key by key. Thread-safe. */
public interface SourceCopier extends AutoCloseable {

    /** The progress of each shard. */
    List<SyncProgress.Lane> progress();

    /**
     * A test of whether the target has once held all that the source was last seen to have written. For one thread.
     *
     * @param bound after which the caller gives up
     */
    BooleanSupplier inStep(Duration bound);

    /** Counts the failures so far. An unchanged count proves that none happened in between. */
    long setbacks();

    /** The number of the target's record that has the phase of a shard; -1 if the shard is not being copied. */
    int numberOf(String shard);

    /** @throws RuntimeException the failure that has ended the copy, if one has */
    void throwFailure();

    /** Stops the copy after the transactions in flight. */
    @Override
    void close();
}
