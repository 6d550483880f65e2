package dev.lockstep.drill.internal.faults;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalProcess;
import dev.lockstep.local.LocalServer;
import java.util.List;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Everything needed to inject a fault: the servers, their observed state, and the slots of the workload's keys.
 *
 * @param keySlots the slots in which the workload has keys
 * @param nanoClock nanoseconds since the drill's first call
 * @param application the process of the clients; null if they run in this JVM
 */
record FaultContext(
        LocalDeployment deployment,
        ObservedShards observed,
        SlotPlacement placement,
        Set<Integer> keySlots,
        GuardScript guard,
        LongSupplier nanoClock,
        @Nullable LocalProcess application) {

    /** The present or last primary of a shard. */
    LocalServer primary(int shard) {
        return deployment.server(String.valueOf(observed.shard(shard).primary()));
    }

    List<LocalServer> nodesNamed(List<String> names) {
        return deployment.dataNodes().stream()
                .filter(node -> names.contains(node.name()))
                .toList();
    }
}
