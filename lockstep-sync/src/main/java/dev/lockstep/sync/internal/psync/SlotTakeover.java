package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes over the slots that move to one source shard, once all earlier commands on them are applied. See {@link Custody}. Confined
 * to one thread.
 */
final class SlotTakeover {

    private static final Logger LOG = LoggerFactory.getLogger(SlotTakeover.class);

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long RECHECK_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long GOSSIP_MILLIS = 50;

    /** What the takeover needs from the shard's copy. */
    interface Copy {
        /** Throws if the copy must stop. */
        void check() throws RetryLaterException, InterruptedException;

        /** The offset up to which its stream has been received. */
        long received();

        /** Whether it writes expiry times with grace. */
        boolean delaysExpiry();

        /**
         * Records the slots in the target as the shard's own. Called before {@link Custody} assigns them.
         *
         * @param mayHaveGrace whether their keys may have expiry times with grace
         */
        void gained(BitSet slots, boolean mayHaveGrace) throws RetryLaterException, InterruptedException;
    }

    private final int shardNumber;
    private final Custody custody;
    private final SourceNodes nodes;
    private final LongSupplier clock;
    private final Copy copy;

    /** The slots on which every unit up to {@code clearedTo} may be applied. */
    private BitSet cleared = new BitSet();

    private long clearedTo = -1;
    private long settledAt;

    SlotTakeover(int shardNumber, Custody custody, SourceNodes nodes, LongSupplier clock, Copy copy) {
        this.shardNumber = shardNumber;
        this.custody = custody;
        this.nodes = nodes;
        this.clock = clock;
        this.copy = copy;
    }

    /**
     * Waits until a unit may be applied to slots that another shard held.
     *
     * @param offset of the unit in the shard's stream
     * @throws SlotsMovedException if its order relative to the other streams is unknown
     */
    void awaitOrder(Set<Integer> slots, long offset) throws RetryLaterException, InterruptedException {
        if (offset <= clearedTo && slots.stream().allMatch(cleared::get)) {
            return;
        }
        long received = copy.received();
        MovedSlotDecision.Views views = ask(slots);
        for (int slot : slots) {
            if (MovedSlotDecision.of(views, slot) == MovedSlotDecision.ORDER_UNKNOWN) {
                throw new SlotsMovedException("slot " + slot + " did not go from source shard "
                        + custody.shard(custody.holder(slot)) + " to " + custody.shard(shardNumber)
                        + ", where something was done to it (offset " + offset + ")");
            }
        }
        await(views);
        take(views);
        clearedTo = received;
    }

    /**
     * Takes over slots that the shard has imported at once, once the former holders' copies have applied everything on them.
     *
     * @throws SlotsMovedException if they have moved on since
     */
    void takeImported(BitSet slots) throws RetryLaterException, InterruptedException {
        long since = clock.getAsLong();
        for (List<Integer> left = notOwn(slots); !left.isEmpty(); left = notOwn(slots)) {
            MovedSlotDecision.Views views = ask(Set.copyOf(left));
            if (left.stream().allMatch(slot -> MovedSlotDecision.of(views, slot) == MovedSlotDecision.TAKE_OVER)) {
                await(views);
                take(views);
                since = clock.getAsLong();
            } else if (clock.getAsLong() - since > RECHECK_NANOS) {
                throw new SlotsMovedException("slots that source shard " + custody.shard(shardNumber)
                        + " imported at once moved on before the copy had followed them");
            } else {
                Thread.sleep(GOSSIP_MILLIS); // the former owner hears of the change a moment later
            }
        }
    }

    private List<Integer> notOwn(BitSet slots) {
        return slots.stream()
                .filter(slot -> custody.holder(slot) != shardNumber)
                .boxed()
                .toList();
    }

    /** The slots as the shard's primary reports them. */
    SlotView mine() throws RetryLaterException, InterruptedException {
        try {
            return nodes.view(custody.shard(shardNumber)).slots();
        } catch (SlotsMovedException e) {
            if (custody.slots(shardNumber).isEmpty()) {
                throw new RetryLaterException("nothing is left to be copied: " + e.getMessage());
            }
            throw e;
        }
    }

    /** Asks the shard's primary, and the primaries of the shards that held the slots which it owns or imports. */
    private MovedSlotDecision.Views ask(Set<Integer> moreSlots) throws RetryLaterException, InterruptedException {
        copy.check();
        SlotView mine = mine();
        BitSet slots = mine.taken();
        moreSlots.forEach(slots::set);
        Map<Integer, Integer> holders = new HashMap<>();
        Map<Integer, SourceNodes.SlotsAtPosition> theirs = new HashMap<>();
        for (int slot = slots.nextSetBit(0); slot >= 0; slot = slots.nextSetBit(slot + 1)) {
            int holder = custody.holder(slot);
            if (holder != shardNumber) {
                holders.put(slot, holder);
            }
            if (holder != shardNumber && holder != Custody.NOBODY && !theirs.containsKey(holder)) {
                theirs.put(holder, nodes.view(custody.shard(holder)));
            }
        }
        return new MovedSlotDecision.Views(mine, holders, theirs);
    }

    private void await(MovedSlotDecision.Views views) throws RetryLaterException, InterruptedException {
        Map<Integer, Long> offsets = views.offsets();
        long since = clock.getAsLong();
        try {
            while (!custody.await(shardNumber, offsets, clock, POLL_NANOS)) {
                copy.check();
                if (clock.getAsLong() - since > RECHECK_NANOS) {
                    LOG.debug(
                            "Source shard {} waits to take over slots until other shards reach the offsets {}",
                            shardNumber,
                            offsets);
                    checkHistories(views);
                    since = clock.getAsLong();
                }
            }
        } finally {
            custody.stopsWaiting(shardNumber);
        }
    }

