package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Supervises the copies of a Redis Cluster's shards, on its own thread. It starts a copy for each new shard, and removes the copies of
 * shards that have left.
 *
 * <p>When a slot migrates, the old owner's commands must reach the target before the new owner's. If the copies can no longer establish
 * that order, this class deletes their progress records in the target, waits until no slot moves, and restarts all of them from new
 * snapshots.
 *
 * <p>If several members share the copy, it considers only this member's slots.
 */
final class ShardSupervisor {

    private static final Logger LOG = LoggerFactory.getLogger(ShardSupervisor.class);
    private static final long POLL_MILLIS = 300;
    private static final long STABLE_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final PsyncCopier copier;
    private final ServerAccess source;
    private final TargetAccess targetAccess;
    private final CopyOptions options;
    private final Clocks clocks;
    private final SourceNodes nodes;
    private final Thread thread;
    private volatile @Nullable RuntimeException failure;

    ShardSupervisor(
            PsyncCopier copier, ServerAccess source, TargetAccess targetAccess, CopyOptions options, Clocks clocks) {
        this.source = source;
        this.copier = copier;
        this.targetAccess = targetAccess;
        this.options = options;
        this.clocks = clocks;
        this.nodes = new SourceNodes(
                source, ServerAccess.READER_CLIENT_NAME, targetAccess.timeout(), options.selection.assignedSlots());
        this.thread = Thread.ofPlatform().daemon().name("lockstep-source-watch").unstarted(this::watch);
    }

    void start() {
        thread.start();
    }

    private void watch() {
        try (nodes) {
            while (true) {
                Thread.sleep(POLL_MILLIS);
                Message orderLostReason = copier.orderLostReason();
                if (orderLostReason != null) {
                    startOver(orderLostReason);
                }
                copier.pollBarrier(); // lets it open even if no shard is waiting at it
                startNewShards();
                retireEmptyShards();
            }
        } catch (InterruptedException e) {
            LOG.debug("Sync has stopped watching the shards of the source");
        } catch (RuntimeException e) {
            failure = e;
        }
    }

    /** Starts a copy for each new shard that owns or imports slots. Any other node may be about to become a replica. */
    private void startNewShards() throws InterruptedException {
        List<Shard> shards = copier.shards();
        if (shards.stream().allMatch(copier::isCopying)) {
            return;
        }
        // Finding a shard that only imports slots takes a query to that shard. A sole process always queries. A member
        // copies only a few shards, so it queries the others only while one of its own slots is migrating.
        boolean mayBeImporting = options.member.isOnly();
        for (Shard shard : shards) {
            mayBeImporting = mayBeImporting || (!shard.slots().isEmpty() && hasMovingSlots(shard));
        }
        for (Shard shard : shards) {
            if (!copier.isCopying(shard) && (!shard.slots().isEmpty() || (mayBeImporting && hasMovingSlots(shard)))) {
                copier.addShard(shard);
            }
        }
    }

    private boolean hasMovingSlots(Shard shard) throws InterruptedException {
        SourceNodes.SlotsAtPosition view = readSlots(shard.name());
        return view != null && !view.slots().isStable();
    }

    /** Asks a shard's primary. On failure it drops the connections, which reopen on demand, and returns null. */
    private SourceNodes.@Nullable SlotsAtPosition readSlots(String shard) throws InterruptedException {
        try {
            return nodes.readSlots(shard);
        } catch (RetryLaterException | SlotsMovedException e) {
            LOG.debug("Cannot query source shard {}: {}", shard, e.getMessage());
            nodes.close();
            return null;
        }
    }

    /** Whether the shard has none of this member's slots any more, and all its writes have been applied to the target. */
    private boolean hasOnlyOtherMembersSlots(ShardCopy copy) throws InterruptedException {
        SourceNodes.SlotsAtPosition view = options.member.isOnly() ? null : readSlots(copy.shard());
        long timeoutNanos = TimeUnit.MILLISECONDS.toNanos(POLL_MILLIS);
        return view != null
                && view.slots().ownedOrImporting().isEmpty()
                && copier.awaitAppliedWithoutSlots(copy, view.position().offset(), timeoutNanos);
    }

    /** Removes the copies of shards that gave away all their slots and left, or that have only the slots of other members. */
    private void retireEmptyShards() throws InterruptedException {
        for (ShardCopy copy : copier.copiesWithoutSlots()) {
            if (source.shard(copy.shard()) != null && !hasOnlyOtherMembersSlots(copy)) {
                continue;
            }
            try (TargetNodes primaries = targetAccess.connect()) {
                copy.stopNow();
                new TargetStore(primaries).deleteShardRecord(copy.number());
                copier.remove(copy);
            } catch (RetryLaterException e) {
                LOG.info(
                        "Cannot delete the sync metadata of source shard {} from the target: {}; retrying",
                        copy.number(),
                        e.getMessage());
            }
        }
    }

    private void startOver(Message reason) throws InterruptedException {
        LOG.warn("Starting a new full copy of all source shards: {}", reason);
        copier.stopAll();
        copier.reportBlocked(Message.of("sync.copy.starting-over", reason));
        while (!deleteRecords() || !watchSlotsStayStable()) {
            Thread.sleep(POLL_MILLIS);
        }
        copier.restartAll();
    }

    /** Returns false if the target cannot be reached now. */
    private boolean deleteRecords() throws InterruptedException {
        try (TargetNodes primaries = targetAccess.connect()) {
            new TargetStore(primaries).deleteAllShardRecords();
            return true;
        } catch (RetryLaterException e) {
            LOG.info("Cannot delete the sync metadata from the target: {}; retrying", e.getMessage());
            return false;
        }
    }

    /** Watches the source for some seconds. Returns false as soon as a slot moves, or a primary disagrees with the topology. */
    private boolean watchSlotsStayStable() throws InterruptedException {
        try {
            long startNanos = clocks.nowNanos();
            while (clocks.nowNanos() - startNanos < STABLE_NANOS) {
                for (Shard shard : copier.shards()) {
                    if (shard.slots().isEmpty() && !options.member.isOnly()) {
                        continue;
                    }
                    SlotView view = nodes.readSlots(shard.name()).slots();
                    if (!view.isStable()
                            || !view.owned().equals(SlotRange.toSet(shard.slots()))
                            || nodes.isImportingAtomically(shard.name())) {
                        copier.reportBlocked(Message.of("sync.slots.migrating-before-new-copy", shard.name()));
                        return false;
                    }
                }
                Thread.sleep(POLL_MILLIS);
            }
            return true;
        } catch (RetryLaterException | SlotsMovedException e) {
            copier.reportBlocked(Message.from(e));
            nodes.close();
            return false;
        }
    }

    /** @throws RuntimeException the failure that ended the supervisor's thread */
    void throwIfFailed() {
        RuntimeException reason = failure;
        if (reason != null) {
            throw reason;
        }
    }

    void stop() {
        thread.interrupt();
        try {
            thread.join(targetAccess.timeout().toMillis());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
