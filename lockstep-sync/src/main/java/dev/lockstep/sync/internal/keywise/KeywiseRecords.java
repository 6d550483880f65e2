package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.LossGuard;
import dev.lockstep.sync.internal.outlet.ReplicaWait;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.outlet.TargetStore;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.util.List;
import java.util.Objects;

/** Writes the records that the target keeps of a copy key by key, in the form that all releases read. Confined to one thread. */
final class KeywiseRecords {

    /* Each source shard gets a record that says DIVERGED. So a later copy by PSYNC begins with a full copy, also in an older
     * release. The record names the shard's history, by which a restarted copy knows its source and a circle is found.
     *
     * The copy itself has record 0, with the canaries and the true phase. It names no history and no slots, so no release takes it
     * for the record of a shard. Nothing is resumed from it: each session begins with a round. */

    /** The number of the record that has the phase and the canaries. */
    static final int SHARD_NUMBER = LossGuard.ALL_SHARDS;

    private static final String NO_HISTORY = "0".repeat(39) + "k";

    private final TargetNodes target;
    private final TargetStore store;
    private final CopyContext context;
    private final ShardRecord own;

    KeywiseRecords(TargetNodes target, TargetStore store, CopyContext context) {
        this.target = target;
        this.store = store;
        this.context = context;
        this.own = record(SHARD_NUMBER, ShardRecord.Phase.COPY, NO_HISTORY);
    }

    private ShardRecord record(int shardNumber, ShardRecord.Phase phase, String history) {
        return new ShardRecord(
                shardNumber, context.newCopyId(), phase, history, 0, 0, 0, 0, ShardRecord.KEYWISE, List.of());
    }

    /** Must precede the session's first write. It waits until the target's replicas have the records too. */
    void begin(SourcePrimaries source) throws RetryLaterException, InterruptedException {
        List<Reply> infos = source.askAll(CommandWords.of("INFO", "replication"));
        for (int i = 0; i < infos.size(); i++) {
            String history = infos.get(i).info().field("master_replid");
            store.write(record(i + 1, ShardRecord.Phase.DIVERGED, Objects.requireNonNullElse(history, NO_HISTORY)));
        }
        for (ShardRecord former : store.storedRecord().shards()) {
            if (former.shardNumber() > infos.size()) {
                store.forget(former.shardNumber());
            }
        }
        store.watch(own).write();
        store.write(own);
        ReplicaWait.by(target, context).await();
    }

    /** A round has ended, so the target holds the source's keys. */
    void live() throws RetryLaterException, InterruptedException {
        store.write(own.in(ShardRecord.Phase.LIVE));
    }
}
