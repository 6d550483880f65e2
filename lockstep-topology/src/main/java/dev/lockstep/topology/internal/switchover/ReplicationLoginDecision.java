package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.switchover.Trials.Fix;
import dev.lockstep.topology.internal.switchover.Trials.Fix.Kind;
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
 * Decides whether every node of a shard could authenticate as a replica ({@code masteruser}, {@code masterauth}) at each possible next
 * primary ("successor"). Does no I/O itself.
 *
 * @param objectionMessages a message for each node that could not log in; empty if all could
 * @param viableSuccessors the successors at which all nodes could log in
 * @param fixes the steps that resolve the objections
 */
public record ReplicationLoginDecision(
        List<Message> objectionMessages, List<NodeAddress> viableSuccessors, List<Fix> fixes) {
    /* Users and passwords are not replicated. A replica with other users than its primary works until it is promoted. Then no node can
     * replicate from it, and only the server logs show that. There are two fixes:
     * - The current primary accepts a login that the successor rejects: copy the primary's users to the successor. Clients will need them
     * too.
     * - The current primary rejects it as well: the login is wrong, so give the node a replica's login. This is typical of a primary, which
     * never needed one. */

    /** Finds out whether a server accepts a login. */
    interface LoginTester {
        /** The server's error reply to the login or to a replica's first commands; null if there is none, or it is unknown. */
        @Nullable
        String loginError(NodeAddress server, ReplicationLogin login);

        /** The server's {@code requirepass}; empty if it has none, as with an aclfile, or rejects CONFIG GET. */
        default String requirepass(NodeAddress server) {
            return "";
        }
    }

    /**
     * Tries each login at each successor.
     *
     * @param successors the nodes that may be the next primary
     * @param knownLogins the logins of the primary and of its replicas, as far as they are known
     * @param demoted whether a switchover has made that primary a replica already
     */
    static ReplicationLoginDecision of(
            NodeAddress primary,
            Collection<NodeAddress> successors,
            Map<NodeAddress, ReplicationLogin> knownLogins,
            boolean demoted,
            LoginTester tester,
            RedisCli cli) {
        Map<NodeAddress, ReplicationLogin> logins = new TreeMap<>(knownLogins);
        List<Message> objections = new ArrayList<>();
        List<NodeAddress> viableSuccessors = new ArrayList<>();
        Set<NodeAddress> successorsLackingUsers = new TreeSet<>();
        for (NodeAddress successor : successors) {
            int objectionsBefore = objections.size();
            logins.forEach((follower, login) -> {
                String error = follower.equals(successor) ? null : tester.loginError(successor, login);
                if (error != null) {
                    Message subject = follower.equals(primary) && !demoted
                            ? Message.of("topology.server.primary", follower)
                            : Message.of("topology.server.replica", follower);
                    String reply = error.replaceFirst("\\.( Are you sure .*)?$", "");
                    objections.add(
                            login.password() == null
                                    ? Message.of("topology.login.no-masterauth", subject, successor, reply)
                                    : Message.of("topology.login.rejected", subject, successor, reply));
                    if (tester.loginError(primary, login) == null) {
                        successorsLackingUsers.add(successor);
                    }
                }
            });
            if (objections.size() == objectionsBefore) {
                viableSuccessors.add(successor);
            }
        }
        List<Fix> fixes = objections.isEmpty()
                ? List.of()
                : planFixes(primary, successors, logins, successorsLackingUsers, tester, cli);
        return new ReplicationLoginDecision(objections, viableSuccessors, fixes);
    }

    List<String> objections() {
        return objectionMessages.stream().map(Message::toString).toList();
    }

    List<String> fixCommands() {
        return fixes.stream().map(fix -> fix.line().toString()).toList();
    }

    /** The steps after which all servers accept the same logins, and each node has one of them. */
    private static List<Fix> planFixes(
            NodeAddress primary,
            Collection<NodeAddress> successors,
            Map<NodeAddress, ReplicationLogin> logins,
            Set<NodeAddress> successorsLackingUsers,
            LoginTester tester,
            RedisCli cli) {
        Set<NodeAddress> nodesWithBadLogin = new TreeSet<>();
        logins.forEach((node, login) -> {
            if (tester.loginError(primary, login) != null) {
                nodesWithBadLogin.add(node);
            }
        });
        // Find a login that the primary accepts: a successor's, or else the primary's requirepass.
        NodeAddress nodeWithValidLogin = successors.stream()
                .filter(node -> logins.containsKey(node) && !nodesWithBadLogin.contains(node))
                .findFirst()
                .orElse(null);
        ReplicationLogin validLogin =
                nodeWithValidLogin == null ? loginFromRequirepass(primary, tester) : logins.get(nodeWithValidLogin);
        if (validLogin != null && !nodesWithBadLogin.isEmpty()) {
            successors.stream()
                    .filter(successor -> tester.loginError(successor, validLogin) != null)
                    .forEach(successorsLackingUsers::add);
        }
        List<Fix> fixes = new ArrayList<>();
        successorsLackingUsers.forEach(successor -> fixes.add(
                new Fix(successor, Kind.USERS, Message.verbatim(AclCommands.copyUsers(cli, primary, successor)))));
        for (NodeAddress node : nodesWithBadLogin) {
            if (validLogin == null) {
                Message instruction = Message.of("topology.login.no-valid-password", primary, node);
                fixes.add(new Fix(node, Kind.BY_HAND, instruction));
                continue;
            }
            ReplicationLogin currentLogin = Objects.requireNonNull(logins.get(node));
            if (!Objects.equals(currentLogin.user(), validLogin.user())) {
                String user = RedisCli.quoted(validLogin.user() == null ? "" : validLogin.user());
                fixes.add(new Fix(node, Kind.SETTING, Message.verbatim(cli.at(node, "CONFIG SET masteruser " + user))));
            }
            // Clear the password if the valid login has none; otherwise copy it from where that login was found.
            String passwordCommand = validLogin.password() == null
                    ? cli.at(node, "CONFIG SET masterauth ''")
                    : nodeWithValidLogin == null
                            ? cli.copySetting(primary, "requirepass", node, "masterauth")
                            : cli.copySetting(nodeWithValidLogin, "masterauth", node, "masterauth");
            fixes.add(new Fix(node, Kind.SETTING, Message.verbatim(passwordCommand)));
        }
        return fixes;
    }

    /** The login that the primary's own settings suggest; null if the primary refuses it. */
    private static @Nullable ReplicationLogin loginFromRequirepass(NodeAddress primary, LoginTester tester) {
        ReplicationLogin login = ReplicationLogin.of("", tester.requirepass(primary));
        return tester.loginError(primary, login) == null ? login : null;
    }
}
