package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Equipment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.ShellText;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Compares the primary's users, modules and settings with those of each replica that may succeed it in a planned switchover. */
final class SuccessorCheck {
    /* Only differences that would break applications refuse the switchover. Others may be its very purpose, so they are warnings. Suggested
     * commands that need the operator's judgement are commented out with ShellText.decision. */

    private static final String MIN_REPLICAS_SETTING = "min-replicas-to-write";

    /** A field of CLIENT LIST. No value there has a blank. */
    private static final Pattern USER = Pattern.compile(" user=(\\S+)");

    private final SwitchoverContext context;
    private final RedisCli cli;
    private final List<String> objections = new ArrayList<>();
    private final List<String> fixCommands = new ArrayList<>();

    private record NodeSetup(
            NodeAddress address, InfoText info, Equipment usersAndModules, Map<String, String> settings) {}

    SuccessorCheck(SwitchoverContext context) {
        this.context = context;
        this.cli = RedisCli.of(context.watcher().deployment());
    }

    /**
     * Compares as much as this user may see.
     *
     * @param replicaCount how many replicas the next primary will have
     * @throws SwitchoverException if applications could not log in or write at a successor, unless the caller accepts that. Its message
     *     has commands that fix this
     */
    void check(NodeAddress primary, Collection<NodeAddress> successors, int replicaCount) {
        NodeSetup current = fetchSetup(primary);
        for (NodeAddress successor : successors) {
            NodeSetup candidate = fetchSetup(successor);
            checkUsers(current, candidate);
            checkWrites(current, candidate, replicaCount);
            warnOfOtherDifferences(current, candidate);
        }
        if (context.acceptsDifferences()) {
            objections.forEach(context::warn);
        } else if (!objections.isEmpty()) {
            throw SwitchoverErrors.refused(
                    joinObjections()
                            + ". To proceed anyway, add --accept-differences (in Java: acceptDifferences). For a"
                            + " permanent fix, run lockstep doctor. For a fix that lasts until the next restart, run",
                    fixCommands);
        }
    }

    private NodeSetup fetchSetup(NodeAddress node) {
        AdminConnection connection = context.dataNode(node);
        List<String> users = List.of();
        Map<String, String> settings = new HashMap<>();
        try {
            users = connection.executeForList("ACL", "LIST");
        } catch (RedisCommandExecutionException e) {
            context.warn("Cannot compare the ACL users of " + node + ": " + e.getMessage());
        }
        try {
            Equipment.SETTINGS.forEach(name -> settings.putAll(connection.executeForMap("CONFIG", "GET", name)));
        } catch (RedisCommandExecutionException e) {
            context.warn("Cannot compare the settings of " + node + ": " + e.getMessage());
        }
        String info = connection.execute("INFO");
        return new NodeSetup(node, new InfoText(info), new Equipment(users, info), settings);
    }

    private void checkUsers(NodeSetup current, NodeSetup candidate) {
        List<String> lockedOut = current.usersAndModules.usersLockedOutAt(candidate.usersAndModules);
        if (lockedOut.isEmpty()) {
            return;
        }
        Set<String> idle = new HashSet<>(lockedOut);
        String usageNote = "the user is currently connected";
        try {
            idle.removeAll(connectedUsers(current.address));
        } catch (RedisException e) {
            idle.clear(); // any of them may be connected
            usageNote = "the user may be connected (cannot list the connected users: " + e.getMessage() + ")";
        }
        for (String user : lockedOut) {
            String message = "user " + user + " would be unable to authenticate to " + candidate.address
                    + " with the credentials that work on " + current.address + " (ACL users are not replicated)";
            if (idle.contains(user)) {
                context.warn(message + ". No client is connected as this user, so this does not block the switchover."
                        + " Run lockstep doctor for the command that copies the user");
            } else {
                String copyCommand = current.usersAndModules.copyUser(cli, user, current.address, candidate.address);
                boolean hasQuote = current.usersAndModules.usersWithQuotes().contains(user);
                objections.add(message + ", and " + usageNote
                        + (hasQuote
                                ? ". The user's ACL rules contain a quote character, so copy the user only to a"
                                        + " server that uses an aclfile; any other server would fail to restart"
                                        + " after CONFIG REWRITE"
                                : ""));
                fixCommands.add(hasQuote ? ShellText.decision(copyCommand) : copyCommand);
            }
        }
    }

