package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a source shard's commands may be applied to a slot that is migrating to it. The former holder's commands must be applied
 * first, or an old deletion could remove a new value. Pure functions of what the source's primaries report.
 */
enum MovedSlotDecision {
    /** The slot is on its way to the shard. Apply the commands once the former holder's copy has reached its primary's offset. */
    APPLY_AFTER_FORMER_HOLDER,
    /** As above, and the move is complete: from then on the shard's stream covers the slot. */
    TAKE_OVER,
    /** The commands only remove leftover keys of a slot that has moved away. */
    SKIP,
    /** Nothing says in which order the streams have changed the slot, so only a new full copy helps. */
    ORDER_UNKNOWN;

    /**
     * Slot ownership as several primaries reported it at about the same time.
     *
     * @param ownView the view of this shard's primary
     * @param holders the shard number of each relevant slot's holder, by slot
     * @param holderViews the view and replication position of each holder's primary, by shard number
     */
    record Views(
            SlotView ownView, Map<Integer, Integer> holders, Map<Integer, SourceNodes.SlotsAtPosition> holderViews) {

        /** The offset of each of those primaries, which its shard's copy must reach first. */
        Map<Integer, Long> offsets() {
            Map<Integer, Long> offsets = new HashMap<>();
            holderViews.forEach((shardNumber, view) ->
                    offsets.put(shardNumber, view.position().offset()));
            return offsets;
        }
    }

    /** Decides for commands on a slot whose holder is another shard, or that has no holder. */
    static MovedSlotDecision of(Views views, int slot) {
        SlotView ownView = views.ownView();
        Integer holder = views.holders().get(slot);
        if (holder == null || !ownView.ownsOrImports(slot)) {
            return ORDER_UNKNOWN;
        }
        boolean owned = ownView.owned().get(slot);
        if (holder == SlotCoverage.NO_HOLDER) {
            return owned ? TAKE_OVER : APPLY_AFTER_FORMER_HOLDER;
        }
        SourceNodes.SlotsAtPosition former = views.holderViews().get(holder);
        if (former == null || !former.slots().migratesOrMigratedTo(slot, ownView.id())) {
            return ORDER_UNKNOWN;
        }
        return owned && former.slots().hasMigratedTo(slot, ownView.id()) ? TAKE_OVER : APPLY_AFTER_FORMER_HOLDER;
    }

    /**
     * Decides for a command or transaction that only deletes keys, all in slots that have migrated away from the shard.
     *
     * @param offset the end offset of the deletion
     * @param lastTransferOffset the shard's applied offset when it last gave up slots. A deletion up to this offset is seen again only if
     *     the target has lost it, and could by now remove the new owner's keys
     * @return null if one of the slots is migrating back, so that {@link #of} decides
     */
    static @Nullable MovedSlotDecision ofRemoval(
            SlotView ownView, Set<Integer> slots, long offset, long lastTransferOffset) {
        if (slots.stream().anyMatch(ownView::ownsOrImports)) {
            return null;
        }
        return offset <= lastTransferOffset ? ORDER_UNKNOWN : SKIP;
    }

    /**
     * A flush empties the slots that the server owned at that time. They are known only if no slot is moving, and the stream covers
     * exactly the slots that the server owns now.
     */
    static boolean mayFlush(SlotView ownView, BitSet covered) {
        return ownView.isStable() && ownView.owned().equals(covered);
    }
}
