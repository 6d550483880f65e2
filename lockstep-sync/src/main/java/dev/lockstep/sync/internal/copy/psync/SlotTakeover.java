package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.key.SlotImport;
import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Position;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes one source shard the holder of the slots that migrate to it, and checks its slots around a full copy. The old shard's commands on a
 * slot must be applied first, or an old deletion could remove a new value. Confined to one thread.
 *
 * <p>A takeover has three steps:
 *
 * <ol>
 *   <li>Read the views of this shard's and the holders' primaries, and the holders' offsets.
 *   <li>Wait until the holders' copies have applied those offsets.
 *   <li>Become the holder of each slot whose migration both sides report as complete ({@code TAKE_OVER}).
 * </ol>
 *
 * <p>If the views do not show a slot moving from its holder to this shard ({@code ORDER_UNKNOWN}), a command on that slot causes a
 * {@code SlotsMovedException}, which forces a new full copy.
 */
final class SlotTakeover {

    private static final Logger LOG = LoggerFactory.getLogger(SlotTakeover.class);

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long RECHECK_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long GOSSIP_MILLIS = 20;

    /** What the takeover needs from the shard's copy. */
    interface TakeoverCallbacks {
        /** Throws if the copy must stop. */
        void checkHealth() throws RetryLaterException, InterruptedException;

        /** As {@link #checkHealth}, while this shard waits for the source or for another shard. */
        void onWaiting() throws RetryLaterException, InterruptedException;

        /** Applies the shard's queued units. It precedes each wait, since the awaited copy may need them. */
        void applyQueued() throws RetryLaterException, InterruptedException;

        /** Whether this is a drain, in which the source cannot be asked, and the spools do not grow. */
        boolean isSuspended();

        /** The offset up to which the shard's stream has been received. */
        long receivedOffset();

        /** Whether the copy adds grace to expiry times now. */
        boolean delaysExpiry();

        /**
         * Records the slots in the target as the shard's own. Called before {@link SlotCoverage} assigns them.
         *
         * @param mayHaveGrace whether their keys may have expiry times with grace
         */
        void onSlotsGained(BitSet slots, boolean mayHaveGrace) throws RetryLaterException, InterruptedException;

        /** Called after an atomic import, whose keys another shard's copy has written. */
        void onKeysInherited() throws RetryLaterException, InterruptedException;
    }

    private final int shardNumber;
    /** The holder of each slot and the applied offset of each copy, shared by all shards. */
    private final SlotCoverage coverage;

    private final SourceNodes nodes;
    private final LongSupplier nanoClock;
    private final TakeoverCallbacks callbacks;
    private final DrainOrder drainOrder;

    /** The slots on which every unit up to {@code admittedOffset} may be applied. */
    private BitSet admittedSlots = new BitSet();

    private long admittedOffset = -1;
    private long lastReconcileNanos;

    /** The result of the last {@link #readOwnView}. */
    private SourceNodes.@Nullable SlotsAtPosition latestOwnView;

    /** A view whose offset the stream has yet to reach. On a busy shard the latest view is always ahead, so reconciling awaits this one. */
    private SourceNodes.@Nullable SlotsAtPosition pendingOwnView;

    SlotTakeover(
            int shardNumber,
            SlotCoverage coverage,
            SourceNodes nodes,
            LongSupplier nanoClock,
            TakeoverCallbacks callbacks) {
        this.shardNumber = shardNumber;
        this.coverage = coverage;
        this.nodes = nodes;
        this.nanoClock = nanoClock;
        this.callbacks = callbacks;
        this.drainOrder = new DrainOrder(shardNumber, coverage, nanoClock, callbacks);
    }

    /**
     * Waits until a unit may be applied to slots that another shard held.
     *
     * @param offset of the unit in the shard's stream
     * @throws SlotsMovedException if its order relative to the other streams is unknown
     */
    void awaitOrder(Set<Integer> slots, long offset) throws RetryLaterException, InterruptedException {
        if (offset <= admittedOffset && slots.stream().allMatch(admittedSlots::get)) {
            return;
        }
        if (callbacks.isSuspended()) {
            drainOrder.awaitOrder(slots, offset);
            return;
        }
        callbacks.applyQueued();
        // The holders' offsets are read after this point, so one wait admits everything that has been received so far.
        long receivedOffset = callbacks.receivedOffset();
        MovedSlotDecision.Views views = readViews(slots);
        for (int slot : slots) {
            if (MovedSlotDecision.of(views, slot) == MovedSlotDecision.ORDER_UNKNOWN) {
                throw new SlotsMovedException(Message.of(
                        "sync.slots.unexpected-write",
                        slot,
                        coverage.shardName(coverage.holder(slot)),
                        coverage.shardName(shardNumber),
                        offset));
            }
        }
        awaitHolders(views);
        takeOverMigrated(views, slots::contains);
        admittedOffset = receivedOffset;
    }

