package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.LossGuard;
import dev.lockstep.sync.internal.sink.ReplicaWait;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.SourceProcess;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** Writes the records that the target keeps of a copy key by key, in the form that all releases read. Serves one session. */
final class KeywiseRecords {

    /* Each source shard gets a record that says DIVERGED. So a later copy by PSYNC begins with a full copy, also in an older
     * release. The record names the shard's history, by which a restarted copy knows its source and a circle is found.
     *
     * The copy itself has record 0, with the canaries and the true phase. It names no history and no slots, so no release takes it
     * for the record of a shard. Nothing is resumed from it: each session begins with a round.
     *
     * A member has the same records, under the numbers that it owns: first its own, then those of the shards that it reads. */

    private static final String NO_HISTORY = "0".repeat(39) + "k";

    private final CopyContext context;
    private final Deployment source;
    private final Member member;
    private final ShardRecord own;

    /** By the numbers of the shards. Written before the workers start. */
    private final Map<Integer, SourceProcess> processes = new TreeMap<>();

    KeywiseRecords(CopyContext context, Deployment source) {
        this.context = context;
        this.source = source;
        this.member = context.options().member;
        this.own = record(number(), ShardRecord.Phase.COPY, NO_HISTORY);
    }

    /** The number of the record that has the phase and the canaries. */
    static int numberOf(Member member) {
        return member.isOnly() ? LossGuard.ALL_SHARDS : member.index() + 1;
    }

    int number() {
        return numberOf(member);
    }

    /** @param index of a primary among those that the session begins with */
    int numberOfPrimary(int index) {
        return number() + (index + 1) * member.count();
    }

    private ShardRecord record(int shardNumber, ShardRecord.Phase phase, String history) {
        return new ShardRecord(
                shardNumber, context.newCopyId(), phase, history, 0, 0, 0, 0, ShardRecord.KEYWISE, List.of());
    }

    /** Must precede the session's first write. It waits until the target's replicas have the records too. */
    void begin(SourcePrimaries primaries, TargetNodes target, TargetStore store)
            throws RetryLaterException, InterruptedException {
        List<Reply> infos = primaries.askAll(CommandWords.of("INFO", "replication"));
        for (int i = 0; i < infos.size(); i++) {
            String history = infos.get(i).info().field("master_replid");
            store.write(record(
                    numberOfPrimary(i), ShardRecord.Phase.DIVERGED, Objects.requireNonNullElse(history, NO_HISTORY)));
            processes.put(numberOfPrimary(i), primaries.all().get(i).process());
        }
        for (ShardRecord former : store.storedRecord().shards()) {
            int number = former.shardNumber();
            if (member.owns(number) && number != number() && !processes.containsKey(number)) {
                store.forget(number);
            }
        }
        store.watch(own).write();
        store.write(own);
        store.markRunning();
        ReplicaWait.by(target, context).await();
    }

    /** Each worker has ended a round, so the target holds the source's keys. Must precede the report that the copy is live. */
    void live(TargetNodes target) throws RetryLaterException, InterruptedException {
        TargetStore store = new TargetStore(target);
        store.watch(own);
        store.write(own.in(ShardRecord.Phase.LIVE));
        new LossGuard(context, store, number()).arm(source, processes);
    }
}
