package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Finds out whether every node could follow the next primary, by logging in there with each node's login on a new connection. */
public final class FollowTrial implements FollowDecision.Trial {

    private static final int MOST_TRIES = 20;
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private final AdminConnections connections;
    private final Map<NodeAddress, Map<FollowerLogin, Optional<String>>> refusals = new HashMap<>();
    private final Map<NodeAddress, Optional<FollowerLogin>> logins = new HashMap<>();
    /** Why some login is not known. */
    private @Nullable String hidden;
    /** The nodes that refused to show their login with NOPERM. */
    private final Set<NodeAddress> forbidden = new TreeSet<>();

    public FollowTrial(AdminConnections connections) {
        this.connections = connections;
    }

    /**
     * Checks that every node could follow, as far as this user may see the logins.
     *
     * @param successors the nodes that may be the next primary
     * @param others the primary and its replicas
     * @return why some login is not known, for people; null if all are, or if no server asks for one
     * @throws SwitchoverException if some node could not follow, with the commands that fix it
     */
    @Nullable
    String check(NodeAddress primary, Collection<NodeAddress> successors, Collection<NodeAddress> others) {
        FollowDecision decision = decide(primary, successors, others, false);
        if (!decision.objections().isEmpty()) {
            String choice = decision.good().isEmpty()
                    ? ""
                    : "; all could follow " + decision.good().get(0) + ", if that is the one that you name";
            throw SwitchoverErrors.refused(
                    String.join("; ", decision.objections()) + choice + ". These lines mend it", decision.lines());
        }
        if (hidden == null) {
            return null;
        }
        boolean open = Stream.concat(Stream.of(primary), successors.stream())
                .allMatch(server -> refusal(server, FollowerLogin.NONE) == null);
        return open ? null : hidden;
    }

    /** Tries the logins that this user may see; see {@link FollowDecision#of}. */
    public FollowDecision decide(
            NodeAddress primary, Collection<NodeAddress> successors, Collection<NodeAddress> others, boolean demoted) {
        Map<NodeAddress, FollowerLogin> known = new TreeMap<>();
        for (NodeAddress node : others) {
            logins.computeIfAbsent(node, this::login).ifPresent(login -> known.put(node, login));
        }
        return FollowDecision.of(primary, successors, known, demoted, this, RedisCli.of(connections.deployment()));
    }

    private Optional<FollowerLogin> login(NodeAddress node) {
        try {
            return Optional.of(FollowerLogin.of(setting(node, "masteruser"), setting(node, "masterauth")));
        } catch (RedisCommandExecutionException e) {
            hidden = String.valueOf(e.getMessage());
            if (ErrorCode.of(ErrorReplies.of(e.getCause())) == ErrorCode.NOPERM) {
                forbidden.add(node);
            }
            return Optional.empty();
        }
    }

    Set<NodeAddress> forbidden() {
        return forbidden;
    }

    private String setting(NodeAddress node, String name) {
        return connections.dataNode(node).askForMap("CONFIG", "GET", name).getOrDefault(name, "");
    }

    @Override
    public String requirepass(NodeAddress server) {
        try {
            return setting(server, "requirepass");
        } catch (RedisCommandExecutionException e) {
            return "";
        }
    }

    @Override
    public @Nullable String refusal(NodeAddress server, FollowerLogin login) {
        return refusals.computeIfAbsent(server, s -> new HashMap<>())
                .computeIfAbsent(login, l -> Optional.ofNullable(tried(server, l)))
                .orElse(null);
    }

    /** Null too if the connection is lost again and again. */
    private @Nullable String tried(NodeAddress server, FollowerLogin login) {
        for (int i = 0; i < MOST_TRIES; i++) {
            try {
                return asked(server, login);
            } catch (RedisConnectionException lost) {
                // Sentinels cut the connections of a server that they have just reconfigured.
                LockSupport.parkNanos(PAUSE_NANOS);
            } catch (RedisCommandTimeoutException silent) {
                break;
            }
        }
        return null;
    }

    /** Sends a replica's handshake, and checks the permission for PSYNC. PSYNC itself would begin a full copy. */
    private @Nullable String asked(NodeAddress server, FollowerLogin login) {
        AdminConnection stranger = connections.another(server);
        try {
            // The connection has this process's login. RESET drops it, as on a replica's new connection.
            String refusal = stranger.refusal("RESET");
            if (refusal != null && (login.password() == null || stranger.refusal("PING") != null)) {
                return null; // an error that this process gets itself says nothing about the login
            }
            if (login.password() != null) {
                refusal = login.user() == null
                        ? stranger.refusal("AUTH", login.password())
                        : stranger.refusal("AUTH", login.user(), login.password());
                if (refusal != null) {
                    return refusal;
                }
            }
            refusal = stranger.refusal("REPLCONF", "capa", "psync2");
            ErrorCode code = ErrorCode.of(refusal);
            return code == ErrorCode.NOAUTH || code == ErrorCode.NOPERM ? refusal : dryRun(server, login);
        } finally {
            CompletableFuture<Void> unused = stranger.close();
        }
    }

    /** Null also if this user may not run the ACL commands. */
    private @Nullable String dryRun(NodeAddress server, FollowerLogin login) {
        AdminConnection connection = connections.dataNode(server);
        try {
            String answer = connection.ask("ACL", "DRYRUN", login.identity(), "PSYNC", "?", "-1");
            return answer.equals("OK") ? null : answer;
        } catch (RedisCommandExecutionException beforeRedis7) {
            try {
                return AclRules.allowPsync(connection.askForList("ACL", "LIST"), login.identity())
                        ? null
                        : "the user " + login.identity() + " may not run psync";
            } catch (RedisCommandExecutionException e) {
                return null;
            }
        }
    }
}
