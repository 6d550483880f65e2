package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.transfer.source.PrimaryPolls;
import dev.lockstep.sync.internal.transfer.source.SlotHistory;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The state that the copies of a cluster's shards share, to keep their streams in order while slots migrate. It has each slot's holder, and
 * lets one copy wait until another has applied an offset. Each copy also publishes here what the others need to follow a migration: its
 * shard's views, imports and spool, and up to when the target has its writes. Shards are identified by their numbers. Thread-safe.
 */
final class SlotCoverage {
    /* When a slot moves from shard A to shard B, the commands for its keys are first in A's stream, then in B's. B's commands must not
     * be applied before A's, or an old removal would delete a new value. Neither stream says how the two are ordered. But each command
     * of B on an importing slot follows an action of A: A has migrated the key, or has redirected the client. So A's offset, read
     * after B's command has arrived here, is past everything that must come first. B's copy waits each time until A's copy has applied
     * that offset. Once both shards report B as the owner, B's copy holds the slot, and A's copy must wait before any further command
     * on it.
     *
     * That orders a slot that moves in one direction. The order is unknown if the streams show anything else, such as a slot that
     * moved back while the copy was far behind, or if two copies would wait for each other. Then a new full copy begins once no slot
     * is moving. It overwrites whatever was applied in the wrong order. */

    private static final class ShardState {
        final String shardName;
        final ShardViews views;
        final ImportLog importLog = new ImportLog();
        final BitSet slots;
        /** The slots that this shard has held, and that other shards have taken over since. */
        final BitSet transferredSlots = new BitSet();

        /** This shard's applied offset when another shard last took over slots from it; -1 if that never happened. */
        long lastTransferOffset = -1;

        long appliedOffset = UNKNOWN_OFFSET;
        boolean mayHaveGrace = true;

        /** Whether a drain has applied all of the stream that it can. */
        boolean hasEnded;

        /** The target has every write of this shard's stream before this time; null if that is unknown. */
        @Nullable
        Long syncedNanos;

        IncomingKeys.@Nullable Start resumePoint;

        /** The slots, held by other shards, in which the snapshot of this new shard replaces all keys. */
        BitSet snapshotSlots = new BitSet();

        /** The offsets, by shard number, that this shard's copy is waiting for; null if it is not waiting. */
        @Nullable
        Map<Integer, Long> awaitedOffsets;

        ShardState(String shardName, BitSet slots) {
            this.shardName = shardName;
            this.views = new ShardViews(shardName);
            this.slots = slots;
        }

        boolean hasReached(long offset) {
            return appliedOffset >= offset;
        }
    }

    /**
     * How a slot came to its holder.
     *
     * @param formerPrimaryId the node whose offset the former holder's copy had reached
     * @param offset an offset of the new holder at which it owned the slot
     */
    record Handoff(String formerPrimaryId, long offset) {}

    /** The holder of a slot that no shard's stream covers. */
    static final int NO_HOLDER = -1;

    /** The applied offset of a copy that is not following its stream. It reaches no other offset. */
    static final long UNKNOWN_OFFSET = -1;

    private final Map<Integer, ShardState> states = new HashMap<>();
    /** The holder of each slot. The array is replaced and never changed, so readers need no lock. */
    private volatile int[] holders = new int[0];

    private final Map<Integer, Handoff> handoffs = new ConcurrentHashMap<>();
    private final Set<String> failedExports = ConcurrentHashMap.newKeySet();

    private volatile @Nullable Message orderLostReason;

    synchronized void addShard(int shardNumber, String shardName, BitSet slots) {
        states.put(shardNumber, new ShardState(shardName, (BitSet) slots.clone()));
        rebuildHolders();
    }

    synchronized void setReceiver(int shardNumber, ShardReceiver receiver) {
        stateOf(shardNumber).views.setReceiver(receiver);
    }

    synchronized void removeShard(int shardNumber) {
        states.remove(shardNumber);
        rebuildHolders();
        notifyAll();
    }

    private void rebuildHolders() {
        int[] next = new int[KeySlot.COUNT];
        Arrays.fill(next, NO_HOLDER);
        states.forEach((number, state) -> state.slots.stream().forEach(slot -> next[slot] = number));
        holders = next;
    }

    /** The number of the shard whose stream covers a slot, or {@link #NO_HOLDER}. */
    int holder(int slot) {
        return holders[slot];
    }

    /** Returns the slots that a shard holds; empty if the shard has just been removed. */
    synchronized BitSet slots(int shardNumber) {
        ShardState state = states.get(shardNumber);
        return state == null ? new BitSet() : (BitSet) state.slots.clone();
    }

    synchronized String shardName(int shardNumber) {
        return shardNumber == NO_HOLDER ? "(none)" : stateOf(shardNumber).shardName;
    }

    synchronized Map<Integer, String> shardNames() {
        Map<Integer, String> all = new HashMap<>();
        states.forEach((number, state) -> all.put(number, state.shardName));
        return all;
    }

