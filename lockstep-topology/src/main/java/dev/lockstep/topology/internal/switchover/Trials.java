package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.AdminConnection;
import io.lettuce.core.RedisException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Live tests of what a server's settings do not show: whether replication logins work, whether anonymous access is
 * possible, and whether sentinels accept each other's vote requests. They change nothing, but a server records a rejected login in its
 * {@code ACL LOG}. Not thread-safe.
 *
 * <p>Each method throws a {@link RedisException} if a server does not reply.
 */
public final class Trials implements AutoCloseable {

    /**
     * The result of testing whether each node of a shard could log in at the others as a replica.
     *
     * @param refusals for each node that rejects a login, messages that name the rejected nodes and the error replies
     * @param fixes the steps that repair the logins; they use only credentials that the primary has accepted
     */
    public record Logins(Map<NodeAddress, List<Message>> refusals, List<Fix> fixes) {

        /** No login was rejected. */
        public static final Logins FINE = new Logins(Map.of(), List.of());
    }

    /**
     * One step towards logins that work.
     *
     * @param node the server that it changes
     * @param line for a shell, unless the kind is {@link Kind#BY_HAND}
     */
    public record Fix(NodeAddress node, Kind kind, Message line) {

        /** What the step changes, and so how the change is kept over a restart. */
        public enum Kind {
            USERS,
            SETTING,
            /** No command is safe: the line is an instruction for the operator. */
            BY_HAND
        }
    }

    private final AdminConnections connections;

    /** Opens connections of its own, beside those of the watcher. */
    public Trials(TopologyWatcher watcher) {
        connections = watcher.adminConnections(null);
    }

    /** Tries {@code masteruser} and {@code masterauth} of each node at each other one; {@code nodes} include the primary. */
    public Logins logins(NodeAddress primary, Collection<NodeAddress> nodes) {
        ReplicationLoginCheck check = new ReplicationLoginCheck(connections);
        Map<NodeAddress, List<Message>> refusals = new TreeMap<>();
        for (NodeAddress successor : nodes) {
            List<Message> objections = check.decide(primary, List.of(successor), nodes, /* demoted= */ false)
                    .objectionMessages();
            if (!objections.isEmpty()) {
                refusals.put(successor, objections);
            }
        }
        return new Logins(
                refusals,
                check.decide(primary, nodes, nodes, /* demoted= */ false).fixes());
    }

    /** Whether the node serves unauthenticated clients, tested with {@code DBSIZE}. */
    public boolean servesStrangers(NodeAddress node) {
        AdminConnection connection = connections.newConnection(node);
        try {
            return connection.executeForError("RESET") == null && connection.executeForError("DBSIZE") == null;
        } finally {
            var _ = connection.close();
        }
    }

    /**
     * Returns the ACL user that sentinels log in with, if this sentinel denies it vote requests; null if it allows them. Throws the error
     * reply if the sentinel rejects the test.
     */
    public @Nullable String tryVote(NodeAddress sentinel) {
        return SentinelVoteCheck.tryVote(connections.sentinel(sentinel), connections.deployment());
    }

    @Override
    public void close() {
        connections.close();
    }
}
