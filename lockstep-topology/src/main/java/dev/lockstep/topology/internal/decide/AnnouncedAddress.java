package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.ReplicationInfo;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Builds the error text for a replica that is in sync with its primary, but unreachable at the address that it announces. */
public final class AnnouncedAddress {
    /* A server in a container announces its internal address by default. It is running, so advice to restart it would not help. */

    /**
     * Replicas acknowledge every second. The primary still lists a dead or frozen replica for up to a minute, so being listed is not
     * enough.
     */
    private static final long MAX_ACK_AGE_SECONDS = 3;

    private AnnouncedAddress() {}

    /**
     * Adds a hint to the node's problem if its announced address may be the cause.
     *
     * @param primaryInfo the INFO of the node's primary; null if that is unreachable, or if the node is itself the primary
     */
    public static Node withAddressHint(Node node, @Nullable ReplicationInfo primaryInfo, Deployment deployment) {
        Message problem = Objects.requireNonNullElse(node.problemMessage(), Message.EMPTY);
        if (primaryInfo != null && isInSync(primaryInfo, node.address())) {
            return withProblem(
                    node,
                    node.cause(),
                    describeProblem(node.address(), problem, deployment.mode() == Deployment.Mode.CLUSTER));
        }
        // Servers that were set up on one machine name each other by a loopback address, which fails from elsewhere.
        boolean remoteLoopback =
                node.address().isLoopback() && deployment.seeds().stream().noneMatch(NodeAddress::isLoopback);
        return remoteLoopback
                ? withProblem(
                        node,
                        node.cause(),
                        Message.join(Separator.PERIOD, problem, Message.of("topology.address.loopback")))
                : node;
    }

    /** Whether the primary lists the replica as online, with a recent acknowledgement and little lag. */
    public static boolean isInSync(ReplicationInfo primaryInfo, NodeAddress replica) {
        return primaryInfo.replicas().stream()
                .anyMatch(attached -> attached.address().equals(replica)
                        && attached.online()
                        // A replica is "online" once the RDB is sent. Only an acknowledgement shows that it is loaded.
                        && (attached.offset() > 0 || primaryInfo.position().offset() == 0)
                        && attached.lagSeconds() >= 0
                        && attached.lagSeconds() <= MAX_ACK_AGE_SECONDS
                        && primaryInfo.position().offset() - attached.offset() <= ReplicaCheck.MAX_LAG_BYTES);
    }

    /**
     * The problem and its fix, as a phrase that follows the replica's address.
     *
     * @param reason why the replica is not reached
     * @param cluster whether it is a node of a Redis Cluster, where the setting has another name
     */
    public static Message describeProblem(NodeAddress announced, Message reason, boolean cluster) {
        return Message.of(
                "topology.address.unreachable",
                reason,
                announced,
                cluster ? "cluster-announce-ip" : "replica-announce-ip");
    }

    /** A copy of the node with another problem. */
    public static Node withProblem(Node node, ProblemCause cause, Message problem) {
        return new Node(
                node.address(),
                node.runId(),
                node.info(),
                node.reachable(),
                problem.toString(),
                node.version(),
                node.promotable(),
                cause,
                problem);
    }
}