    /**
     * Takes over the slots of an atomic slot import, after the former holders' copies have applied all their commands on them.
     *
     * @param slots the import's slots that this process copies
     * @param offset where the import ends in this shard's stream
     * @throws SlotsMovedException if the target may have other data in these slots than the shard has imported
     */
    void takeOverImported(SlotImport migration, BitSet slots, long offset)
            throws RetryLaterException, InterruptedException {
        long startNanos = nanoClock.getAsLong();
        for (List<Integer> remaining = notYetHeld(slots); !remaining.isEmpty(); remaining = notYetHeld(slots)) {
            if (callbacks.isSuspended()) {
                takeOverInDrain(Set.copyOf(remaining), offset);
                break;
            }
            MovedSlotDecision.Views views = readViews(Set.copyOf(remaining));
            if (remaining.stream().allMatch(slot -> MovedSlotDecision.of(views, slot) == MovedSlotDecision.TAKE_OVER)) {
                awaitHolders(views);
                takeOverMigrated(views, slots::get);
                startNanos = nanoClock.getAsLong();
            } else if (nanoClock.getAsLong() - startNanos > RECHECK_NANOS) {
                throw new SlotsMovedException(Message.of("sync.slots.moved-again", coverage.shardName(shardNumber)));
            } else {
                Thread.sleep(GOSSIP_MILLIS); // the former owner learns of the change by gossip
            }
        }
        // The copy must have followed this very handoff, from the import's source. If the shard held the slots already,
        // that may have happened before a retry, or they may have gone away and come back unseen.
        boolean isFollowed = slots.stream()
                .mapToObj(coverage.handoffs()::get)
                .allMatch(handoff -> handoff != null
                        && handoff.offset() >= offset
                        && (migration.sourceId().isEmpty()
                                || migration.sourceId().equals(handoff.formerPrimaryId())));
        if (!isFollowed || coverage.failedExports().contains(migration.name())) {
            throw new SlotsMovedException(Message.of("sync.slots.former-owner-lost", coverage.shardName(shardNumber)));
        }
        callbacks.onKeysInherited();
    }

    private void takeOverInDrain(Set<Integer> slots, long offset) throws RetryLaterException, InterruptedException {
        // The unit ends after its start offset.
        MovedSlotDecision.Views views = drainOrder.awaitHolders(slots, offset + 1);
        if (slots.stream().anyMatch(slot -> MovedSlotDecision.of(views, slot) != MovedSlotDecision.TAKE_OVER)) {
            throw ShardViews.orderNotRecorded();
        }
        latestOwnView = coverage.views(shardNumber).lastKnown();
        takeOverMigrated(views, slots::contains);
    }

    private List<Integer> notYetHeld(BitSet slots) {
        return slots.stream()
                .filter(slot -> coverage.holder(slot) != shardNumber)
                .boxed()
                .toList();
    }

    /** The slots as the shard's primary reports them. */
    SlotView readOwnView() throws RetryLaterException, InterruptedException {
        try {
            latestOwnView = coverage.views(shardNumber).read(nodes);
            return latestOwnView.slots();
        } catch (SlotsMovedException e) {
            if (coverage.slots(shardNumber).isEmpty()) {
                throw new RetryLaterException(Message.of("sync.slots.nothing-left", Message.from(e)));
            }
            throw e;
        }
    }

    /** The position of the last {@link #readOwnView}. */
    Position ownPosition() {
        return Objects.requireNonNull(latestOwnView).position();
    }

    /** Reads this shard's view, and those of the holders of {@code moreSlots} and of the slots that this shard owns or imports. */
    private MovedSlotDecision.Views readViews(Set<Integer> moreSlots) throws RetryLaterException, InterruptedException {
        callbacks.checkHealth();
        SlotView ownView = readOwnView();
        BitSet slots = ownView.ownedOrImporting();
        moreSlots.forEach(slots::set);
        Map<Integer, Integer> holders = new HashMap<>();
        Map<Integer, SourceNodes.SlotsAtPosition> holderViews = new HashMap<>();
        for (int slot = slots.nextSetBit(0); slot >= 0; slot = slots.nextSetBit(slot + 1)) {
            int holder = coverage.holder(slot);
            if (holder == shardNumber) {
                continue;
            }
            holders.put(slot, holder);
            if (holder != SlotCoverage.NO_HOLDER && !holderViews.containsKey(holder)) {
                holderViews.put(holder, coverage.views(holder).read(nodes));
            }
        }
        return new MovedSlotDecision.Views(ownView, holders, holderViews);
    }