    /** @throws RetryLaterException if the shard has just been removed */
    synchronized ShardViews views(int shardNumber) throws RetryLaterException {
        if (!states.containsKey(shardNumber)) {
            throw new RetryLaterException(Message.of("sync.slots.shard-left"));
        }
        return stateOf(shardNumber).views;
    }

    /** Returns an empty log if the shard has just been removed. */
    synchronized ImportLog importLog(int shardNumber) {
        return states.containsKey(shardNumber) ? stateOf(shardNumber).importLog : new ImportLog();
    }

    /** A successful atomic import of a slot by a shard that does not hold it yet; null if none has been read. */
    synchronized @Nullable ImportedKeys completedImportOf(int slot) {
        return states.values().stream()
                .filter(state -> !state.slots.get(slot))
                .map(state -> state.importLog.completedImportOf(slot))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    /** The shards, other than the given one, whose primaries owned or imported a slot at their last poll. */
    synchronized List<Integer> importersOf(int slot, int exceptShard) {
        List<Integer> importers = new ArrayList<>();
        states.forEach((number, state) -> {
            PrimaryPolls polls = state.views.polls();
            if (number != exceptShard && polls != null && polls.slots().ownsOrImports(slot)) {
                importers.add(number);
            }
        });
        return importers;
    }

    /** From where the other copies may read a shard's spool; null if not yet. */
    synchronized IncomingKeys.@Nullable Start resumePoint(int shardNumber) {
        ShardState state = states.get(shardNumber);
        return state == null ? null : state.resumePoint;
    }

    synchronized void setResumePoint(int shardNumber, IncomingKeys.@Nullable Start start) {
        stateOf(shardNumber).resumePoint = start;
    }

    /** Records that the snapshot of a new shard will replace all keys of these slots. */
    synchronized void setSnapshotSlots(int shardNumber, BitSet slots) {
        stateOf(shardNumber).snapshotSlots = (BitSet) slots.clone();
    }

    synchronized boolean isReplacedBySnapshot(int shardNumber, int slot) {
        ShardState state = states.get(shardNumber);
        return state != null && state.snapshotSlots.get(slot);
    }

    /**
     * Records the time before which the target has every write of a shard's stream. Null keeps the earlier time.
     *
     * @param hasEnded whether a drain has applied all of the stream that it can
     */
    synchronized void setSynced(int shardNumber, @Nullable Long nanos, boolean hasEnded) {
        ShardState state = stateOf(shardNumber);
        if (nanos != null) {
            state.syncedNanos = nanos;
        }
        state.hasEnded = hasEnded;
    }

    /** Whether one of these copies will not reach its offset. */
    synchronized boolean hasEndedBefore(Map<Integer, Long> offsets) {
        return offsets.entrySet().stream().anyMatch(each -> {
            ShardState state = states.get(each.getKey());
            return state != null && state.hasEnded && !state.hasReached(each.getValue());
        });
    }

    /**
     * A time before which the target has every write to the slots that a shard holds; null if none is known. Once a slot has begun to
     * leave, some of these writes are in the stream of its next owner.
     *
     * @param streamNanos that time for the shard's own stream
     */
    synchronized @Nullable Long syncedNanosOfSlots(int shardNumber, long streamNanos) {
        ShardState state = stateOf(shardNumber);
        SlotHistory history = Objects.requireNonNull(state.views.polls()).slots();
        BitSet undisputed = history.stayingSlots();
        states.forEach((number, other) -> {
            PrimaryPolls polls = other.views.polls();
            if (number != shardNumber && polls != null) { // the new owner is the first to learn of an atomic handoff
                undisputed.andNot(polls.slots().ownedSlots());
            }
        });
        BitSet leaving = (BitSet) state.slots.clone();
        leaving.andNot(undisputed);
        long nanos = streamNanos;
        for (int slot = leaving.nextSetBit(0); slot >= 0; slot = leaving.nextSetBit(slot + 1)) {
            Long slotNanos = syncedNanosOfLeavingSlot(shardNumber, history, slot);
            if (slotNanos == null) {
                return null;
            }
            nanos = slotNanos - nanos < 0 ? slotNanos : nanos;
        }
        return nanos;
    }

    /** The later of two times: when the slot was last seen staying, and up to when the target has the writes of all its importers. */
    private @Nullable Long syncedNanosOfLeavingSlot(int holder, SlotHistory history, int slot) {
        SlotHistory.Migration migration = history.migrationAt(slot, Long.MAX_VALUE);
        Long stableNanos = migration == null ? null : migration.stableNanos();
        Long importersNanos = earliestSyncedNanos(importersOf(slot, holder));
        if (stableNanos == null) {
            return importersNanos;
        }
        return importersNanos != null && importersNanos - stableNanos > 0 ? importersNanos : stableNanos;
    }

    private @Nullable Long earliestSyncedNanos(List<Integer> shardNumbers) {
        Long earliest = null;
        for (int number : shardNumbers) {
            Long nanos = stateOf(number).syncedNanos;
            if (nanos == null) {
                return null;
            }
            earliest = earliest == null || nanos - earliest < 0 ? nanos : earliest;
        }
        return earliest;
    }

    /** The latest handoff of each slot since its holder's snapshot. The copies update this map. */
    Map<Integer, Handoff> handoffs() {
        return handoffs;
    }

    /** The names of the atomic migrations that their exporting shard has given up. The copies update this set. */
    Set<String> failedExports() {
        return failedExports;
    }

    private ShardState stateOf(int shardNumber) {
        ShardState state = states.get(shardNumber);
        if (state == null) {
            throw new IllegalStateException("Internal error: unknown source shard " + shardNumber);
        }
        return state;
    }

    /** Makes a shard the holder of these slots, and records them as transferred at their previous holders. */
    synchronized void transfer(BitSet slots, int toShard) {
        for (ShardState state : states.values()) {
            BitSet lost = (BitSet) state.slots.clone();
            lost.and(slots);
            if (!lost.isEmpty()) {
                state.lastTransferOffset = Math.max(state.lastTransferOffset, state.appliedOffset);
                PrimaryPolls polls = state.views.polls();
                if (polls != null) {
                    polls.slots().forget(slots); // their migration is over
                }
            }
            state.slots.andNot(lost);
            state.transferredSlots.or(lost);
            state.snapshotSlots.andNot(slots);
        }
        stateOf(toShard).slots.or(slots);
        stateOf(toShard).transferredSlots.andNot(slots);
        rebuildHolders();
    }

    synchronized long lastTransferOffset(int shardNumber) {
        return stateOf(shardNumber).lastTransferOffset;
    }

    synchronized boolean hasTransferred(int shardNumber, int slot) {
        return stateOf(shardNumber).transferredSlots.get(slot);
    }

    /** Records that the target has a shard's stream up to an offset, which may be {@link #UNKNOWN_OFFSET}. */
    synchronized void setAppliedOffset(int shardNumber, long offset, boolean mayHaveGrace) {
        ShardState state = states.get(shardNumber);
        if (state != null && (state.appliedOffset != offset || state.mayHaveGrace != mayHaveGrace)) {
            state.appliedOffset = offset;
            state.mayHaveGrace = mayHaveGrace;
            notifyAll();
        }
    }

    /** Whether the keys that a shard's copy has written may still have grace in their expiry times. */
    synchronized boolean mayHaveGrace(int shardNumber) {
        return stateOf(shardNumber).mayHaveGrace;
    }

    /** Waits until the copies of these shards have reached these offsets; false on timeout. */
    synchronized boolean await(Map<Integer, Long> offsets, LongSupplier nanoClock, long timeoutNanos)
            throws InterruptedException {
        long deadlineNanos = nanoClock.getAsLong() + timeoutNanos;
        while (!haveReached(offsets)) {
            long remainingNanos = deadlineNanos - nanoClock.getAsLong();
            if (remainingNanos <= 0) {
                return false;
            }
            wait(Math.max(1, TimeUnit.NANOSECONDS.toMillis(remainingNanos)));
        }
        return true;
    }

    /**
     * As {@link #await(Map, LongSupplier, long)}, for a shard's copy. It counts as waiting, to detect deadlocks, until {@link #clearWait}.
     *
     * @throws SlotsMovedException if one of the awaited copies waits for this one
     */
    synchronized boolean await(int shardNumber, Map<Integer, Long> offsets, LongSupplier nanoClock, long timeoutNanos)
            throws InterruptedException {
        ShardState state = stateOf(shardNumber);
        state.awaitedOffsets = offsets;
        if (!haveReached(offsets) && isAwaited(shardNumber, /* waiter= */ shardNumber, states.size())) {
            throw new SlotsMovedException(Message.of("sync.slots.moved-back"));
        }
        return await(offsets, nanoClock, timeoutNanos);
    }

    synchronized void clearWait(int shardNumber) {
        stateOf(shardNumber).awaitedOffsets = null;
    }

    private boolean haveReached(Map<Integer, Long> offsets) {
        return offsets.entrySet().stream().allMatch(each -> {
            ShardState state = states.get(each.getKey());
            return state == null || state.hasReached(each.getValue());
        });
    }

    /** Whether the copy of shard {@code waiter} waits for that of {@code shardNumber}, directly or transitively. */
    private boolean isAwaited(int shardNumber, int waiter, int maxDepth) {
        ShardState waiting = states.get(waiter);
        Map<Integer, Long> offsets = waiting == null ? null : waiting.awaitedOffsets;
        return offsets != null
                && maxDepth > 0
                && offsets.entrySet().stream().anyMatch(each -> {
                    ShardState state = states.get(each.getKey());
                    return state != null
                            && !state.hasReached(each.getValue())
                            && (each.getKey() == shardNumber || isAwaited(shardNumber, each.getKey(), maxDepth - 1));
                });
    }

    void markOrderLost(Message reason) {
        orderLostReason = reason;
    }

    /** Why the order is not known any more; null if it is. */
    @Nullable
    Message orderLostReason() {
        return orderLostReason;
    }
}
