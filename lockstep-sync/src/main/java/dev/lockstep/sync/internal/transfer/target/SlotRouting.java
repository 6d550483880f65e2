package dev.lockstep.sync.internal.transfer.target;

/** Maps each slot of the target to its connection. */
public interface SlotRouting {

    /** Whether the target is a cluster: a command's keys must share a slot. */
    boolean isSharded();

    /** The owner of a slot. If the target is not a cluster, its only primary. */
    TargetNode nodeOf(int slot);

    Iterable<TargetNode> all();
}
