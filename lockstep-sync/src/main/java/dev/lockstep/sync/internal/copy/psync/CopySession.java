package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.RdbDamageException;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.ShardProgress;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata;
import dev.lockstep.sync.internal.transfer.state.EvictionDetector;
import dev.lockstep.sync.internal.transfer.state.SourceLossGuard;
import dev.lockstep.sync.internal.transfer.state.SourceProcess;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import dev.lockstep.topology.internal.FileText;
import java.io.IOException;
import java.util.BitSet;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The connections and collaborators of one attempt to copy a source shard: from connecting to the target until the next failure.
 *
 * @param source receives the shard's replication data into the spool
 * @param reader reads single keys of the source
 * @param primaries the connections to the target's primaries
 * @param store reads and writes the copy's own state in the target
 * @param replicaWait waits until the target's replicas have the writes so far
 * @param evictions detects that the target has evicted keys
 * @param slots the slots that the shard holds now; all if the source is not a cluster
 */
record CopySession(
        int shardNumber,
        ShardReceiver source,
        SourceReader reader,
        CopyParts parts,
        TargetNodes primaries,
        TargetStore store,
        ReplicaWait replicaWait,
        EvictionDetector evictions,
        Supplier<BitSet> slots,
        ShardProgress progress) {

    static CopySession open(
            int shardNumber,
            ShardReceiver source,
            SourceReader reader,
            CopyParts parts,
            TargetNodes primaries,
            Supplier<BitSet> slots,
            ShardProgress progress)
            throws RetryLaterException, InterruptedException {
        TargetStore store = new TargetStore(primaries);
        ReplicaWait replicaWait = ReplicaWait.create(primaries);
        EvictionDetector evictions = new EvictionDetector(primaries, new CopyMetadata(store, shardNumber));
        return new CopySession(
                shardNumber, source, reader, parts, primaries, store, replicaWait, evictions, slots, progress);
    }

    Latencies latencies() {
        return new Latencies(reader.roundTripTime(), primaries.roundTripTime());
    }

    /** A scan of the target's keys in the shard's current slots. */
    TargetSweep sweep() {
        return new TargetSweep(primaries, slots.get(), parts.selection());
    }

    SourceLossGuard lossGuard() {
        return parts.newLossGuard(store, shardNumber);
    }

    /**
     * Records in the target that the shard has caught up, and which server process is its primary. From then on, the loss guard keeps a
     * source that has lost writes from removing them in the target. Call this before reporting the shard as caught up.
     */
    void armLossGuard() throws RetryLaterException, InterruptedException {
        SourceProcess primary = SourceProcess.UNKNOWN;
        try {
            primary = reader.process();
        } catch (RetryLaterException | OperatorNeededException unreachable) {
            // The stream may come from a replica while the primary is down. The guard then has no run ID, and checks
            // for data loss whenever the source has a new replication ID.
        }
        lossGuard().arm(reader.deployment(), Map.of(shardNumber, primary));
    }

    /**
     * Returns the exception to throw if the spool cannot be read.
     *
     * @throws RetryLaterException if the generation has been replaced, which explains the failure and allows a retry
     */
    OperatorNeededException spoolReadFailure(Generation generation, IOException cause) throws RetryLaterException {
        source.requireCurrent(generation);
        return unusableSpool(progress.shard(), cause);
    }

    static OperatorNeededException unusableSpool(String shard, IOException cause) {
        return new OperatorNeededException(
                "Cannot use the spool directory of source shard " + shard + ": "
                        + FileText.describeWithPath(cause)
                        + ". Fix the problem or delete the directory, and restart; missing data is fetched from"
                        + " the source again",
                cause);
    }

    SuspectKeyStore suspectKeyStore() {
        return new SuspectKeyStore(store, replicaWait, shardNumber);
    }

    /**
     * Discards a snapshot that cannot be read further, since the next one may not have the problem. Returns the exception to throw: for a
     * damaged snapshot a {@code DivergenceException}, which causes a new full copy, and otherwise the cause.
     */
    RuntimeException discardSnapshot(Generation generation, OperatorNeededException cause) throws RetryLaterException {
        parts.lease().throwIfLost();
        String text = String.valueOf(cause.getMessage());
        source.abandon(generation, text);
        return cause.getCause() instanceof RdbDamageException
                ? new DivergenceException(text.replaceFirst("\\.$", "")) // other messages continue after it
                : cause;
    }

    /**
     * Checks that the connections and the source still work, that this process still owns the target, and that the target has neither
     * evicted keys nor lost its canaries.
     *
     * @param generation the generation being copied; null if that is not known yet
     */
    void checkHealth(@Nullable Generation generation) throws RetryLaterException {
        parts.lease().throwIfLost();
        primaries.throwIfFailed();
        if (generation != null) {
            source.requireCurrent(generation);
        }
        evictions.poll(parts.nowNanos());
        store.pollCanaries(parts.nowNanos());
    }
}
