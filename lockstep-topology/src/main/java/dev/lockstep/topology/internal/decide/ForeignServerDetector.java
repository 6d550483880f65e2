package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Message;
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
 * Detects replica addresses at which an unrelated ("foreign") server answers. A cloud provider's internal address may belong to any server
 * in the user's network, which must not be used as the replica or be the subject of advice.
 *
 * <p>An address is foreign if the primary lists a replica there as in sync, while the server there has an unrelated replication ID.
 */
public final class ForeignServerDetector {

    /** When that contradiction was first seen at each address. */
    private final Map<NodeAddress, Long> mismatchSinceNanos = new HashMap<>();

    private final Set<NodeAddress> foreignAddresses = new HashSet<>();

    /**
     * Re-evaluates the addresses.
     *
     * @param primary a reachable primary that reports a replication ID
     * @param announced the nodes whose addresses come from servers, not from the user
     */
    public void update(NodeState primary, List<NodeState> announced, HistoryGraph histories) {
        ReplicationInfo primaryInfo = primary.info();
        List<NodeAddress> addresses = announced.stream().map(NodeState::address).toList();
        mismatchSinceNanos.keySet().retainAll(addresses);
        foreignAddresses.retainAll(addresses);
        for (NodeState node : announced) {
            String replicationId = node.replicationId();
            if (primaryInfo == null
                    || replicationId == null
                    || histories.areRelated(
                            replicationId, primaryInfo.position().replicationId())) {
                foreignAddresses.remove(node.address());
                mismatchSinceNanos.remove(node.address());
            } else if (!AnnouncedAddress.isInSync(primaryInfo, node.address())) {
                mismatchSinceNanos.remove(node.address());
            } else {
                // Require newer replies from both: the primary's last reply still lists a replica that has just
                // restarted.
                long sinceNanos = mismatchSinceNanos.computeIfAbsent(
                        node.address(), _ -> Math.max(primary.polledAtNanos(), node.polledAtNanos()));
                if (primary.polledAtNanos() - sinceNanos > 0 && node.polledAtNanos() - sinceNanos > 0) {
                    foreignAddresses.add(node.address());
                }
            }
        }
    }

    public boolean isForeign(NodeAddress address) {
        return foreignAddresses.contains(address);
    }

    /** The replica as one that cannot be reached. */
    public static Node unreachableReplica(NodeAddress address) {
        Message problem = Message.of("topology.problem.foreign-server");
        return new Node(address, null, null, false, Node.FOREIGN, null, false, ProblemCause.FOREIGN_SERVER, problem);
    }
}
