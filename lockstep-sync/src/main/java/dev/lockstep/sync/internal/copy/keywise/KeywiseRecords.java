package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.RandomIds;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.state.SourceLossGuard;
import dev.lockstep.sync.internal.transfer.state.SourceProcess;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.Deployment;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * Writes the state of a key-by-key copy to the target. It reuses the numbered {@link ShardRecord}s of a PSYNC copy, so that all releases
 * can read it. Serves one session.
 */
final class KeywiseRecords {

    /* There are two kinds of records. The copy record, number 0, has the actual phase and the canaries. It has no replication ID and no
     * slots, so no release mistakes it for a shard's record. Nothing is resumed from it: each session starts with a round.
     *
     * Each source shard also gets a record, only for its replication ID, which identifies the source after a restart and reveals cycles
     * of copies. Its phase is DIVERGED (cannot resume), so that a later PSYNC copy starts with a full copy.
     *
     * Members take turns in numbering, from 1. Of three members, the first uses 1 for its copy record and 4, 7, ... for its shards, and
     * the second uses 2 and 5, 8, ... */

    /** As long as a real ID, but not hexadecimal, so it equals none. */
    private static final String NO_REPLICATION_ID = "0".repeat(39) + "k";

    private final CopyOptions options;
    private final Clocks clocks;
    private final Deployment source;
    private final Member member;
    private final ShardRecord copyRecord;

    /** The server process of each shard's primary. Filled before the workers start. */
    private final Map<Integer, SourceProcess> processByRecordNumber = new TreeMap<>();

    KeywiseRecords(CopyOptions options, Clocks clocks, Deployment source) {
        this.options = options;
        this.clocks = clocks;
        this.source = source;
        this.member = options.member;
        this.copyRecord = newRecord(copyRecordNumber(), ShardRecord.Phase.COPY, NO_REPLICATION_ID);
    }

    /** The number of the record that has the phase and the canaries. */
    static int copyRecordNumberOf(Member member) {
        return member.isOnly() ? SourceLossGuard.ALL_SHARDS : member.index() + 1;
    }

    int copyRecordNumber() {
        return copyRecordNumberOf(member);
    }

    /** Returns the record number for the primary at this index in the session's initial list of primaries. */
    int shardRecordNumber(int index) {
        return copyRecordNumber() + (index + 1) * member.count();
    }

    private ShardRecord newRecord(int shardNumber, ShardRecord.Phase phase, String replicationId) {
        return new ShardRecord(
                shardNumber,
                RandomIds.next(),
                phase,
                replicationId,
                /* offset= */ 0,
                /* database= */ 0,
                /* snapshotPosition= */ 0,
                /* repairs= */ 0,
                /* snapshotId= */ ShardRecord.KEYWISE,
                /* slots= */ List.of(),
                /* imports= */ List.of());
    }

    /** Replaces this member's records, and waits until the target's replicas have them too. Must precede the session's first write. */
    void writeInitial(SourcePrimaries primaries, TargetNodes target, TargetStore store)
            throws RetryLaterException, InterruptedException {
        List<Reply> infos = primaries.executeOnAll(RespCommand.INFO_REPLICATION);
        for (int i = 0; i < infos.size(); i++) {
            String replicationId = infos.get(i).info().field("master_replid");
            store.write(newRecord(
                    shardRecordNumber(i),
                    ShardRecord.Phase.DIVERGED,
                    Objects.requireNonNullElse(replicationId, NO_REPLICATION_ID)));
            processByRecordNumber.put(
                    shardRecordNumber(i), primaries.primaries().get(i).process());
        }
        // Delete the records that an earlier session wrote for more shards.
        for (ShardRecord existing : store.readCopyRecord().shards()) {
            int number = existing.shardNumber();
            if (member.owns(number) && number != copyRecordNumber() && !processByRecordNumber.containsKey(number)) {
                store.deleteShardRecord(number);
            }
        }
        store.watchCanaries(copyRecord).write();
        store.write(copyRecord);
        store.markRunning();
        ReplicaWait.create(target).await();
    }

    /** Call this when every worker has finished a full scan, and before reporting that the copy is live. */
    void markLive(TargetNodes target) throws RetryLaterException, InterruptedException {
        TargetStore store = new TargetStore(target);
        store.watchCanaries(copyRecord);
        store.write(copyRecord.withPhase(ShardRecord.Phase.LIVE));
        // Store which server processes the data came from, so that a later session notices if the source has lost it.
        new SourceLossGuard(options, clocks, store, copyRecordNumber()).arm(source, processByRecordNumber);
    }
}
