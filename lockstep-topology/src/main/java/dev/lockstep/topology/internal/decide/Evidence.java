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
 * Everything that was observed of one shard, as input of a {@link PrimaryDecision}.
 *
 * @param nodes its data nodes by address
 * @param words the primaries that the answering witnesses name: the sentinels, or the one map of a Redis Cluster. A single server's URI
 *     names it in epoch 0
 * @param witnesses how many witnesses there are, answering or not; one for a map, which has weighed its nodes already
 * @param strangers whether the sentinels are a new group: none that answers, and none that they list, has named a verified primary before
 * @param calm whether there are sentinels, and none that answers misses its primary or is replacing it
 * @param settled whether every server worth waiting for at start has answered or failed
 * @param histories how the histories seen so far descend from each other
 * @param atSeed whether the primary's address is a seed of a single server's URI, which may move
 * @param otherProcess whether another process may answer at that seed now
 * @param mayLeadElsewhere whether a further connection to that address may still find the former process
 */
public record Evidence(
        Map<NodeAddress, NodeState> nodes,
        List<NamedPrimary> words,
        int witnesses,
        boolean strangers,
        boolean calm,
        boolean settled,
        HistoryGraph histories,
        boolean atSeed,
        boolean otherProcess,
        boolean mayLeadElsewhere) {

    Evidence(
            Map<NodeAddress, NodeState> nodes,
            List<NamedPrimary> words,
            int witnesses,
            boolean strangers,
            boolean settled,
            HistoryGraph histories) {
        this(nodes, words, witnesses, strangers, false, settled, histories, false, false, false);
    }

    @Nullable
    NodeState node(@Nullable NodeAddress address) {
        return address == null ? null : nodes.get(address);
    }

    boolean answersAsPrimary(NodeAddress address) {
        NodeState node = nodes.get(address);
        return node != null && node.answersAsPrimary();
    }

    /** The primary that a replica names or, if that address is unknown here, the primary that lists the replica. */
    @Nullable
    NodeState followedBy(NodeState replica) {
        ReplicationInfo copy = replica.info();
        NodeState named = copy == null ? null : node(copy.primary());
        if (named != null || copy == null) {
            return named;
        }
        return nodes.values().stream()
                .filter(node -> node.answersAsPrimary()
                        && node.info() != null
                        && ReplicationAddresses.lists(node.info(), replica.address()))
                .findFirst()
                .orElse(null);
    }

    /** The primary whose history the replica receives. Behind an endpoint, the client cannot find that primary by its address. */
    @Nullable
    NodeState sourceOf(NodeState replica) {
        ReplicationInfo copy = replica.info();
        return nodes.values().stream()
                .filter(node -> copy != null
                        && copy.linkUp()
                        && node.answersAsPrimary()
                        && copy.position().history().equals(node.history()))
                .findFirst()
                .orElse(null);
    }

    Collection<NodeState> all() {
        return nodes.values();
    }

    /** The primary that a majority of all witnesses names, in the highest epoch that a majority has reached; null without one. */
    @Nullable
    NamedPrimary majority() {
        int needed = witnesses / 2 + 1;
        Map<NodeAddress, List<Long>> epochs = new HashMap<>();
        for (NamedPrimary word : words) {
            epochs.computeIfAbsent(word.primary(), a -> new ArrayList<>()).add(word.epoch());
        }
        for (Map.Entry<NodeAddress, List<Long>> named : epochs.entrySet()) {
            List<Long> ofNode = named.getValue();
            if (ofNode.size() >= needed) {
                ofNode.sort(Comparator.reverseOrder());
                return new NamedPrimary(named.getKey(), ofNode.get(needed - 1));
            }
        }
        return null;
    }

    /** Whether the sentinels still take this node for their healthy primary, so that they have promoted no other. */
    boolean sentinelsKeep(NodeAddress primary) {
        NamedPrimary majority = majority();
        return calm && majority != null && majority.primary().equals(primary);
    }

    /** The primary named in the highest epoch; among equals the one that more witnesses name. Null if none is named. */
    @Nullable
    NamedPrimary newest() {
        NamedPrimary newest = null;
        for (NamedPrimary word : words) {
            if (newest == null
                    || word.epoch() > newest.epoch()
                    || (word.epoch() == newest.epoch() && times(word) > times(newest))) {
                newest = word;
            }
        }
        return newest;
    }

    private long times(NamedPrimary word) {
        return words.stream().filter(word::equals).count();
    }
}