    private void awaitHolders(MovedSlotDecision.Views views) throws RetryLaterException, InterruptedException {
        Map<Integer, Long> offsets = views.offsets();
        long startNanos = nanoClock.getAsLong();
        try {
            while (!coverage.await(shardNumber, offsets, nanoClock, POLL_NANOS)) {
                callbacks.onWaiting();
                if (callbacks.isSuspended()) { // the offsets may never arrive
                    throw new RetryLaterException(Message.of("sync.psync.promoting"));
                }
                if (nanoClock.getAsLong() - startNanos > RECHECK_NANOS) {
                    LOG.debug(
                            "Delaying writes to slots moved to source shard {} until other shards reach offsets {}",
                            shardNumber,
                            offsets);
                    requireSameReplicationIds(views);
                    startNanos = nanoClock.getAsLong();
                }
            }
        } finally {
            coverage.clearWait(shardNumber);
        }
    }

    /** Throws if a holder's replication ID has changed. After such a failover, the awaited offset may never be reached. */
    private void requireSameReplicationIds(MovedSlotDecision.Views views)
            throws RetryLaterException, InterruptedException {
        for (Map.Entry<Integer, SourceNodes.SlotsAtPosition> each :
                views.holderViews().entrySet()) {
            String shard = coverage.shardName(each.getKey());
            Position current = coverage.views(each.getKey()).read(nodes).position();
            if (!current.replicationId().equals(each.getValue().position().replicationId())) {
                throw new RetryLaterException(Message.of("sync.slots.export-failover", shard));
            }
        }
    }

    /**
     * Makes the shard the holder of the completely migrated slots, and notes all slots whose order is known in {@code admittedSlots}.
     *
     * @param isReached the slots whose arrival the stream has reached. The others must wait if they may come by an atomic import
     */
    private void takeOverMigrated(MovedSlotDecision.Views views, IntPredicate isReached)
            throws RetryLaterException, InterruptedException {
        boolean takesAll = !nodes.mayMigrateAtomically();
        BitSet gained = new BitSet();
        BitSet ordered = new BitSet();
        boolean mayHaveGrace = false;
        for (Map.Entry<Integer, Integer> each : views.holders().entrySet()) {
            int slot = each.getKey();
            int holder = each.getValue();
            MovedSlotDecision decision = MovedSlotDecision.of(views, slot);
            if (coverage.holder(slot) == holder && decision != MovedSlotDecision.ORDER_UNKNOWN) {
                ordered.set(slot);
                if (decision == MovedSlotDecision.TAKE_OVER && (takesAll || isReached.test(slot))) {
                    gained.set(slot);
                    SourceNodes.SlotsAtPosition former = views.holderViews().get(holder);
                    String formerPrimaryId =
                            former == null ? "" : former.slots().id();
                    long offset = ownPosition().offset();
                    coverage.handoffs().put(slot, new SlotCoverage.Handoff(formerPrimaryId, offset));
                    mayHaveGrace |= holder != SlotCoverage.NO_HOLDER && coverage.mayHaveGrace(holder);
                }
            }
        }
        admittedSlots = ordered;
        if (!gained.isEmpty()) {
            callbacks.onSlotsGained(gained, mayHaveGrace);
            coverage.transfer(gained, shardNumber);
            // This copy is writing true times. Only a new session catches up again, and removes the gained keys' grace.
            if (mayHaveGrace && !callbacks.delaysExpiry()) {
                throw new RetryLaterException(Message.of("sync.slots.from-lagging-shard"));
            }
        }
    }

    /**
     * Takes over the slots that moved to the shard, even without a command on them, if the former holders' copies have caught up.
     *
     * @param streamOffset up to where the shard's stream has been read
     * @return whether the stream covers exactly the slots that the shard owns, and none is importing; false if a primary does not answer
     */
    boolean reconcile(long streamOffset) throws RetryLaterException, InterruptedException {
        MovedSlotDecision.Views views;
        try {
            views = readViews(Set.of());
        } catch (RetryLaterException e) {
            callbacks.checkHealth();
            // The spool must still be applied, since the source may be gone for good.
            LOG.debug("Cannot determine the slots of source shard {}: {}", shardNumber, e.getMessage());
            return false;
        } finally {
            lastReconcileNanos = nanoClock.getAsLong();
        }
        return reconcile(views, streamOffset);
    }

