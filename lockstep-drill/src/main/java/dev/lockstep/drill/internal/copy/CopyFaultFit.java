package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings.Kind;
import dev.lockstep.drill.CopyFault;

/** Which faults of a copy need a certain kind of deployment. The settings ask this, so it stays apart from the code that runs servers. */
public final class CopyFaultFit {

    private CopyFaultFit() {}

    /** Whether the fault applies to a copy between these kinds of deployments. */
    public static boolean fits(CopyFault fault, Kind from, Kind to) {
        return switch (fault) {
            case LOSE_SOURCE -> from != Kind.STANDALONE;
            case MOVE_TARGET_SLOTS -> to == Kind.CLUSTER;
            case MOVE_SOURCE_SLOTS -> from == Kind.CLUSTER;
            default -> true;
        };
    }
}
