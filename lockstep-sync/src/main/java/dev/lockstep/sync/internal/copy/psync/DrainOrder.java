package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.source.PrimaryPolls;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.topology.Message;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * During a drain, makes a shard's writes to an arriving slot wait for the earlier writes of the slot's holder. Confined to one thread.
 *
 * <p>The source cannot be asked, so the recorded polls stand in for it. The shard's polls give a time by which a unit had run. The holder's
 * polls give an offset that includes all its writes up to that time. The unit waits until the holder's copy has applied that offset.
 */
final class DrainOrder {

    private static final long WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /** An awaited copy that has applied all it can may still go on, when a third one has reconnected. So it gets this many more waits. */
    private static final int WAITS_AFTER_END = 5;

    private final int shardNumber;
    private final SlotCoverage coverage;
    private final LongSupplier nanoClock;
    private final SlotTakeover.TakeoverCallbacks callbacks;

    /** The slots on which all units that ran before {@code admittedNanos} may be applied. */
    private final Set<Integer> admittedSlots = new HashSet<>();

    private long admittedNanos;

    DrainOrder(
            int shardNumber, SlotCoverage coverage, LongSupplier nanoClock, SlotTakeover.TakeoverCallbacks callbacks) {
        this.shardNumber = shardNumber;
        this.coverage = coverage;
        this.nanoClock = nanoClock;
        this.callbacks = callbacks;
    }

    /** As {@link #awaitHolders}, unless an earlier wait covers the unit. */
    void awaitOrder(Set<Integer> slots, long offset) throws RetryLaterException, InterruptedException {
        long ranBeforeNanos = ranBeforeNanos(offset);
        if (ranBeforeNanos != admittedNanos) {
            admittedSlots.clear();
            admittedNanos = ranBeforeNanos;
        }
        if (!admittedSlots.containsAll(slots)) {
            awaitHolders(slots, offset);
            admittedSlots.addAll(slots);
        }
    }

    /**
     * Waits until the copies of the slots' holders have applied all that their primaries had written when the unit at this offset ran.
     *
     * @return the last known slots of this shard and of the holders
     * @throws SlotsMovedException if the spools do not reach that far, or the order is unknown
     */
    MovedSlotDecision.Views awaitHolders(Set<Integer> slots, long offset)
            throws RetryLaterException, InterruptedException {
        long ranBeforeNanos = ranBeforeNanos(offset);
        Map<Integer, Integer> holders = new HashMap<>();
        Map<Integer, SourceNodes.SlotsAtPosition> holderViews = new HashMap<>();
        for (int slot : slots) {
            int holder = coverage.holder(slot);
            holders.put(slot, holder);
            if (holder != SlotCoverage.NO_HOLDER && !holderViews.containsKey(holder)) {
                holderViews.put(holder, coverage.views(holder).lastKnownAfter(ranBeforeNanos));
            }
        }
        MovedSlotDecision.Views views = new MovedSlotDecision.Views(
                coverage.views(shardNumber).lastKnown().slots(), holders, holderViews);
        if (slots.stream().anyMatch(slot -> MovedSlotDecision.of(views, slot) == MovedSlotDecision.ORDER_UNKNOWN)) {
            throw ShardViews.orderNotRecorded();
        }
        if (coverage.await(views.offsets(), nanoClock, /* timeoutNanos= */ 0)) {
            return views;
        }
        callbacks.applyQueued(); // the awaited copies may be waiting for these units
        try {
            int waitsAfterEnd = 0;
            while (!coverage.await(shardNumber, views.offsets(), nanoClock, WAIT_NANOS)) {
                callbacks.onWaiting();
                if (!callbacks.isSuspended()) {
                    throw new RetryLaterException(Message.of("sync.psync.promotion-ended"));
                }
                waitsAfterEnd = coverage.hasEndedBefore(views.offsets()) ? waitsAfterEnd + 1 : 0;
                if (waitsAfterEnd == WAITS_AFTER_END) {
                    throw ShardViews.orderNotRecorded();
                }
            }
        } finally {
            coverage.clearWait(shardNumber);
        }
        return views;
    }

    private long ranBeforeNanos(long offset) throws RetryLaterException {
        PrimaryPolls polls = coverage.views(shardNumber).polls();
        Long nanos = polls == null ? null : polls.timeline().ranBeforeNanos(offset);
        if (nanos == null) {
            throw ShardViews.orderNotRecorded();
        }
        return nanos;
    }
}
