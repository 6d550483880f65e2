package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.ReplicationInfo;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The addresses of replicas at which another server answers. A provider's inner address may belong to anything in the user's network,
 * and nobody may take that server for the replica, or advise to change it.
 */
public final class ForeignServers {

    /** Since when the primary lists the replica as in step, although the address answers with other data. */
    private final Map<NodeAddress, Long> inStepSince = new HashMap<>();

    private final Set<NodeAddress> foreign = new HashSet<>();

    /** @param primary answers, with a history */
    public void judge(NodeState primary, List<NodeState> announced, HistoryGraph histories) {
        ReplicationInfo leads = primary.info();
        List<NodeAddress> addresses = announced.stream().map(NodeState::address).toList();
        inStepSince.keySet().retainAll(addresses);
        foreign.retainAll(addresses);
        for (NodeState node : announced) {
            String history = node.history();
            if (leads == null
                    || history == null
                    || histories.related(history, leads.position().history())) {
                foreign.remove(node.address());
                inStepSince.remove(node.address());
            } else if (!AnnouncedAddress.isInStep(leads, node.address())) {
                inStepSince.remove(node.address());
            } else {
                // Both must have answered again since: a replica that has just restarted is still listed in the last
                // answer.
                long since = inStepSince.computeIfAbsent(
                        node.address(), first -> Math.max(primary.askedAt(), node.askedAt()));
                if (primary.askedAt() - since > 0 && node.askedAt() - since > 0) {
                    foreign.add(node.address());
                }
            }
        }
    }

    public boolean has(NodeAddress address) {
        return foreign.contains(address);
    }

    /** The replica as one that cannot be reached. */
    public static Node hiddenAt(NodeAddress address) {
        return new Node(address, null, null, false, Node.FOREIGN, null, false, ProblemCause.FOREIGN_SERVER);
    }
}
