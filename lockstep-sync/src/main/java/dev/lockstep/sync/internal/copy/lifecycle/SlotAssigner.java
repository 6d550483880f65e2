package dev.lockstep.sync.internal.copy.lifecycle;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.copy.psync.SlotPartitioner;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.RandomIds;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.state.SlotAssignment;
import dev.lockstep.sync.internal.transfer.state.TargetLease;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Divides a copy's slots among several members, or returns them to a single process. The shards' progress records in the target are kept if
 * they remain valid. The caller holds the lease of the whole copy. Confined to one thread.
 */
final class SlotAssigner {
    /* A member's record of a shard says nothing about the slots that other members copy from that shard. So records can be reused only if
     * each covers its whole shard, and no slot is migrating. */

    private static final Logger LOG = LoggerFactory.getLogger(SlotAssigner.class);

    private final ServerAccess source;
    private final TargetAccess targetAccess;
    private final TargetLease lease;
    private final CopyOptions options;

    SlotAssigner(ServerAccess source, TargetAccess targetAccess, TargetLease lease, CopyOptions options) {
        this.source = source;
        this.targetAccess = targetAccess;
        this.lease = lease;
        this.options = options;
    }

    /** Computes and stores the slot assignment of all members. */
    SlotAssignment assign(Member member) throws RetryLaterException, InterruptedException {
        try (TargetNodes primaries = targetAccess.connect()) {
            TargetStore store = new TargetStore(primaries);
            SlotAssignment previous = SlotAssignment.read(store.connection(), options.selection.metadataKeys());
            List<Shard> shards = source.shards();
            // Keep the previous assignment if the member count is unchanged and there is progress to resume.
            List<List<SlotRange>> slotsByMember = previous != null
                            && previous.memberCount() == member.count()
                            && !store.readCopyRecord().shards().isEmpty()
                    ? previous.slotsByMember()
                    : SlotPartitioner.partition(member.count(), shards, reuseOrDeleteRecords(store, shards));
            SlotAssignment assignment = new SlotAssignment(
                    Long.toHexString(RandomIds.next()), SlotAssignment.sharedOptionsOf(options), slotsByMember);
            ReplicaWait replicaWait = ReplicaWait.create(primaries);
            lease.membership().storeAssignment(store.connection(), assignment);
            replicaWait.await();
            return assignment;
        }
    }

    /** Takes over from members that have stopped. Returns the record to resume from. */
    CopyRecord takeOverFromMembers() throws RetryLaterException, InterruptedException {
        try (TargetNodes primaries = targetAccess.connect()) {
            TargetStore store = new TargetStore(primaries);
            reuseOrDeleteRecords(store, source.shards());
            lease.membership().removeAssignment(store.connection());
            return store.readCopyRecord();
        }
    }

    /** Returns the records that a new assignment must respect. If they cannot be reused, it deletes them and returns none. */
    private List<ShardRecord> reuseOrDeleteRecords(TargetStore store, List<Shard> shards)
            throws RetryLaterException, InterruptedException {
        List<ShardRecord> records = store.readCopyRecord().shards();
        if (records.stream().allMatch(ShardRecord::isKeywise)) {
            // A key-by-key copy does not resume from its records. They are kept because the data-loss checks find
            // their metadata through them.
            return List.of();
        }
        if (SlotPartitioner.coverWholeShards(records, shards) && areSlotsStable(shards)) {
            return records;
        }
        LOG.warn("Starting a new full copy of all source shards. Sync cannot resume, because both the number of"
                + " sync processes (--member) and the source's slot layout have changed");
        store.deleteAllShardRecords();
        return List.of();
    }

    private boolean areSlotsStable(List<Shard> shards) throws RetryLaterException, InterruptedException {
        try (SourceNodes nodes = new SourceNodes(source, ServerAccess.PROBE_CLIENT_NAME, targetAccess.timeout())) {
            for (Shard shard : shards) {
                if (source.isSharded() && !nodes.readSlots(shard.name()).slots().isStable()) {
                    return false;
                }
            }
            return true;
        } catch (SlotsMovedException e) {
            return false;
        }
    }
}
