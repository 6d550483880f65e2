package dev.lockstep.sync.internal.memory;

import dev.lockstep.topology.NodeAddress;
import java.util.Map;

/**
 * How a load proceeds within the memory of its target.
 *
 * @param rounds into how many parts {@code --existing keep} divides its keys, so that only one has private names at a time
 * @param allowsParallelLoads whether there is ample room even if the files of all servers are at their peaks at once
 * @param isCertain false if the data may not fit
 * @param dividesValues whether a large collection may be built by commands
 * @param watched the primaries that a {@link MemoryGuard} watches
 */
public record MemoryPlan(
        int rounds,
        boolean allowsParallelLoads,
        boolean isCertain,
        boolean dividesValues,
        Map<NodeAddress, MemoryGuard.Watched> watched) {

    public static final MemoryPlan UNLIMITED = new MemoryPlan(1, true, true, false, Map.of());
}
