package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.FaultWindow;

/** Lets a workload collect its evidence of each fault. Called on the thread of the {@link FaultLoop}. */
public interface FaultObserver {

    /** Whether the fault's window must stay open, because too few calls have fallen into it. Asked at every tick of each fault. */
    default boolean needsMoreCalls(FaultWindow soFar) {
        return false;
    }
}
