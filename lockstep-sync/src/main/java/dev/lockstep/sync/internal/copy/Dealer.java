package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.sync.internal.sink.CopyRecord;
import dev.lockstep.sync.internal.sink.Deal;
import dev.lockstep.sync.internal.sink.ReplicaWait;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.psync.Shares;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes a prepared copy on to members, or from them to a single process. It keeps the shards' records if they stay true. Its process has
 * the lease of the whole copy. Confined to one thread.
 */
final class Dealer {
    /* A member's record of a shard says nothing of the slots that other members take there. So records pass to other hands only if each
     * of them covers its whole shard, and no slot is between two shards. */

    private static final Logger LOG = LoggerFactory.getLogger(Dealer.class);

    private final ServerAccess source;
    private final CopyContext context;

    Dealer(ServerAccess source, CopyContext context) {
        this.source = source;
        this.context = context;
    }

    /** Stores a deal for this member and the others. */
    Deal deal(Member member) throws RetryLaterException, InterruptedException {
        CopyOptions options = context.options();
        try (TargetNodes primaries = context.connect()) {
            TargetStore store = new TargetStore(primaries);
            Deal before = Deal.read(store.records(), context.own());
            List<Shard> shards = source.shards();
            List<List<SlotRange>> shares = before != null
                            && before.count() == member.count()
                            && !store.storedRecord().shards().isEmpty()
                    ? before.shares()
                    : Shares.deal(member.count(), shards, usable(store, shards));
            Deal deal = new Deal(Long.toHexString(context.newCopyId()), Deal.termsOf(options), shares);
            ReplicaWait replicated = ReplicaWait.by(primaries, context);
            context.ownership().membership().begin(store.records(), deal);
            replicated.await();
            return deal;
        }
    }

    /** Takes over from members that have stopped. Returns the record to resume from. */
    CopyRecord takeBack() throws RetryLaterException, InterruptedException {
        try (TargetNodes primaries = context.connect()) {
            TargetStore store = new TargetStore(primaries);
            usable(store, source.shards());
            context.ownership().membership().remove(store.records());
            return store.storedRecord();
        }
    }

    /** The records to resume from. If they cannot pass to other hands, this deletes them. */
    private List<ShardRecord> usable(TargetStore store, List<Shard> shards)
            throws RetryLaterException, InterruptedException {
        List<ShardRecord> records = store.storedRecord().shards();
        if (records.stream().allMatch(ShardRecord::isKeywise)) {
            return List.of(); // nothing is resumed from them, but they lead to the notes that guard against a loss
        }
        if (Shares.coverWholeShards(records, shards) && areAtRest(shards)) {
            return records;
        }
        LOG.warn("All source shards get a new full copy: the number of members has changed, and slots of the source"
                + " have moved between members, or since the copy stopped");
        store.forgetAll();
        return List.of();
    }

    private boolean areAtRest(List<Shard> shards) throws RetryLaterException, InterruptedException {
        try (SourceNodes nodes = new SourceNodes(source, ServerAccess.PROBE, context.timeout())) {
            for (Shard shard : shards) {
                if (source.isSharded() && !nodes.view(shard.name()).slots().isAtRest()) {
                    return false;
                }
            }
            return true;
        } catch (SlotsMovedException e) {
            return false;
        }
    }
}
