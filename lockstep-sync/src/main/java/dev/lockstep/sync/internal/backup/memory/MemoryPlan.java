package dev.lockstep.sync.internal.backup.memory;

import dev.lockstep.topology.NodeAddress;
import java.util.Map;

/**
 * The plan for loading files within the {@code maxmemory} of the target.
 *
 * @param rounds into how many batches {@code --existing keep} divides its keys, so that only one batch is staged under temporary names at a
 *     time
 * @param allowsParallelLoads whether there is ample memory even if the files of all servers reach their peak sizes at once
 * @param isCertainToFit false if the data may not fit
 * @param splitsValues whether a large collection may be built by several commands instead of one RESTORE
 * @param allowsLazyFree whether there is room for values that are deleted but not yet freed
 * @param allowsPieces whether there is room for what large collections add to the replication backlog if they go in pieces
 * @param guardedNodes the primaries whose memory a {@link MemoryGuard} monitors during the load
 */
public record MemoryPlan(
        int rounds,
        boolean allowsParallelLoads,
        boolean isCertainToFit,
        boolean splitsValues,
        boolean allowsLazyFree,
        boolean allowsPieces,
        Map<NodeAddress, MemoryGuard.NodeProfile> guardedNodes) {

    /** One round, in parallel, with nothing split or guarded. */
    public static final MemoryPlan UNLIMITED = new MemoryPlan(1, true, true, false, true, true, Map.of());
}
