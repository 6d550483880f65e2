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

    /* Each source shard gets a record in phase DIVERGED (cannot resume), so a later PSYNC copy starts with a
     * full copy. The record holds the shard's replication ID, which is used to recognize the source after a restart and to detect cycles of
     * copies.
     *
     * The copy itself has record 0, with the actual phase and the canaries. That record has no replication ID and no slots, so no release
     * mistakes it for a shard's record. Nothing is resumed from it: each session starts with a full scan.
     *
     * If n members share the copy, member i uses the numbers i + 1, i + 1 + n, i + 1 + 2n and so on: the first for its copy record, and the
     * rest for the shards that it reads. */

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
        // The offsets are 0 and the slot list is empty, because nothing is resumed from these records.
        return new ShardRecord(
                shardNumber,
                RandomIds.next(),
                phase,
                replicationId,
                0,
                0,
                0,
                0,
                ShardRecord.KEYWISE,
                List.of(),
                List.of());
    }

    /** Must precede the session's first write. It waits until the target's replicas have the records too. */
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
        new SourceLossGuard(options, clocks, store, copyRecordNumber()).arm(source, processByRecordNumber);
    }
}
