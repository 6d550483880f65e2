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

/** A topology without its offsets. Compares by value. */
public record TopologyStructure(List<Ownership> shards, List<Part> parts) {

    /** What one shard owns. */
    private record Ownership(String shard, List<SlotRange> slots, long epoch) {}

    /** One node of one shard. */
    private record Part(
            String shard,
            boolean primary,
            NodeAddress address,
            boolean asked,
            boolean reachable,
            @Nullable String runId,
            boolean promotable,
            @Nullable Replication replication) {}

    /** The fields of a node's INFO replication that do not change with every write. */
    private record Replication(
            Role role,
            String history,
            @Nullable String parent,
            boolean backlog,
            boolean linkUp,
            boolean syncing,
            @Nullable NodeAddress follows) {}

    public static TopologyStructure of(List<Shard> shards) {
        List<Ownership> owners = new ArrayList<>();
        List<Part> parts = new ArrayList<>();
        for (Shard shard : shards) {
            owners.add(new Ownership(shard.name(), shard.slots(), shard.epoch()));
            if (shard.primary() != null) {
                parts.add(part(shard.name(), true, shard.primary()));
            }
            for (Node replica : shard.replicas()) {
                parts.add(part(shard.name(), false, replica));
            }
        }
        return new TopologyStructure(List.copyOf(owners), List.copyOf(parts));
    }

    private static Part part(String shard, boolean primary, Node node) {
        ReplicationInfo info = node.info();
        return new Part(
                shard,
                primary,
                node.address(),
                node.isAsked(),
                node.reachable(),
                node.runId(),
                node.promotable(),
                info == null ? null : replication(info));
    }

    private static Replication replication(ReplicationInfo info) {
        return new Replication(
                info.role(),
                info.position().history(),
                info.parentHistory(),
                info.backlogActive(),
                info.linkUp(),
                info.syncInProgress(),
                info.primary());
    }
}
