package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.Canaries;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.CutOverMark;
import dev.lockstep.sync.internal.transfer.state.LeaseKeeper;
import dev.lockstep.sync.internal.transfer.state.MetadataCleanup;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.state.TargetLease;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The last step of a cut-over: turns the target into an independent deployment by deleting the metadata keys that the copy has stored
 * there. It leaves a cut-over mark, which keeps a restarted copy from overwriting the target. Confined to one thread at a time.
 *
 * <p>{@link #removeRecords} is the decisive step. The other keys go in {@link #removeRemainingMetadata} or, after the pause, in
 * {@link #close}. A follower uses only the waits and checks.
 */
public final class TargetHandOver implements AutoCloseable {
    /* The shards' progress records are deleted first, on the replicas too. Without them the other metadata is meaningless, and a restarted
     * copy begins with a full copy. In the opposite order, a crash in between would leave records without their per-slot checkpoints, and
     * the next process would apply commands twice.
     *
     * The target may lose its data during or after the comparison. So the canaries are checked before the records are deleted. */

    private static final Logger LOG = LoggerFactory.getLogger(TargetHandOver.class);
    private static final int MAX_ATTEMPTS = 3;

    /** How far the copy's metadata has been deleted. */
    private enum Deletion {
        NOT_BEGUN,
        RECORDS_MAY_BE_GONE,
        /** The other metadata keys are still there. */
        RECORDS_GONE,
        CLEAN_UP_ATTEMPTED
    }

    private final LeaseKeeper leaseKeeper;
    private final TargetAccess targetAccess;
    private final TargetLease lease;
    private final CopyOptions options;
    private final MetadataKeys keys;
    private final Clocks clocks;
    private final String sourceForMark;
    /** The cut-over mark, once it may have been written; otherwise null. */
    private @Nullable CutOverMark mark;

    private @Nullable TargetNodes connections;
    /** The records as they were before the first attempt to delete them. The mark is written with their replication IDs. */
    private List<ShardRecord> sourceShards = List.of();

    private Deletion deletion = Deletion.NOT_BEGUN;
    private boolean markRemovalFailed;

    public TargetHandOver(
            LeaseKeeper leaseKeeper,
            TargetAccess targetAccess,
            TargetLease lease,
            CopyOptions options,
            Clocks clocks,
            String sourceForMark) {
        this.sourceForMark = sourceForMark;
        this.leaseKeeper = leaseKeeper;
        this.targetAccess = targetAccess;
        this.lease = lease;
        this.options = options;
        this.keys = options.selection.metadataKeys();
        this.clocks = clocks;
    }

    private interface TargetAction {
        void run(TargetNodes primaries) throws RetryLaterException, InterruptedException;
    }

    /** Connects to the target in advance, so that connecting does not lengthen the pause of the source's writes. */
    void connect() throws InterruptedException {
        try {
            withRetries(/* attempts= */ 1, _ -> {});
        } catch (RetryLaterException e) {
            // The next step connects again, and reports a lasting failure.
        }
    }

    /** Waits for the target's replicas, so that a failover from now on loses nothing. */
    void awaitReplicas() throws InterruptedException {
        try {
            withRetries(
                    /* attempts= */ 1,
                    primaries -> ReplicaWait.create(primaries).await());
        } catch (RetryLaterException e) {
            throw new SyncException(
                    "The cut-over was aborted, because the target could still lose the latest writes in a failover: "
                            + e.getMessage() + ". The source accepts writes again; retry the cut-over",
                    e);
        }
    }

    /**
     * Deletes the shards' records. From then on the application may write to the target.
     *
     * @param shardNumbers the records that must exist
     * @param proof the comparison, which is repeated if an attempt fails halfway
     * @param checkPause throws if the source may have accepted a write
     */
    void removeRecords(List<Integer> shardNumbers, Proof proof, Runnable checkPause) throws InterruptedException {
        try {
            withRetries(MAX_ATTEMPTS, primaries -> {
                // A delayed write on one of the copy's closed connections could overwrite the application's.
                targetAccess.fence().fenceClosedWriters(primaries);
                checkPause.run();
                ReplicaWait replicaWait = ReplicaWait.create(primaries);
                if (deletion == Deletion.NOT_BEGUN) {
                    sourceShards = checkRecords(shardNumbers, primaries);
                } else if (!isStillEqual(proof)) { // a retry cannot rely on the records, so it compares all keys
                    throw targetLostData();
                }
                deletion = Deletion.RECORDS_MAY_BE_GONE;
                // deleteRecords() also deletes the slot assignment, whose loss would otherwise stop this member.
                lease.membership().setOutlivesAssignment(true);
                deleteRecords(primaries.recordsConnection());
                // Fence the other processes too: one that considers the cut-over failed must not resume writing.
                if (options.assignment != null) {
                    targetAccess.fence().fenceFormerWriters(primaries);
                }
                replicaWait.await();
            });
        } catch (RetryLaterException e) {
            throw removalFailed(e);
        }
        deletion = Deletion.RECORDS_GONE;
    }

    /** The check that each other process of a shared copy makes before the leader deletes the records. */
    void requireNothingLost(List<Integer> shardNumbers) throws InterruptedException {
        try {
            withRetries(MAX_ATTEMPTS, primaries -> {
                targetAccess.fence().fenceClosedWriters(primaries);
                checkRecords(shardNumbers, primaries);
            });
        } catch (RetryLaterException e) {
            throw new SyncException(
                    "Cannot confirm that the target still has all copied data: " + e.getMessage()
                            + ". Retry the cut-over",
                    e);
        }
    }

    /** Deletes the records and writes the mark in one transaction, since a restarted copy that found neither would overwrite the target. */
    private void deleteRecords(ServerConnection node) throws RetryLaterException, InterruptedException {
        RespCommand delete = RespCommand.of("DEL", keys.recordsKey(), keys.slotAssignmentKey());

        Instant now = Instant.ofEpochSecond(clocks.nowMillis() / 1_000);
        CutOverMark writtenMark = new CutOverMark(options.selection, now, keys.name(), sourceForMark);
        mark = writtenMark;
        node.callInTransaction(writtenMark.writeCommand(sourceShards), delete);
    }

    /** Removes the mark after a failed cut-over. The application stays with the source, so the target must accept a new copy. */
    public void removeMark() {
        CutOverMark writtenMark = mark;
        if (writtenMark == null) {
            return;
        }
        boolean interrupted = Thread.interrupted();
        try {
            withRetries(MAX_ATTEMPTS, primaries -> primaries.recordsConnection().call(writtenMark.deleteCommand()));
        } catch (RetryLaterException | RuntimeException | InterruptedException e) {
            interrupted |= e instanceof InterruptedException;
            markRemovalFailed = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** What the user has to do if the copy has ended with a failed cut-over. */
    public String recoveryAdvice() {
        if (mark != null && markRemovalFailed) {
            return "The target may still be marked as cut over, which prevents sync from overwriting it."
                    + " Start sync again with --overwrite-cut-over " + mark.time();
        }
        return "Start sync again" + (deletion == Deletion.NOT_BEGUN ? "" : " with --existing replace");
    }

    private SyncException removalFailed(RetryLaterException cause) {
        return new SyncException(
                "The target has all data, but the metadata keys " + keys.prefix() + "* could not be deleted: "
                        + cause.getMessage() + ". The source accepts writes again; restart sync",
                cause);
    }

    private static boolean isStillEqual(Proof proof) throws InterruptedException {
        try {
            return proof.holds();
        } catch (SyncException e) { // its text would not say that sync has to be restarted
            throw new SyncException(
                    "The target failed during the last step of the cut-over, and sync cannot confirm that it still"
                            + " matches the source. The source accepts writes again;"
                            + " restart sync",
                    e);
        }
    }

    /** Deletes the metadata keys that {@link #removeRecords} has left. Temporary keys exist only within a transaction, so none are left. */
    void removeRemainingMetadata() throws InterruptedException {
        try {
            unlinkMetadataKeys();
        } catch (RetryLaterException e) {
            throw removalFailed(e);
        }
    }

    private void unlinkMetadataKeys() throws RetryLaterException, InterruptedException {
        deletion = Deletion.CLEAN_UP_ATTEMPTED;
        withRetries(MAX_ATTEMPTS, primaries -> {
            primaries.recordsConnection().call("UNLINK", keys.suspectKeysKey());
            MetadataCleanup.run(primaries, targetAccess, lease, options, leaseKeeper);
        });
    }

    private void withRetries(int attempts, TargetAction action) throws RetryLaterException, InterruptedException {
        for (int attempt = 1; ; attempt++) {
            try {
                action.run(primaries());
                return;
            } catch (RetryLaterException e) {
                disconnect();
                if (attempt == attempts) {
                    throw e;
                }
            }
        }
    }

    private TargetNodes primaries() throws RetryLaterException, InterruptedException {
        TargetNodes primaries = connections;
        if (primaries != null) {
            try {
                primaries.throwIfFailed();
                return primaries;
            } catch (RetryLaterException e) { // a server may close an idle connection
                disconnect();
            }
        }
        primaries = targetAccess.connect();
        connections = primaries;
        return primaries;
    }

    /** Checks that the target is the one that was copied to, and has lost nothing since. */
    private static List<ShardRecord> checkRecords(List<Integer> shardNumbers, TargetNodes primaries)
            throws RetryLaterException, InterruptedException {
        Map<Integer, ShardRecord> stored = new HashMap<>();
        for (ShardRecord record : new TargetStore(primaries).readCopyRecord().shards()) {
            stored.put(record.shardNumber(), record);
        }
        for (int shardNumber : shardNumbers) {
            ShardRecord record = stored.get(shardNumber);
            if (record == null || record.phase() != ShardRecord.Phase.LIVE) {
                throw targetLostData();
            }
            try {
                // A copy of the record is stored beside each canary, and falls back with that server's data.
                ShardRecord earliestCopy = new Canaries(primaries, record).check();
                if (!earliestCopy.equals(record)) {
                    throw targetLostData();
                }
            } catch (DivergenceException e) {
                throw targetLostData();
            }
        }
        return List.copyOf(stored.values());
    }

    private static SyncException targetLostData() {
        return new SyncException("The target was emptied after the comparison, or one of its servers restarted without"
                + " its data. The source accepts writes again; restart sync");
    }

    /** Deletes the remaining metadata keys, if the cut-over deferred that to keep its pause short. */
    @Override
    public void close() {
        try {
            if (deletion == Deletion.RECORDS_GONE) {
                unlinkMetadataKeys();
            }
        } catch (RetryLaterException | RuntimeException e) {
            warnOfLeftoverKeys(String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            warnOfLeftoverKeys("interrupted");
            Thread.currentThread().interrupt();
        } finally {
            disconnect();
        }
    }

    private void warnOfLeftoverKeys(String cause) {
        LOG.warn(
                "Cannot delete the sync metadata keys {}* from the target: {}. These keys are no longer used;"
                        + " delete them manually",
                keys.prefix(),
                cause);
    }

    private void disconnect() {
        if (connections != null) {
            connections.close();
            connections = null;
        }
    }
}
