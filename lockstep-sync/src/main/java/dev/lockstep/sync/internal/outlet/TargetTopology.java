package dev.lockstep.sync.internal.outlet;

import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The current primaries of the target and their slots. Thread-safe. */
final class TargetTopology {

    private final ServerAccess target;

    TargetTopology(ServerAccess target) {
        this.target = target;
    }

    /** The shards that own slots now, by the addresses of their primaries. */
    Map<NodeAddress, Shard> primaries() throws RetryLaterException {
        Map<NodeAddress, Shard> primaries = new LinkedHashMap<>();
        for (Shard shard : target.shards()) {
            if (shard.primary() == null || !shard.primary().reachable()) {
                throw new RetryLaterException("shard " + shard.name() + " of the target has no primary that answers: "
                        + ShardNodes.describe(shard));
            }
            if (!target.isSharded() || !shard.slots().isEmpty()) {
                primaries.put(shard.primary().address(), shard);
            }
        }
        return primaries;
    }

    /** For each slot the primary that owns it; one for a target that is not sharded. */
    List<NodeAddress> owners() throws RetryLaterException {
        Map<NodeAddress, Shard> primaries = primaries();
        if (!target.isSharded()) {
            return List.copyOf(primaries.keySet());
        }
        Topology now = target.topology();
        List<NodeAddress> owners = new ArrayList<>(KeySlot.COUNT);
        for (int slot = 0; slot < KeySlot.COUNT; slot++) {
            Shard shard = now.shardOf(slot);
            if (shard == null || shard.primary() == null) {
                throw new RetryLaterException("no shard owns slot " + slot + " of the target");
            }
            owners.add(shard.primary().address());
        }
        return owners;
    }

    /** Whether the topology lists this node as a primary. */
    boolean isPrimary(NodeAddress node) {
        return target.shards().stream()
                .anyMatch(shard ->
                        shard.primary() != null && shard.primary().address().equals(node));
    }

    /** How many replicas of a primary can be expected to acknowledge what it has. */
    int replicas(NodeAddress primary) {
        for (Shard shard : target.shards()) {
            if (shard.primary() != null && shard.primary().address().equals(primary)) {
                return (int) shard.replicas().stream()
                        .filter(node -> node.reachable() && node.promotable())
                        .filter(node -> node.info() != null && node.info().linkUp())
                        .count();
            }
        }
        return 0;
    }
}