    /** After a failover the awaited offsets may belong to another history. */
    private void checkHistories(MovedSlotDecision.Views views) throws RetryLaterException, InterruptedException {
        for (Map.Entry<Integer, SourceNodes.SlotsAtPosition> each :
                views.theirs().entrySet()) {
            String shard = custody.shard(each.getKey());
            String history = each.getValue().position().history();
            if (!nodes.view(shard).position().history().equals(history)) {
                throw new RetryLaterException(
                        "source shard " + shard + " failed over while another one takes its slots");
            }
        }
    }

    /** Assigns the completely migrated slots to the shard. */
    private void take(MovedSlotDecision.Views views) throws RetryLaterException, InterruptedException {
        BitSet gained = new BitSet();
        BitSet ordered = new BitSet();
        boolean mayHaveGrace = false;
        for (Map.Entry<Integer, Integer> each : views.holders().entrySet()) {
            int slot = each.getKey();
            int holder = each.getValue();
            MovedSlotDecision decision = MovedSlotDecision.of(views, slot);
            if (custody.holder(slot) == holder && decision != MovedSlotDecision.ORDER_UNKNOWN) {
                ordered.set(slot);
                if (decision == MovedSlotDecision.TAKE_OVER) {
                    gained.set(slot);
                    mayHaveGrace |= holder != Custody.NOBODY && custody.delaysExpiry(holder);
                }
            }
        }
        cleared = ordered;
        if (!gained.isEmpty()) {
            copy.gained(gained, mayHaveGrace);
            custody.give(gained, shardNumber);
            if (mayHaveGrace && !copy.delaysExpiry()) {
                throw new RetryLaterException("slots came from a shard that had not caught up");
            }
        }
    }

    /**
     * Takes over the slots that moved to the shard, even without a command on them, if the former holders' copies have caught up.
     *
     * @return whether the stream covers exactly the slots that the shard owns, and none is importing
     */
    boolean settle() throws RetryLaterException, InterruptedException {
        MovedSlotDecision.Views views = ask(Set.of());
        settledAt = clock.getAsLong();
        if (custody.await(views.offsets(), clock, POLL_NANOS)) {
            take(views);
        }
        return views.mine().arriving().isEmpty()
                && custody.slots(shardNumber).equals(views.mine().owned());
    }

    /** Whether it is time to {@link #settle} again. */
    boolean isDue(long every) {
        return clock.getAsLong() - settledAt >= every;
    }

    /**
     * Waits for the copies of all other shards before the snapshot of a new shard is copied, since that may hold keys from them.
     *
     * @return the slots as the shard reports them
     */
    SlotView join() throws RetryLaterException, InterruptedException {
        SlotView mine = mine();
        Map<Integer, SourceNodes.SlotsAtPosition> theirs = new HashMap<>();
        for (Map.Entry<Integer, String> other : custody.shards().entrySet()) {
            if (other.getKey() != shardNumber && !custody.slots(other.getKey()).isEmpty()) {
                theirs.put(other.getKey(), nodes.view(other.getValue()));
            }
        }
        for (SourceNodes.SlotsAtPosition other : theirs.values()) {
            // Such a shard has yet to replicate the removal of the keys, which must not come after this shard's
            // snapshot.
            SlotView itsSlots = other.slots();
            if (mine.owned().stream()
                    .anyMatch(slot -> itsSlots.owned().get(slot) && !itsSlots.gives(slot, mine.id()))) {
                throw new RetryLaterException("a source shard has not heard yet that its slots have moved");
            }
        }
        await(new MovedSlotDecision.Views(mine, Map.of(), theirs));
        return mine;
    }

    /**
     * Checks a new shard before it makes its snapshot, which would hold only a part of an import.
     *
     * @throws RetryLaterException if it imports whole slots at once
     */
    void checkNoImport() throws RetryLaterException, InterruptedException {
        if (RunningImports.existAt(nodes, custody.shard(shardNumber))) {
            throw new RetryLaterException("source shard " + custody.shard(shardNumber)
                    + " imports whole slots at once; its full copy begins when that has ended");
        }
    }

    /**
     * Checks the slots after the snapshot of a new shard has been copied. No other shard's copy has waited for that, so the snapshot
     * may have overwritten what a later owner of the slots wrote.
     *
     * @throws SlotsMovedException if the shard has given some of them away
     */
    void checkKept(BitSet slots) throws RetryLaterException, InterruptedException {
        BitSet gone = (BitSet) slots.clone();
        gone.andNot(mine().taken());
        if (!gone.isEmpty()) {
            throw new SlotsMovedException(
                    "slots left source shard " + custody.shard(shardNumber) + " during its full copy");
        }
    }

    /**
     * Checks the slots before a full copy, whose snapshot has the slots that the shard owned at that time.
     *
     * @throws RetryLaterException if slots are migrating or importing
     * @throws SlotsMovedException if it owns other slots than its stream covers
     */
    void checkSlotsStable() throws RetryLaterException, InterruptedException {
        settle();
        SlotView mine = mine();
        if (!mine.isAtRest() || RunningImports.existAt(nodes, custody.shard(shardNumber))) {
            throw new RetryLaterException("slots of source shard " + custody.shard(shardNumber)
                    + " are moving; a full copy begins when they have stopped");
        }
        if (!mine.owned().equals(custody.slots(shardNumber))) {
            throw new SlotsMovedException(
                    "source shard " + custody.shard(shardNumber) + " owns other slots than before");
        }
    }
}
