package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of everything known about one shard, from which {@link PrimaryDecision} chooses its primary.
 *
 * <p>A <em>reporter</em> is a source that names the primary: each sentinel, the merged slot map of a Redis Cluster, or a standalone URI
 * (always in epoch 0).
 *
 * @param nodes the shard's data nodes by address
 * @param namedPrimaries the primary that each reachable reporter names
 * @param reporterCount the number of reporters, reachable or not; 1 in a cluster
 * @param primaryUnflagged whether there are sentinels, and no reachable one flags the primary as down or failing over
 * @param discoveryComplete whether every server worth waiting for at startup has replied or failed
 * @param histories the ancestry of the replication IDs seen so far
 * @param primaryAtSeed whether the primary's address comes from a standalone URI, and so may be repointed by DNS or a load balancer
 * @param processMayHaveChanged whether another server process may be answering at that address now
 * @param formerProcessMayRemain whether a further connection to that address may still reach the former process
 */
public record ShardObservations(
        Map<NodeAddress, NodeState> nodes,
        List<NamedPrimary> namedPrimaries,
        int reporterCount,
        boolean primaryUnflagged,
        boolean discoveryComplete,
        HistoryGraph histories,
        boolean primaryAtSeed,
        boolean processMayHaveChanged,
        boolean formerProcessMayRemain) {

    @Nullable
    NodeState node(@Nullable NodeAddress address) {
        return address == null ? null : nodes.get(address);
    }

    boolean isReachablePrimary(NodeAddress address) {
        NodeState node = nodes.get(address);
        return node != null && node.isReachablePrimary();
    }

    /** The primary that a replica names or, if that address is unknown here, the primary that lists the replica. */
    @Nullable
    NodeState primaryOf(NodeState replica) {
        ReplicationInfo replicaInfo = replica.info();
        NodeState named = replicaInfo == null ? null : node(replicaInfo.primary());
        if (named != null || replicaInfo == null) {
            return named;
        }
        return nodes.values().stream()
                .filter(node -> node.isReachablePrimary()
                        && node.info() != null
                        && ReplicationAddresses.hasOnlineReplica(node.info(), replica.address()))
                .findFirst()
                .orElse(null);
    }

    /** The primary with the replica's replication ID. Behind a managed endpoint, it cannot be found by its address. */
    @Nullable
    NodeState primaryWithHistoryOf(NodeState replica) {
        ReplicationInfo replicaInfo = replica.info();
        return nodes.values().stream()
                .filter(node -> replicaInfo != null
                        && replicaInfo.linkUp()
                        && node.isReachablePrimary()
                        && replicaInfo.position().replicationId().equals(node.replicationId()))
                .findFirst()
                .orElse(null);
    }

    Collection<NodeState> allNodes() {
        return nodes.values();
    }

    /**
     * The primary that a majority of all reporters names, with the highest epoch that a majority has reached; null without a majority. For
     * example, if all three sentinels name it, in epochs 7, 6 and 5, the epoch is 6.
     */
    @Nullable
    NamedPrimary namedByMajority() {
        int quorum = reporterCount / 2 + 1;
        Map<NodeAddress, List<Long>> epochs = new HashMap<>();
        for (NamedPrimary candidate : namedPrimaries) {
            epochs.computeIfAbsent(candidate.primary(), _ -> new ArrayList<>()).add(candidate.epoch());
        }
        for (Map.Entry<NodeAddress, List<Long>> named : epochs.entrySet()) {
            List<Long> nodeEpochs = named.getValue();
            if (nodeEpochs.size() >= quorum) {
                nodeEpochs.sort(Comparator.reverseOrder());
                return new NamedPrimary(named.getKey(), nodeEpochs.get(quorum - 1));
            }
        }
        return null;
    }

    /** Whether the sentinels still take this node for their healthy primary, so that they have promoted no other. */
    boolean isHealthyForSentinels(NodeAddress primary) {
        NamedPrimary majority = namedByMajority();
        return primaryUnflagged && majority != null && majority.primary().equals(primary);
    }

    /** The primary named in the highest epoch; on a tie, the one that more reporters name. Null if none is named. */
    @Nullable
    NamedPrimary namedInHighestEpoch() {
        NamedPrimary newest = null;
        for (NamedPrimary candidate : namedPrimaries) {
            if (newest == null
                    || candidate.epoch() > newest.epoch()
                    || (candidate.epoch() == newest.epoch() && countReports(candidate) > countReports(newest))) {
                newest = candidate;
            }
        }
        return newest;
    }

    private long countReports(NamedPrimary candidate) {
        return namedPrimaries.stream().filter(candidate::equals).count();
    }
}
