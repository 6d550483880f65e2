package dev.lockstep.drill.internal.faults;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Asks the servers which node owns which slot, in a cluster with {@code CLUSTER SLOTS}. */
public final class SlotOwners {

    private SlotOwners() {}

    /** Numbers the shards by their current primaries, at the start of a drill. */
    public static Placement number(LocalDeployment deployment, ObservedShards observed) {
        if (observed.count() == 1) {
            return Placement.single();
        }
        List<LocalServer> primaries = deployment.primaries();
        for (int shard = 0; shard < primaries.size(); shard++) {
            LocalServer primary = primaries.get(shard);
            observed.belongs(primary.name(), primary.port(), shard);
            // Assign the replicas now, since one of them may be a primary by its first poll.
            for (LocalServer replica : deployment.replicas(primary)) {
                observed.belongs(replica.name(), replica.port(), shard);
            }
        }
        int[] shards = ports(primaries.get(0));
        for (int slot = 0; slot < shards.length; slot++) {
            shards[slot] = observed.shardAt(shards[slot]);
        }
        return Placement.of(shards, observed.count());
    }

    /** Finds the server that holds a slot now; null if none does. */
    public static IntFunction<@Nullable LocalServer> holders(LocalDeployment deployment, int shards) {
        LocalServer primary = deployment.primary();
        if (shards == 1) {
            return slot -> primary;
        }
        int[] ports = ports(primary);
        Map<Integer, LocalServer> byPort =
                deployment.dataNodes().stream().collect(Collectors.toMap(LocalServer::port, node -> node));
        return slot -> byPort.get(ports[slot]);
    }

    /** The port of each slot's owner as one node sees it; 0 for a slot without an owner. */
    public static int[] ports(LocalServer node) {
        int[] ports = new int[Placement.SLOTS];
        if (node.command("CLUSTER", "SLOTS") instanceof List<?> ranges) {
            for (Object range : ranges) {
                if (range instanceof List<?> words && words.get(2) instanceof List<?> owner) {
                    Arrays.fill(ports, number(words.get(0)), number(words.get(1)) + 1, number(owner.get(1)));
                }
            }
        }
        return ports;
    }

    private static int number(Object word) {
        return Integer.parseInt(String.valueOf(word));
    }
}
