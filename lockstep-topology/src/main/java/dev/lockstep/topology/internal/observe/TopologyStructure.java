package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A {@code Topology} without its offsets. Two of these are compared to detect a change that needs a new topology version. */
public record TopologyStructure(List<Ownership> shards, List<NodeEntry> nodes) {

    private record Ownership(String shard, List<SlotRange> slots, long epoch) {}

    private record NodeEntry(
            String shard,
            boolean primary,
            NodeAddress address,
            boolean polled,
            boolean reachable,
            @Nullable String runId,
            boolean promotable,
            @Nullable Replication replication) {}

    /** The fields of a node's INFO replication that do not change with every write. */
    private record Replication(
            Role role,
            String replicationId,
            @Nullable String parentReplicationId,
            boolean backlog,
            boolean linkUp,
            boolean syncing,
            @Nullable NodeAddress follows) {}

    public static TopologyStructure of(List<Shard> shards) {
        List<Ownership> owners = new ArrayList<>();
        List<NodeEntry> nodes = new ArrayList<>();
        for (Shard shard : shards) {
            owners.add(new Ownership(shard.name(), shard.slots(), shard.epoch()));
            if (shard.primary() != null) {
                nodes.add(nodeEntry(shard.name(), true, shard.primary()));
            }
            for (Node replica : shard.replicas()) {
                nodes.add(nodeEntry(shard.name(), false, replica));
            }
        }
        return new TopologyStructure(List.copyOf(owners), List.copyOf(nodes));
    }

    private static NodeEntry nodeEntry(String shard, boolean primary, Node node) {
        ReplicationInfo info = node.info();
        return new NodeEntry(
                shard,
                primary,
                node.address(),
                node.wasProbed(),
                node.reachable(),
                node.runId(),
                node.promotable(),
                info == null ? null : replication(info));
    }

    private static Replication replication(ReplicationInfo info) {
        return new Replication(
                info.role(),
                info.position().replicationId(),
                info.parentReplicationId(),
                info.backlogActive(),
                info.linkUp(),
                info.syncInProgress(),
                info.primary());
    }
}
