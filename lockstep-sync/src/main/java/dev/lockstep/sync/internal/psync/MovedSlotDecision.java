package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.source.SourceNodes;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a source shard's commands may be applied to a slot that is migrating to it. Pure functions of what the source's primaries
 * report.
 *
 * <p>A slot's holder is the shard whose replication stream covers (carries the writes of) that slot. The former holder's commands must be
 * applied first, or an old deletion could remove a new value. {@link SlotCoverage} has the full argument.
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
     * The slots as several primaries reported them at about the same time.
     *
     * @param ownView the view of the shard's own primary
     * @param holders for each slot that the shard owns, imports or was asked about, the number of the other shard that held it
     * @param holderViews the views of those shards' primaries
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

    /** For commands on a slot that another shard's stream covers, or none. */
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
     * For a unit that only deletes keys, all in slots that the shard has given away.
     *
     * @param offset the end of the unit
     * @param lastTransferOffset how far the shard's copy had come when it last gave slots away. An earlier unit comes again only if the target has
     *     lost it, and by now it could delete the new owner's keys.
     * @return null if a slot is coming back, so that {@link #of} decides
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