    /** Asks every shard, since a client of a cluster may connect to a primary only when it needs one of its keys. */
    private Set<String> connectedUsers(NodeAddress oldPrimary) {
        Stream<NodeAddress> primaries = context.watcher().current().shards().stream()
                .flatMap(shard -> Stream.ofNullable(shard.primary()))
                .map(Node::address);
        return Stream.concat(Stream.of(oldPrimary), primaries)
                .distinct()
                .flatMap(node -> USER.matcher(context.dataNode(node).execute("CLIENT", "LIST"))
                        .results())
                .map(match -> match.group(1))
                .collect(Collectors.toSet());
    }

    private void checkWrites(NodeSetup current, NodeSetup candidate, int replicaCount) {
        if (Long.parseLong(candidate.settings.getOrDefault(MIN_REPLICAS_SETTING, "0")) > replicaCount) {
            objections.add("replica " + candidate.address + " would reject all writes once promoted, because its "
                    + MIN_REPLICAS_SETTING + " is "
                    + candidate.settings.get(MIN_REPLICAS_SETTING) + " and it would have only " + replicaCount
                    + (replicaCount == 1 ? " replica" : " replicas"));
            fixCommands.add(ShellText.decision(
                    cli.at(candidate.address, "CONFIG SET " + MIN_REPLICAS_SETTING + " " + replicaCount)));
        }
        long maxMemoryBytes = candidate.info.number("maxmemory", 0);
        long usedBytes =
                candidate.info.number("used_memory", 0) - candidate.info.number("mem_not_counted_for_evict", 0);
        long primaryMaxMemoryBytes = current.info.number("maxmemory", 0);
        // A replica ignores its limit. With the primary's limit, a full cache just goes on as before.
        if (maxMemoryBytes > 0
                && usedBytes > maxMemoryBytes
                && (primaryMaxMemoryBytes == 0 || primaryMaxMemoryBytes > maxMemoryBytes)) {
            objections.add("replica " + candidate.address + " would evict keys or reject writes once promoted,"
                    + " because it uses " + usedBytes + " bytes and its maxmemory is only " + maxMemoryBytes
                    + " bytes");
            fixCommands.add(
                    ShellText.decision(cli.at(candidate.address, "CONFIG SET maxmemory " + primaryMaxMemoryBytes)));
        }
    }

    private void warnOfOtherDifferences(NodeSetup current, NodeSetup candidate) {
        List<String> differences = new ArrayList<>();
        current.usersAndModules
                .modulesMissingAt(candidate.usersAndModules)
                .forEach(name -> differences.add("module " + name + " is not loaded"));
        current.usersAndModules
                .usersWithOtherRightsAt(candidate.usersAndModules)
                .forEach(user -> differences.add("user " + user + " has different permissions"));
        for (String name : Equipment.SETTINGS) {
            String primaryValue = current.settings.get(name);
            String candidateValue = candidate.settings.get(name);
            if (primaryValue != null && candidateValue != null && !primaryValue.equals(candidateValue)) {
                differences.add(name + " is '" + candidateValue + "', not '" + primaryValue + "' as on the primary");
            }
        }
        if (!differences.isEmpty()) {
            context.warn(candidate.address + " differs from the primary: " + String.join("; ", differences)
                    + ". Run lockstep doctor for the commands that align the two servers");
        }
    }

    /** The objections as sentences. The first stays in lower case, since it follows a colon. */
    private String joinObjections() {
        StringBuilder text = new StringBuilder(objections.get(0));
        for (String objection : objections.subList(1, objections.size())) {
            text.append(". ").append(Character.toUpperCase(objection.charAt(0))).append(objection.substring(1));
        }
        return text.toString();
    }
}
