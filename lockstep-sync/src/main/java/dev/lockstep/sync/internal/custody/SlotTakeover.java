package dev.lockstep.sync.internal.custody;

import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.trouble.Setback;
import dev.lockstep.sync.internal.trouble.SourceMoved;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Takes over the slots that come to one source shard, once all is applied that was done to them before. See {@link Custody}.
 * Confined to one thread.
 */
public final class SlotTakeover {

    private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long LOOK_AGAIN_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** What a lane does besides. */
    public interface Keeping {
        /** Throws if there is a reason not to go on. */
        void check() throws Setback, InterruptedException;

        /** The offset up to which its stream has been received. */
        long received();

        /** Whether it writes times of expiry with grace. */
        boolean isGraceful();

        /**
         * Remembers in the target that these slots are its own, before they are.
         *
         * @param late whether their keys may have times of expiry with grace
         */
        void gained(BitSet slots, boolean late) throws Setback, InterruptedException;
    }

    private final int lane;
    private final Custody custody;
    private final SourceNodes nodes;
    private final LongSupplier clock;
    private final Keeping keeping;

    /** The slots that are cleared for everything received before the last question. */
    private BitSet cleared = new BitSet();

    private long clearedTo = -1;
    private long settledAt;

    public SlotTakeover(int lane, Custody custody, SourceNodes nodes, LongSupplier clock, Keeping keeping) {
        this.lane = lane;
        this.custody = custody;
        this.nodes = nodes;
        this.clock = clock;
        this.keeping = keeping;
    }

    /**
     * Waits until something may be applied to slots that another lane had.
     *
     * @param offset where the lane's stream tells of it
     * @throws SourceMoved if nobody knows in which order it belongs
     */
    void clear(Set<Integer> slots, long offset) throws Setback, InterruptedException {
        if (offset <= clearedTo && slots.stream().allMatch(cleared::get)) {
            return;
        }
        long received = keeping.received();
        SlotRound round = ask(slots);
        for (int slot : slots) {
            if (!round.isOrdered(slot)) {
                throw new SourceMoved("slot " + slot + " did not go from source shard "
                        + custody.shard(custody.holder(slot)) + " to " + custody.shard(lane)
                        + ", where something was done to it (offset " + offset + ")");
            }
        }
        await(round);
        take(round);
        clearedTo = received;
    }

    /** Whether the shard serves a slot now, or takes what is left of it. */
    public boolean takes(int slot) throws Setback, InterruptedException {
        return mine().takes(slot);
    }

    /** What the primary of the lane's shard says. */
    SlotView mine() throws Setback, InterruptedException {
        try {
            return nodes.view(custody.shard(lane)).slots();
        } catch (SourceMoved e) {
            if (custody.slots(lane).isEmpty()) {
                throw new Setback("nothing is left to be copied: " + e.getMessage());
            }
            throw e;
        }
    }

    /** Asks the primary of the lane's shard, and all that have had slots which it says are its own, or come to it. */
    private SlotRound ask(Set<Integer> besides) throws Setback, InterruptedException {
        keeping.check();
        SlotView mine = mine();
        BitSet slots = mine.taken();
        besides.forEach(slots::set);
        Map<Integer, Integer> holders = new HashMap<>();
        Map<Integer, SourceNodes.Seen> theirs = new HashMap<>();
        for (int slot = slots.nextSetBit(0); slot >= 0; slot = slots.nextSetBit(slot + 1)) {
            int holder = custody.holder(slot);
            if (holder != lane) {
                holders.put(slot, holder);
            }
            if (holder != lane && holder != Custody.NOBODY && !theirs.containsKey(holder)) {
                theirs.put(holder, nodes.view(custody.shard(holder)));
            }
        }
        return new SlotRound(mine, holders, theirs);
    }

    private void await(SlotRound round) throws Setback, InterruptedException {
        Map<Integer, Long> offsets = round.offsets();
        long since = clock.getAsLong();
        try {
            while (!custody.await(lane, offsets, clock, LOOK_NANOS)) {
                keeping.check();
                if (clock.getAsLong() - since > LOOK_AGAIN_NANOS) {
                    checkHistories(round);
                    since = clock.getAsLong();
                }
            }
        } finally {
            custody.goesOn(lane);
        }
    }

    /** After a failover offsets may count otherwise. */
    private void checkHistories(SlotRound round) throws Setback, InterruptedException {
        for (Map.Entry<Integer, SourceNodes.Seen> each : round.theirs().entrySet()) {
            String shard = custody.shard(each.getKey());
            String history = each.getValue().position().history();
            if (!nodes.view(shard).position().history().equals(history)) {
                throw new Setback("source shard " + shard + " failed over while another one takes its slots");
            }
        }
    }

    /** What has come as a whole is the lane's own. */
    private void take(SlotRound round) throws Setback, InterruptedException {
        BitSet gained = new BitSet();
        BitSet ordered = new BitSet();
        boolean late = false;
        for (Map.Entry<Integer, Integer> each : round.holders().entrySet()) {
            int slot = each.getKey();
            int holder = each.getValue();
            if (custody.holder(slot) == holder && round.isOrdered(slot)) {
                ordered.set(slot);
                if (round.isComplete(slot)) {
                    gained.set(slot);
                    late |= holder != Custody.NOBODY && custody.isGraceful(holder);
                }
            }
        }
        cleared = ordered;
        if (!gained.isEmpty()) {
            keeping.gained(gained, late);
            custody.give(gained, lane);
            if (late && !keeping.isGraceful()) {
                throw new Setback("slots came from a shard that had not caught up");
            }
        }
    }

    /**
     * Takes what has come to the lane's shard, though its stream need not tell of it; if others have come so far.
     *
     * @return whether the lane has what its shard owns, and nothing is on its way to it
     */
    public boolean settle() throws Setback, InterruptedException {
        SlotRound round = ask(Set.of());
        settledAt = clock.getAsLong();
        if (custody.await(round.offsets(), clock, LOOK_NANOS)) {
            take(round);
        }
        return round.mine().arriving().isEmpty()
                && custody.slots(lane).equals(round.mine().owned());
    }

    /** Whether it is time to {@link #settle} again. */
    public boolean isDue(long every) {
        return clock.getAsLong() - settledAt >= every;
    }

    /**
     * Before the snapshot of a shard that has come to the cluster: waits for all others, since it may hold keys of theirs.
     *
     * @return the slots that it takes keys of
     */
    public BitSet join() throws Setback, InterruptedException {
        Map<Integer, SourceNodes.Seen> theirs = new HashMap<>();
        for (Map.Entry<Integer, String> other : custody.shards().entrySet()) {
            if (other.getKey() != lane && !custody.slots(other.getKey()).isEmpty()) {
                theirs.put(other.getKey(), nodes.view(other.getValue()));
            }
        }
        SlotView mine = mine();
        await(new SlotRound(mine, Map.of(), theirs));
        return mine.taken();
    }

    /**
     * Before a full copy of the shard, whose snapshot has what it owned then.
     *
     * @throws Setback if slots are on their way from it or to it
     * @throws SourceMoved if it owns other slots than the lane has
     */
    public void checkRest() throws Setback, InterruptedException {
        settle();
        SlotView mine = mine();
        if (!mine.isAtRest()) {
            throw new Setback("slots of source shard " + custody.shard(lane)
                    + " are moving; a full copy begins when they have stopped");
        }
        if (!mine.owned().equals(custody.slots(lane))) {
            throw new SourceMoved("source shard " + custody.shard(lane) + " owns other slots than before");
        }
    }
}
