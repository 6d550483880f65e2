package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings.Kind;
import dev.lockstep.drill.CopyFault;

/**
 * Defines which faults of a copy drill need a certain topology. The settings use it for validation, so it is separate from the code that
 * runs servers.
 */
public final class CopyFaultRequirements {

    private CopyFaultRequirements() {}

    /** Whether the fault applies to a copy between these kinds of deployments. */
    public static boolean isApplicable(CopyFault fault, Kind from, Kind to) {
        return switch (fault) {
            case LOSE_SOURCE, PAUSE_SOURCE_REPLICAS -> from != Kind.STANDALONE;
            case MOVE_TARGET_SLOTS, ATOMIC_TARGET_MOVE, CANCELLED_TARGET_MOVE -> to == Kind.CLUSTER;
            case MOVE_SOURCE_SLOTS, ATOMIC_SOURCE_MOVE, CANCELLED_SOURCE_MOVE, RESHARD_AND_PROMOTE ->
                from == Kind.CLUSTER;
            default -> true;
        };
    }
}
