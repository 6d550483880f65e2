package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which shard's stream covers each slot of a Redis Cluster source, and how far each shard's copy has applied its stream. Shards
 * are known by their numbers. Thread-safe.
 */
final class Custody {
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
        final String shard;
        BitSet slots;
        /** The slots that it has given to other shards. */
        final BitSet given = new BitSet();

        /** The offset that it had applied when it last gave slots away. */
        long givenAt = -1;

        long applied = -1;
        boolean delaysExpiry = true;

        @Nullable
        Map<Integer, Long> awaited;

        ShardState(String shard, BitSet slots) {
            this.shard = shard;
            this.slots = slots;
        }

        boolean reached(long offset) {
            return applied >= offset;
        }
    }

    /** The holder of a slot that no shard's stream covers. */
    static final int NOBODY = -1;

    private final Map<Integer, ShardState> states = new HashMap<>();
    /** The holder of each slot. The array is replaced and never changed, so readers need no lock. */
    private volatile int[] holders = new int[0];

    private volatile @Nullable String lostOrder;

    /** Adds a shard with its slots. */
    synchronized void enter(int shardNumber, String shard, BitSet slots) {
        states.put(shardNumber, new ShardState(shard, (BitSet) slots.clone()));
        assign();
    }

    synchronized void leave(int shardNumber) {
        states.remove(shardNumber);
        assign();
        notifyAll();
    }

    private void assign() {
        int[] next = new int[KeySlot.COUNT];
        Arrays.fill(next, NOBODY);
        states.forEach((number, state) -> state.slots.stream().forEach(slot -> next[slot] = number));
        holders = next;
    }

    /** The number of the shard whose stream covers a slot, or {@link #NOBODY}. */
    int holder(int slot) {
        return holders[slot];
    }

    /** None for a shard that has just left. */
    synchronized BitSet slots(int shardNumber) {
        ShardState state = states.get(shardNumber);
        return state == null ? new BitSet() : (BitSet) state.slots.clone();
    }

    synchronized String shard(int shardNumber) {
        return stateOf(shardNumber).shard;
    }

    /** The names of all shards, by number. */
    synchronized Map<Integer, String> shards() {
        Map<Integer, String> all = new HashMap<>();
        states.forEach((number, state) -> all.put(number, state.shard));
        return all;
    }

    private ShardState stateOf(int shardNumber) {
        ShardState state = states.get(shardNumber);
        if (state == null) {
            throw new IllegalStateException("Nobody knows lane " + shardNumber);
        }
        return state;
    }

    /** Assigns slots to a shard. */
    synchronized void give(BitSet slots, int to) {
        states.values().forEach(state -> {
            if (state.slots.intersects(slots)) {
                state.givenAt = Math.max(state.givenAt, state.applied);
            }
            state.given.or(state.slots);
            BitSet left = (BitSet) state.slots.clone();
            left.andNot(slots);
            state.slots = left;
            state.given.andNot(left);
        });
        BitSet more = (BitSet) stateOf(to).slots.clone();
        more.or(slots);
        stateOf(to).slots = more;
        stateOf(to).given.andNot(more);
        assign();
    }

    /** The offset that a shard's copy had applied when it last gave slots away; -1 if it never did. */
    synchronized long givenAt(int shardNumber) {
        return stateOf(shardNumber).givenAt;
    }

    /** Whether a shard has held a slot, and has given it to another one since. */
    synchronized boolean hasGiven(int shardNumber, int slot) {
        return stateOf(shardNumber).given.get(slot);
    }

    /**
     * Records that the target holds a shard's stream up to an offset; -1 if that is unknown.
     *
     * @param delaysExpiry whether the shard's copy writes expiry times with grace
     */
    synchronized void applied(int shardNumber, long offset, boolean delaysExpiry) {
        ShardState state = states.get(shardNumber);
        if (state != null && (state.applied != offset || state.delaysExpiry != delaysExpiry)) {
            state.applied = offset;
            state.delaysExpiry = delaysExpiry;
            notifyAll();
        }
    }

    /** Whether the expiry times that a shard's copy has written may have grace. */
    synchronized boolean delaysExpiry(int shardNumber) {
        return stateOf(shardNumber).delaysExpiry;
    }

    /** Waits until the copies of these shards have reached these offsets; false on timeout. */
    synchronized boolean await(Map<Integer, Long> offsets, LongSupplier clock, long nanos) throws InterruptedException {
        long until = clock.getAsLong() + nanos;
        while (!haveReached(offsets)) {
            long left = until - clock.getAsLong();
            if (left <= 0) {
                return false;
            }
            wait(Math.max(1, TimeUnit.NANOSECONDS.toMillis(left)));
        }
        return true;
    }

    /**
     * As {@link #await(Map, LongSupplier, long)}, for a shard's copy that is blocked until then.
     *
     * @throws SlotsMovedException if one of the awaited copies waits for this one
     */
    synchronized boolean await(int shardNumber, Map<Integer, Long> offsets, LongSupplier clock, long nanos)
            throws InterruptedException {
        ShardState state = stateOf(shardNumber);
        state.awaited = offsets;
        if (!haveReached(offsets) && isAwaited(shardNumber, shardNumber, states.size())) {
            throw new SlotsMovedException("the source moved slots to and fro while the copy was behind");
        }
        return await(offsets, clock, nanos);
    }

    /** Records that a shard's copy has stopped waiting. */
    synchronized void stopsWaiting(int shardNumber) {
        stateOf(shardNumber).awaited = null;
    }

    private boolean haveReached(Map<Integer, Long> offsets) {
        return offsets.entrySet().stream().allMatch(each -> {
            ShardState state = states.get(each.getKey());
            return state == null || state.reached(each.getValue());
        });
    }

    /** Whether the copy of shard {@code by} waits for that of {@code shardNumber}, directly or through at most so many others. */
    private boolean isAwaited(int shardNumber, int by, int most) {
        ShardState waiting = states.get(by);
        Map<Integer, Long> offsets = waiting == null ? null : waiting.awaited;
        return offsets != null
                && most > 0
                && offsets.entrySet().stream().anyMatch(each -> {
                    ShardState state = states.get(each.getKey());
                    return state != null
                            && !state.reached(each.getValue())
                            && (each.getKey() == shardNumber || isAwaited(shardNumber, each.getKey(), most - 1));
                });
    }

    /** Records that the order between the streams is no longer known. */
    void loseOrder(String why) {
        lostOrder = why;
    }

    /** Why the order is not known any more; null if it is. */
    @Nullable
    String lostOrder() {
        return lostOrder;
    }
}
