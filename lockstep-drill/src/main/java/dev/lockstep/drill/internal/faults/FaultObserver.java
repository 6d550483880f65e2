package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import java.util.List;

/** Lets a workload collect its evidence of each fault. Called on the thread of the {@link FaultLoop}. */
public interface FaultObserver {

    /** Whether the fault's window must stay open, because too few calls have fallen into it. Asked at every tick of each fault. */
    default boolean needsMoreCalls(FaultWindow soFar) {
        return false;
    }

    /**
     * Called just before a fault begins.
     *
     * @param running the kinds of the faults that have not settled yet
     */
    default void beforeFault(FaultKind kind, int shard, List<FaultKind> running) {}

    /** Called as soon as that fault has been injected. */
    default void faultInjected() {}
}
