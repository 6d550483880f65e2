package dev.lockstep.format.internal.key;

import dev.lockstep.topology.internal.KeySlot;
import java.util.BitSet;

/** Sets of slots. */
public final class SlotSets {

    private SlotSets() {}

    /** A new set, which the caller may change. */
    public static BitSet all() {
        BitSet all = new BitSet(KeySlot.COUNT);
        all.set(0, KeySlot.COUNT);
        return all;
    }
}
