package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import java.util.List;

/** Callbacks that let a drill's workload collect evidence during each fault. Called on the thread of the {@link FaultLoop}. */
public interface FaultObserver {

    /** Whether the fault's time window must be extended, because it contains too few calls. Called at every tick for each active fault. */
    default boolean needsMoreCalls(FaultWindow windowSoFar) {
        return false;
    }

    /**
     * Called just before a fault is injected.
     *
     * @param running the kinds of the faults from which the deployment has not recovered yet
     */
    default void beforeFault(FaultKind kind, int shard, List<FaultKind> running) {}

    /** Called as soon as that fault has been injected. */
    default void onFaultInjected() {}
}
