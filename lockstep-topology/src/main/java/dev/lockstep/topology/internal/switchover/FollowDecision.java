package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.Trials.Fix;
import dev.lockstep.topology.Trials.Fix.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Whether the nodes of a shard could log in at its next primary: a pure function of their logins, and of which server accepts which.
 *
 * @param objections the nodes that could not log in, each with the reason; empty if all could
 * @param good the possible successors at which all could
 * @param fixes remove the objections
 */
public record FollowDecision(List<String> objections, List<NodeAddress> good, List<Fix> fixes) {
    /* Passwords and users are set at each server, and are not replicated. So a replica with other users than its primary works well
     * until it is promoted. Then no node can follow it, and only a log says so. There are two fixes. If the present primary accepts a
     * login that its successor refuses, the successor gets the primary's users: all clients will need them there too. If the present
     * primary refuses it as well, the login is wrong, and the node gets a replica's login. This happens to a primary, which never
     * needed one. */

    /** Finds out whether a server accepts a login. */
    interface Trial {
        /** The server's error reply to the login or to a replica's first commands; null if there is none, or it is unknown. */
        @Nullable
        String refusal(NodeAddress server, FollowerLogin login);

        /** Empty if the server has none, as with an aclfile, or refuses CONFIG GET. */
        default String requirepass(NodeAddress server) {
            return "";
        }
    }

    /**
     * Tries each login at each successor.
     *
     * @param successors the nodes that may be the next primary
     * @param known the logins of the primary and of its replicas, as far as they are known
     * @param demoted whether a switchover has made that primary a replica already
     */
    static FollowDecision of(
            NodeAddress primary,
            Collection<NodeAddress> successors,
            Map<NodeAddress, FollowerLogin> known,
            boolean demoted,
            Trial trial,
            RedisCli cli) {
        Map<NodeAddress, FollowerLogin> logins = new TreeMap<>(known);
        List<String> objections = new ArrayList<>();
        List<NodeAddress> good = new ArrayList<>();
        Set<NodeAddress> different = new TreeSet<>();
        for (NodeAddress next : successors) {
            int before = objections.size();
            logins.forEach((follower, login) -> {
                String refusal = follower.equals(next) ? null : trial.refusal(next, login);
                if (refusal != null) {
                    String who = (follower.equals(primary) && !demoted ? "the primary " : "replica ") + follower;
                    objections.add(who
                            + (login.password() == null ? " has no masterauth, and" : "")
                            + " could not follow " + next + ", which answers "
                            + (login.password() == null ? "" : "its masterauth ")
                            + "with: " + refusal.replaceFirst("\\.( Are you sure .*)?$", ""));
                    if (trial.refusal(primary, login) == null) {
                        different.add(next);
                    }
                }
            });
            if (objections.size() == before) {
                good.add(next);
            }
        }
        List<Fix> fixes = objections.isEmpty() ? List.of() : fixes(primary, successors, logins, different, trial, cli);
        return new FollowDecision(objections, good, fixes);
    }

    List<String> lines() {
        return fixes.stream().map(Fix::line).toList();
    }

    /** The steps after which all servers accept the same logins, and each node has one of them. */
    private static List<Fix> fixes(
            NodeAddress primary,
            Collection<NodeAddress> successors,
            Map<NodeAddress, FollowerLogin> logins,
            Set<NodeAddress> different,
            Trial trial,
            RedisCli cli) {
        Set<NodeAddress> wrong = new TreeSet<>();
        logins.forEach((node, login) -> {
            if (trial.refusal(primary, login) != null) {
                wrong.add(node);
            }
        });
        NodeAddress model = successors.stream()
                .filter(node -> logins.containsKey(node) && !wrong.contains(node))
                .findFirst()
                .orElse(null);
        FollowerLogin right = model == null ? ofPrimary(primary, trial) : logins.get(model);
        if (right != null && !wrong.isEmpty()) {
            successors.stream()
                    .filter(next -> trial.refusal(next, right) != null)
                    .forEach(different::add);
        }
        List<Fix> fixes = new ArrayList<>();
        different.forEach(next -> fixes.add(new Fix(next, Kind.USERS, AclCommands.copyUsers(cli, primary, next))));
        for (NodeAddress node : wrong) {
            if (right == null) {
                String task = "No server has a password that " + primary + " accepts. Set masteruser and masterauth of "
                        + node + " to a user that may run ping, replconf and psync there";
                fixes.add(new Fix(node, Kind.BY_HAND, task));
                continue;
            }
            FollowerLogin present = Objects.requireNonNull(logins.get(node));
            if (!Objects.equals(present.user(), right.user())) {
                String user = RedisCli.quoted(right.user() == null ? "" : right.user());
                fixes.add(new Fix(node, Kind.SETTING, cli.at(node, "CONFIG SET masteruser " + user)));
            }
            String password = right.password() == null
                    ? cli.at(node, "CONFIG SET masterauth ''")
                    : model == null
                            ? cli.copySetting(primary, "requirepass", node, "masterauth")
                            : cli.copySetting(model, "masterauth", node, "masterauth");
            fixes.add(new Fix(node, Kind.SETTING, password));
        }
        return fixes;
    }

    /** The login that the primary's own settings suggest; null if the primary refuses it. */
    private static @Nullable FollowerLogin ofPrimary(NodeAddress primary, Trial trial) {
        FollowerLogin login = FollowerLogin.of("", trial.requirepass(primary));
        return trial.refusal(primary, login) == null ? login : null;
    }
}
