package dev.lockstep.topology.internal;

import dev.lockstep.topology.SlotRange;
import java.util.BitSet;
import java.util.List;

/** Makes sets of the slots of a Redis Cluster. */
public final class SlotSets {

    private SlotSets() {}

    public static BitSet all() {
        return of(List.of(SlotRange.ALL));
    }

    public static BitSet of(List<SlotRange> ranges) {
        BitSet bits = new BitSet(KeySlot.COUNT);
        ranges.forEach(range -> bits.set(range.first(), range.last() + 1));
        return bits;
    }
}
