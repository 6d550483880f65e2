package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.sync.internal.transfer.server.DatabaseMixing;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Keyspace;
import org.jspecify.annotations.Nullable;

/**
 * Whether a node sends the stream that its shard's primary would send, judged by its own INFO, since the topology may be slightly stale.
 * Whether a replica's snapshot can be trusted too is a separate question, which {@code keyMismatchReason} answers.
 */
enum ReplicaFitness {
    FIT,
    /** It has branched off from the primary. Either a failover is under way, or someone has detached the node. */
    BRANCHED,
    /** It follows a server outside the shard, or a former primary. */
    FOREIGN;

    /** @param primary null if the shard has none, so that there is nothing to compare with */
    static ReplicaFitness of(NodeAddress node, ReplicationInfo replication, @Nullable Node primary) {
        if (primary == null || primary.address().equals(node)) {
            return FIT;
        }
        Position position = primary.position();
        if (position == null
                || position.replicationId().equals(replication.position().replicationId())) {
            return FIT;
        }
        return position.replicationId().equals(replication.parentReplicationId()) ? BRANCHED : FOREIGN;
    }

    static boolean canCompareKeys(InfoText info, InfoText primary) {
        return String.valueOf(info.field("master_replid")).equals(primary.field("master_replid"));
    }

    /**
     * Why a replica's snapshot may differ from its primary's; null if nothing suggests that. Its stream is good anyway, because it passes
     * on the primary's bytes.
     *
     * @param primary empty if the primary has not answered
     */
    static @Nullable String keyMismatchReason(InfoText info, InfoText primary) {
        if (canCompareKeys(info, primary)) {
            long offsetGapBytes =
                    Math.abs(primary.number("master_repl_offset", 0) - info.number("master_repl_offset", 0));
            long keys = Keyspace.totalKeys(Keyspace.of(info));
            long expected = Keyspace.totalKeys(Keyspace.of(primary));
            if (Math.abs(expected - keys) > Keyspace.maxKeysChangedBy(offsetGapBytes)) {
                return "its key count (" + keys + ") differs from its primary's (" + expected + ")";
            }
        }
        if (DatabaseMixing.isPossible(primary)) {
            return "a Valkey bug in slot migration may have put some of its keys in the wrong database";
        }
        if (info.number("evicted_keys", 0) > 0) {
            return "it has evicted keys (if the evictions happened before it became a replica, run CONFIG RESETSTAT"
                    + " on the replica)";
        }
        return "0".equals(info.field("slave_read_only")) ? "it accepts writes (replica-read-only no)" : null;
    }
}
