package dev.lockstep.sync.internal.sink;

/** Maps each slot of the target to its connection. */
public interface SlotRouting {

    /** Whether keys of different slots must not come in one command, and there is one database only. */
    boolean isSharded();

    /** Without slots, the one node, whatever the slot. */
    TargetNode of(int slot);

    Iterable<TargetNode> all();
}
