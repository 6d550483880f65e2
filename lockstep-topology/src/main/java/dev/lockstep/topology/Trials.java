package dev.lockstep.topology;

import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.switchover.AdminConnections;
import dev.lockstep.topology.internal.switchover.FollowTrial;
import dev.lockstep.topology.internal.switchover.SentinelVoteCheck;
import io.lettuce.core.RedisException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Finds out by trying what a server's settings do not show: which logins work, and which sentinels may vote. Changes nothing, but a
 * server notes a refused login in its {@code ACL LOG}. Not thread-safe.
 *
 * <p>Each method throws a {@link RedisException} if a server does not answer.
 */
public final class Trials implements AutoCloseable {

    /**
     * Whether the nodes of a shard could log in at each other as replicas.
     *
     * @param refusals the nodes that refuse a login, each with the nodes that it refuses and its error replies
     * @param fixes set only logins that the primary has accepted
     */
    public record Logins(Map<NodeAddress, List<String>> refusals, List<Fix> fixes) {

        /** Nothing is known against any login. */
        public static final Logins FINE = new Logins(Map.of(), List.of());
    }

    /**
     * One step towards logins that work.
     *
     * @param node the server that it changes
     * @param line for a shell, unless the kind is {@link Kind#BY_HAND}
     */
    public record Fix(NodeAddress node, Kind kind, String line) {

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
        FollowTrial trial = new FollowTrial(connections);
        Map<NodeAddress, List<String>> refusals = new TreeMap<>();
        for (NodeAddress next : nodes) {
            List<String> objections =
                    trial.decide(primary, List.of(next), nodes, false).objections();
            if (!objections.isEmpty()) {
                refusals.put(next, objections);
            }
        }
        return new Logins(refusals, trial.decide(primary, nodes, nodes, false).fixes());
    }

    /** Whether a client that has not logged in may ask a data node about its keys. */
    public boolean servesStrangers(NodeAddress node) {
        AdminConnection stranger = connections.another(node);
        try {
            return stranger.refusal("RESET") == null && stranger.refusal("DBSIZE") == null;
        } finally {
            CompletableFuture<Void> unused = stranger.close();
        }
    }

    /** Returns the ACL user that sentinels log in with, if this sentinel refuses its vote requests. Null if it accepts them or does not say. */
    public @Nullable String userWithoutVote(NodeAddress sentinel) {
        return SentinelVoteCheck.userWithoutVote(connections.sentinel(sentinel), connections.deployment());
    }

    /** As {@link #userWithoutVote}, but throws the error reply of a sentinel that does not say. */
    public @Nullable String tryVote(NodeAddress sentinel) {
        return SentinelVoteCheck.tryVote(connections.sentinel(sentinel), connections.deployment());
    }

    @Override
    public void close() {
        connections.close();
    }
}
