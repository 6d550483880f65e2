package dev.lockstep.drill.internal.faults;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Queries the servers for the owner of each slot, in a cluster with {@code CLUSTER SLOTS}. */
public final class SlotOwners {

    private SlotOwners() {}

    /** Numbers the shards by their current primaries at the start of a drill, and returns the initial slot ownership. */
    public static SlotPlacement assignShards(LocalDeployment deployment, ObservedShards observed) {
        if (observed.shardCount() == 1) {
            return SlotPlacement.single();
        }
        List<LocalServer> primaries = deployment.primaries();
        for (int shard = 0; shard < primaries.size(); shard++) {
            LocalServer primary = primaries.get(shard);
            observed.assignToShard(primary.name(), primary.port(), shard);
            // Assign the replicas now, since one of them may be a primary by its first poll.
            for (LocalServer replica : deployment.replicas(primary)) {
                observed.assignToShard(replica.name(), replica.port(), shard);
            }
        }
        // Start with each slot's owner port, and replace it in place with the shard index.
        int[] shards = ownerPorts(primaries.getFirst());
        for (int slot = 0; slot < shards.length; slot++) {
            shards[slot] = observed.shardAt(shards[slot]);
        }
        return SlotPlacement.of(shards, observed.shardCount());
    }

    /** Finds the server that holds a slot now; null if none does. */
    public static IntFunction<@Nullable LocalServer> currentOwners(LocalDeployment deployment, int shards) {
        LocalServer primary = deployment.primary();
        if (shards == 1) {
            return _ -> primary;
        }
        int[] ports = ownerPorts(primary);
        Map<Integer, LocalServer> byPort =
                deployment.dataNodes().stream().collect(Collectors.toMap(LocalServer::port, node -> node));
        return slot -> byPort.get(ports[slot]);
    }

    /** The port of each slot's owner as one node sees it; 0 for a slot without an owner. */
    public static int[] ownerPorts(LocalServer node) {
        int[] ports = new int[SlotPlacement.SLOTS];
        if (node.command("CLUSTER", "SLOTS") instanceof List<?> ranges) {
            for (Object range : ranges) {
                // Each range is [first slot, last slot, [host, port, ...], ...].
                if (range instanceof List<?> fields && fields.get(2) instanceof List<?> owner) {
                    Arrays.fill(ports, toInt(fields.get(0)), toInt(fields.get(1)) + 1, toInt(owner.get(1)));
                }
            }
        }
        return ports;
    }

    private static int toInt(Object value) {
        return Integer.parseInt(String.valueOf(value));
    }
}
