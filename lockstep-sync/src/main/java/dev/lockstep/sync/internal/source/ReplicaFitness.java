package dev.lockstep.sync.internal.source;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.InfoText;
import org.jspecify.annotations.Nullable;

/** Whether a node sends what its shard's primary would send. The node's own INFO decides, because the topology may be a moment old. */
enum ReplicaFitness {
    FIT,
    /** It has branched off from a primary that still answers. Either a failover is under way, or someone has detached the node. */
    BRANCHED,
    /** It follows a server outside the shard, or a former primary. */
    FOREIGN;

    /** @param primary null if the shard has none, so that there is nothing to compare with */
    static ReplicaFitness of(NodeAddress node, ReplicationInfo seen, @Nullable Node primary) {
        if (primary == null || primary.address().equals(node)) {
            return FIT;
        }
        Position position = primary.position();
        if (position == null || position.history().equals(seen.position().history())) {
            return FIT;
        }
        if (position.history().equals(seen.parentHistory())) {
            return primary.reachable() ? BRANCHED : FIT;
        }
        return FOREIGN;
    }

    /**
     * Why a replica's snapshot may differ from its primary's; null if nothing suggests that. Its stream is good anyway, because it passes
     * on the primary's bytes.
     */
    static @Nullable String doubtAboutKeys(InfoText info) {
        if (!"slave".equals(info.field("role"))) {
            return null;
        }
        if (info.number("evicted_keys", 0) > 0) {
            return "it has evicted keys (if only as a primary, run CONFIG RESETSTAT on it)";
        }
        return "0".equals(info.field("slave_read_only")) ? "it accepts writes (replica-read-only no)" : null;
    }
}
