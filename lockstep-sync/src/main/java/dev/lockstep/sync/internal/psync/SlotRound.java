package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.source.SourceNodes;
import java.util.HashMap;
import java.util.Map;

/**
 * The slots as several primaries reported them at about the same time.
 *
 * @param mine the view of the lane's shard
 * @param holders for each slot that the shard owns, imports or was asked about, the other lane that held it
 * @param theirs the views of those lanes' shards
 */
record SlotRound(SlotView mine, Map<Integer, Integer> holders, Map<Integer, SourceNodes.Seen> theirs) {

    /** Whether a slot comes from the lane that had it. */
    boolean isOrdered(int slot) {
        Integer holder = holders.get(slot);
        SourceNodes.Seen its = holder == null ? null : theirs.get(holder);
        return holder != null
                && mine.takes(slot)
                && (holder == Custody.NOBODY || (its != null && its.slots().gives(slot, mine.id())));
    }

    /** Whether the slot's migration is complete. */
    boolean isComplete(int slot) {
        SourceNodes.Seen its = theirs.get(holders.getOrDefault(slot, Custody.NOBODY));
        return mine.owned().get(slot) && (its == null || its.slots().hasGiven(slot, mine.id()));
    }

    /** The offset of each of those lanes' primaries at that time. */
    Map<Integer, Long> offsets() {
        Map<Integer, Long> offsets = new HashMap<>();
        theirs.forEach((other, seen) -> offsets.put(other, seen.position().offset()));
        return offsets;
    }
}