    private boolean reconcile(MovedSlotDecision.Views views, long streamOffset)
            throws RetryLaterException, InterruptedException {
        SourceNodes.SlotsAtPosition latest = Objects.requireNonNull(latestOwnView);
        SourceNodes.SlotsAtPosition awaited =
                pendingOwnView == null || latest.position().offset() <= streamOffset ? latest : pendingOwnView;
        boolean isReached = awaited.position().offset() <= streamOffset;
        // A slot has arrived in the stream if the shard owned it in a view whose offset the stream has reached.
        BitSet reached = isReached ? awaited.slots().owned() : new BitSet();
        pendingOwnView = isReached ? latest : awaited;
        if (coverage.await(views.offsets(), nanoClock, POLL_NANOS)) {
            takeOverMigrated(views, reached::get);
        }
        return views.ownView().importing().isEmpty()
                && coverage.slots(shardNumber).equals(views.ownView().owned());
    }

    boolean isReconcileDue(long intervalNanos) {
        return nanoClock.getAsLong() - lastReconcileNanos >= intervalNanos;
    }

    /**
     * Waits for the copies of all other shards before the snapshot of a new shard is copied, since that may hold keys from them.
     *
     * @param ownView the slots as the shard has reported them after its snapshot
     */
    void awaitOtherShards(SlotView ownView) throws RetryLaterException, InterruptedException {
        Map<Integer, SourceNodes.SlotsAtPosition> holderViews = new HashMap<>();
        for (int other : coverage.shardNames().keySet()) {
            if (other != shardNumber && !coverage.slots(other).isEmpty()) {
                holderViews.put(other, coverage.views(other).read(nodes));
            }
        }
        for (SourceNodes.SlotsAtPosition other : holderViews.values()) {
            // A former owner that does not know of the migration yet will still replicate the deletion of the slot's
            // keys. That must not be applied after this shard's snapshot.
            SlotView otherView = other.slots();
            if (ownView.owned().stream()
                    .anyMatch(slot ->
                            otherView.owned().get(slot) && !otherView.migratesOrMigratedTo(slot, ownView.id()))) {
                throw new RetryLaterException(Message.of("sync.slots.stale-view"));
            }
        }
        awaitHolders(new MovedSlotDecision.Views(ownView, Map.of(), holderViews));
    }

    /** Reads the shard's stream ahead, from its snapshot up to the last {@link #readOwnView}, and returns what it has imported. */
    ImportLog readImportsSinceSnapshot(Generation generation) throws RetryLaterException, InterruptedException {
        ImportLog log = coverage.importLog(shardNumber);
        for (long startNanos = nanoClock.getAsLong(); !log.readAhead(ownPosition()); Thread.sleep(GOSSIP_MILLIS)) {
            callbacks.onWaiting();
            if (nanoClock.getAsLong() - startNanos > RECHECK_NANOS
                    && !generation.replicationId().equals(ownPosition().replicationId())) {
                throw new RetryLaterException(Message.of("sync.slots.new-shard-stream"));
            }
        }
        return log;
    }

    /**
     * Checks the slots after the snapshot of a new shard has been copied. No other shard's copy has waited for that, so the snapshot
     * may have overwritten what a later owner of the slots wrote.
     *
     * @throws SlotsMovedException if the shard has given some of them away
     */
    void checkSlotsKept(BitSet slots) throws RetryLaterException, InterruptedException {
        BitSet gone = (BitSet) slots.clone();
        gone.andNot(readOwnView().ownedOrImporting());
        if (!gone.isEmpty()) {
            throw new SlotsMovedException(Message.of("sync.slots.left-during-copy", coverage.shardName(shardNumber)));
        }
    }

    /**
     * Checks the slots before a full copy, whose snapshot has the slots that the shard owned at that time.
     *
     * @throws RetryLaterException if slots are migrating or importing
     * @throws SlotsMovedException if it owns other slots than its stream covers
     */
    void checkSlotsStable() throws RetryLaterException, InterruptedException {
        reconcile(readViews(Set.of()), Long.MAX_VALUE); // the snapshot will be past every arrival
        SlotView ownView = readOwnView();
        if (!ownView.isStable() || nodes.isImportingAtomically(coverage.shardName(shardNumber))) {
            throw new RetryLaterException(
                    Message.of("sync.slots.migrating-before-copy", coverage.shardName(shardNumber)));
        }
        if (!ownView.owned().equals(coverage.slots(shardNumber))) {
            throw new SlotsMovedException(Message.of("sync.slots.changed", coverage.shardName(shardNumber)));
        }
    }
}
