package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.RedisCli;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisConnectionException;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether every node could replicate from the next primary. Passwords and users are not replicated, so a wrong login would otherwise
 * show only after the promotion.
 *
 * <p>This class reads each node's login ({@code masteruser} and {@code masterauth}), and tries it at each possible successor on a new
 * connection. {@code ReplicationLoginDecision} chooses the logins to try, and turns the failures into messages ("objections") and commands
 * that fix them.
 */
public final class ReplicationLoginCheck implements ReplicationLoginDecision.LoginTester {

    private static final int MAX_ATTEMPTS = 20;
    private static final long RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private final AdminConnections connections;
    private final Map<NodeAddress, Map<ReplicationLogin, Optional<String>>> cachedLoginErrors = new HashMap<>();
    private final Map<NodeAddress, Optional<ReplicationLogin>> logins = new HashMap<>();
    /** The error with which a node rejected CONFIG GET of its login; null if none did. */
    private @Nullable String unreadableLoginReason;
    /** The nodes that refused to show their login with NOPERM. */
    private final Set<NodeAddress> nodesDenyingConfigGet = new TreeSet<>();

    public ReplicationLoginCheck(AdminConnections connections) {
        this.connections = connections;
    }

    /**
     * Checks all logins that the current user may read.
     *
     * @param successors the nodes that may be the next primary
     * @param members the primary and its replicas
     * @return why some login could not be checked; null if all were, or if no server requires one
     * @throws SwitchoverException if some node could not log in, with the commands that fix it
     */
    @Nullable
    String check(NodeAddress primary, Collection<NodeAddress> successors, Collection<NodeAddress> members) {
        ReplicationLoginDecision decision = decide(primary, successors, members, /* demoted= */ false);
        if (!decision.objections().isEmpty()) {
            String alternativeHint = decision.viableSuccessors().isEmpty()
                    ? ""
                    : ". All nodes can replicate from "
                            + decision.viableSuccessors().getFirst() + ", so you can promote that replica instead";
            throw SwitchoverErrors.refused(
                    String.join("; ", decision.objections()) + alternativeHint
                            + ". To fix the replication credentials or permissions, run",
                    decision.fixCommands());
        }
        if (unreadableLoginReason == null) {
            return null;
        }
        boolean noLoginRequired = Stream.concat(Stream.of(primary), successors.stream())
                .allMatch(server -> loginError(server, ReplicationLogin.NONE) == null);
        return noLoginRequired ? null : unreadableLoginReason;
    }

    /**
     * Tests each readable login at each successor, and returns the failures with their fixes.
     *
     * @param demoted whether a switchover has already made {@code primary} a replica; affects only the messages
     */
    public ReplicationLoginDecision decide(
            NodeAddress primary, Collection<NodeAddress> successors, Collection<NodeAddress> members, boolean demoted) {
        Map<NodeAddress, ReplicationLogin> knownLogins = new TreeMap<>();
        for (NodeAddress node : members) {
            logins.computeIfAbsent(node, this::readLogin).ifPresent(login -> knownLogins.put(node, login));
        }
        return ReplicationLoginDecision.of(
                primary, successors, knownLogins, demoted, this, RedisCli.of(connections.deployment()));
    }

    private Optional<ReplicationLogin> readLogin(NodeAddress node) {
        try {
            return Optional.of(ReplicationLogin.of(readSetting(node, "masteruser"), readSetting(node, "masterauth")));
        } catch (RedisCommandExecutionException e) {
            unreadableLoginReason = String.valueOf(e.getMessage());
            if (ErrorCode.of(ErrorReplies.of(e.getCause())) == ErrorCode.NOPERM) {
                nodesDenyingConfigGet.add(node);
            }
            return Optional.empty();
        }
    }

    Set<NodeAddress> nodesDenyingConfigGet() {
        return nodesDenyingConfigGet;
    }

    private String readSetting(NodeAddress node, String name) {
        return connections.dataNode(node).executeForMap("CONFIG", "GET", name).getOrDefault(name, "");
    }

    @Override
    public String requirepass(NodeAddress server) {
        try {
            return readSetting(server, "requirepass");
        } catch (RedisCommandExecutionException _) {
            return "";
        }
    }

    @Override
    public @Nullable String loginError(NodeAddress server, ReplicationLogin login) {
        return cachedLoginErrors
                .computeIfAbsent(server, _ -> new HashMap<>())
                .computeIfAbsent(login, l -> Optional.ofNullable(tryLoginWithRetries(server, l)))
                .orElse(null);
    }

    /** Returns the server's error reply; null if the login works, or if connection failures leave that unknown. */
    private @Nullable String tryLoginWithRetries(NodeAddress server, ReplicationLogin login) {
        for (int i = 0; i < MAX_ATTEMPTS; i++) {
            try {
                return tryLogin(server, login);
            } catch (RedisConnectionException lost) {
                // Sentinels cut the connections of a server that they have just reconfigured.
                LockSupport.parkNanos(RETRY_DELAY_NANOS);
            } catch (RedisCommandTimeoutException timeout) {
                break;
            }
        }
        return null;
    }

    /** Sends a replica's handshake, and returns the error reply or null. PSYNC is only checked, since it would start a full sync. */
    private @Nullable String tryLogin(NodeAddress server, ReplicationLogin login) {
        AdminConnection connection = connections.newConnection(server);
        try {
            // The connection has this process's login. RESET drops it, as on a replica's new connection.
            String error = connection.executeForError("RESET");
            // If RESET failed, a login without a password cannot be tested. If PING fails too, the server's errors say
            // nothing about the login. Both cases count as unknown.
            if (error != null && (login.password() == null || connection.executeForError("PING") != null)) {
                return null;
            }
            if (login.password() != null) {
                error = login.user() == null
                        ? connection.executeForError("AUTH", login.password())
                        : connection.executeForError("AUTH", login.user(), login.password());
                if (error != null) {
                    return error;
                }
            }
            error = connection.executeForError("REPLCONF", "capa", "psync2");
            ErrorCode code = ErrorCode.of(error);
            return code == ErrorCode.NOAUTH || code == ErrorCode.NOPERM ? error : checkPsyncPermission(server, login);
        } finally {
            var _ = connection.close();
        }
    }

    /** Returns why the login may not run PSYNC; null if it may, or if the current user may not run the ACL commands. */
    private @Nullable String checkPsyncPermission(NodeAddress server, ReplicationLogin login) {
        AdminConnection connection = connections.dataNode(server);
        try {
            String reply = connection.execute("ACL", "DRYRUN", login.aclUser(), "PSYNC", "?", "-1");
            return reply.equals("OK") ? null : reply;
        } catch (RedisCommandExecutionException beforeRedis7) {
            try {
                return AclRules.isPsyncAllowed(connection.executeForList("ACL", "LIST"), login.aclUser())
                        ? null
                        : "user " + login.aclUser() + " is not allowed to run PSYNC";
            } catch (RedisCommandExecutionException _) {
                return null;
            }
        }
    }
}
