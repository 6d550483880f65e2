package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.trouble.SlotsMovedException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which lane's stream covers each slot of a Redis Cluster source, and how far each lane has been applied. A lane is the copy
 * of one source shard, known by its number. Thread-safe.
 */
final class Custody {
    /* When a slot moves from shard A to shard B, the commands for its keys are first in A's stream, then in B's. B's commands must
     * not be applied before A's, or an old removal would delete a new value. Neither stream says how the two are ordered. But each
     * command of B on an importing slot follows an action of A: A has migrated the key, or has redirected the client. So A's
     * offset, read after B's command has arrived here, is past everything that must come first. Lane B waits each time until lane A
     * has applied that offset. Once both shards report B as the owner, the slot belongs to lane B, and lane A must wait for any
     * further command on it.
     *
     * That orders a slot that moves in one direction. The order is unknown if the streams show anything else, such as a slot that
     * moved back while the copy was far behind, or if lanes would wait for each other. Then a new full copy begins once no slot is
     * moving. It overwrites whatever was applied in the wrong order. */

    private static final class Lane {
        final String shard;
        BitSet slots;
        /** The slots that it has given to other lanes. */
        final BitSet given = new BitSet();

        /** How far it had come when it last gave slots away. */
        long givenAt = -1;

        long applied = -1;
        boolean graceful = true;

        @Nullable
        Map<Integer, Long> awaited;

        Lane(String shard, BitSet slots) {
            this.shard = shard;
            this.slots = slots;
        }

        boolean reached(long offset) {
            return applied >= offset;
        }
    }

    /** The holder of a slot that no lane has. */
    static final int NOBODY = -1;

    private final Map<Integer, Lane> lanes = new HashMap<>();
    /** Replaced, never changed. */
    private volatile int[] holders = new int[0];

    private volatile @Nullable String lost;

    /** Adds a lane with its slots. */
    synchronized void enter(int lane, String shard, BitSet slots) {
        lanes.put(lane, new Lane(shard, (BitSet) slots.clone()));
        assign();
    }

    synchronized void leave(int lane) {
        lanes.remove(lane);
        assign();
        notifyAll();
    }

    private void assign() {
        int[] next = new int[KeySlot.COUNT];
        Arrays.fill(next, NOBODY);
        lanes.forEach((number, lane) -> lane.slots.stream().forEach(slot -> next[slot] = number));
        holders = next;
    }

    /** The lane that has a slot, or {@link #NOBODY}. */
    int holder(int slot) {
        return holders[slot];
    }

    synchronized BitSet slots(int lane) {
        return (BitSet) known(lane).slots.clone();
    }

    synchronized String shard(int lane) {
        return known(lane).shard;
    }

    /** The lanes that there are, by number, and the names of their shards. */
    synchronized Map<Integer, String> shards() {
        Map<Integer, String> all = new HashMap<>();
        lanes.forEach((number, lane) -> all.put(number, lane.shard));
        return all;
    }

    private Lane known(int lane) {
        Lane its = lanes.get(lane);
        if (its == null) {
            throw new IllegalStateException("Nobody knows lane " + lane);
        }
        return its;
    }

    /** Assigns slots to a lane. */
    synchronized void give(BitSet slots, int to) {
        lanes.values().forEach(lane -> {
            if (lane.slots.intersects(slots)) {
                lane.givenAt = Math.max(lane.givenAt, lane.applied);
            }
            lane.given.or(lane.slots);
            BitSet left = (BitSet) lane.slots.clone();
            left.andNot(slots);
            lane.slots = left;
            lane.given.andNot(left);
        });
        BitSet more = (BitSet) known(to).slots.clone();
        more.or(slots);
        known(to).slots = more;
        known(to).given.andNot(more);
        assign();
    }

    /** How far a lane had come when it last gave slots away; -1 if it never did. */
    synchronized long givenAt(int lane) {
        return known(lane).givenAt;
    }

    /** Whether a slot was a lane's own, and has been given to another one since. */
    synchronized boolean hasGiven(int lane, int slot) {
        return known(lane).given.get(slot);
    }

    /**
     * Records that the target holds a lane's stream up to an offset; -1 if that is unknown.
     *
     * @param graceful whether the lane writes expiry times with grace
     */
    synchronized void applied(int lane, long offset, boolean graceful) {
        Lane its = lanes.get(lane);
        if (its != null && (its.applied != offset || its.graceful != graceful)) {
            its.applied = offset;
            its.graceful = graceful;
            notifyAll();
        }
    }

    /** Whether what a lane has written may have grace. */
    synchronized boolean isGraceful(int lane) {
        return known(lane).graceful;
    }

    /** Waits until lanes have reached these offsets; false on timeout. */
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
     * The same, on behalf of a lane that is blocked until then.
     *
     * @throws SlotsMovedException if one of them waits for this one
     */
    synchronized boolean await(int lane, Map<Integer, Long> offsets, LongSupplier clock, long nanos)
            throws InterruptedException {
        Lane its = known(lane);
        its.awaited = offsets;
        if (!haveReached(offsets) && isAwaited(lane, lane, lanes.size())) {
            throw new SlotsMovedException("the source moved slots to and fro while the copy was behind");
        }
        return await(offsets, clock, nanos);
    }

    /** Records that a lane has stopped waiting. */
    synchronized void goesOn(int lane) {
        known(lane).awaited = null;
    }

    private boolean haveReached(Map<Integer, Long> offsets) {
        return offsets.entrySet().stream().allMatch(each -> {
            Lane its = lanes.get(each.getKey());
            return its == null || its.reached(each.getValue());
        });
    }

    /** Whether lane {@code by} waits for {@code lane}, directly or through at most so many others. */
    private boolean isAwaited(int lane, int by, int most) {
        Lane waiting = lanes.get(by);
        Map<Integer, Long> offsets = waiting == null ? null : waiting.awaited;
        return offsets != null
                && most > 0
                && offsets.entrySet().stream().anyMatch(each -> {
                    Lane its = lanes.get(each.getKey());
                    return its != null
                            && !its.reached(each.getValue())
                            && (each.getKey() == lane || isAwaited(lane, each.getKey(), most - 1));
                });
    }

    /** Records that the order between the streams is no longer known. */
    void lost(String why) {
        lost = why;
    }

    /** Why the order is not known any more; null if it is. */
    @Nullable
    String lost() {
        return lost;
    }
}
