package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reads facts about a shard from its topology. Pure functions. */
public final class ShardNodes {

    private ShardNodes() {}

    /** @throws RetryLaterException if it has none at the moment */
    public static Node primary(Shard shard) throws RetryLaterException {
        Node primary = shard.primary();
        if (primary == null) {
            throw new RetryLaterException(Message.of("sync.server.no-primary", shard.name()));
        }
        return primary;
    }

    /** The position of its primary; null if that is not known. */
    public static @Nullable Position position(@Nullable Shard shard) {
        Node primary = shard == null ? null : shard.primary();
        return primary == null ? null : primary.position();
    }

    /**
     * What changes if the shard's primary is replaced: its replication ID, or its run ID if a service hides that. Empty if it has no
     * primary.
     */
    public static String primaryIdentity(Shard shard) {
        Node primary = shard.primary();
        Position position = position(shard);
        if (position != null) {
            return position.replicationId();
        }
        return primary == null ? "" : String.valueOf(primary.runId());
    }

    /** The node to replicate from, among the chosen ones: a replica whose link is up, otherwise the primary; none if none answers. */
    static Optional<NodeAddress> nodeToReplicate(Shard shard, Predicate<NodeAddress> chosen) {
        Stream<Node> connectedReplicas = shard.replicas().stream()
                .filter(node -> node.info() != null && node.info().linkUp());
        return Stream.concat(connectedReplicas, Stream.ofNullable(shard.primary()))
                .filter(Node::reachable)
                .map(Node::address)
                .filter(chosen)
                .findFirst();
    }

    /** Why none of these shards has a node to replicate from, as text for the user, with the first shard as an example. */
    public static Message whyNoneToReplicate(List<Shard> shards) {
        return Message.of(
                "sync.server.none-to-replicate",
                describe(shards.stream().limit(1).flatMap(Shard::nodes)));
    }

    /** The seeds that last called themselves primaries, although the shard has another. They may not answer any more. */
    public static Stream<Node> formerPrimaries(Shard shard, List<NodeAddress> seeds) {
        return shard.replicas().stream()
                .filter(node -> seeds.contains(node.address())
                        && node.info() != null
                        && node.info().role() == Role.PRIMARY);
    }

    /** The current and the previous replication ID of a shard's primary. */
    public static Set<String> replicationIds(Shard shard) {
        Node primary = shard.primary();
        ReplicationInfo info = primary == null ? null : primary.info();
        if (info == null) {
            return Set.of();
        }
        String parent = info.parentReplicationId();
        return parent == null
                ? Set.of(info.position().replicationId())
                : Set.of(info.position().replicationId(), parent);
    }

    /** What is known of the nodes of a shard, as text for the user. */
    public static Message describe(Shard shard) {
        return describe(shard.nodes());
    }

    private static Message describe(Stream<Node> known) {
        Message nodes = known.map(ShardNodes::describeNode).collect(Message.joining(Message.Separator.SEMICOLON));
        return nodes.isEmpty() ? Message.of("sync.server.no-nodes") : nodes;
    }

    /** {@link Node#toString} in a form that can be translated. */
    private static Message describeNode(Node node) {
        ReplicationInfo info = node.info();
        Message text = Message.verbatim(node.address()
                + (info == null ? "" : " " + info.role() + " " + info.position().brief()));
        if (info != null && !info.linkUp()) {
            text = Message.of("sync.server.link-down", text);
        }
        return node.problem() == null ? text : Message.of("sync.server.node-problem", text, node.problemMessage());
    }
}
