package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.Equipment;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.ShellText;
import io.lettuce.core.RedisCommandExecutionException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Compares the primary's users, modules and settings with those of each replica that may succeed it in a planned switchover. */
final class SuccessorCheck {
    /* Only differences that would break applications or lose data refuse the switchover. Others may be its very purpose, so they are warnings. Suggested
     * commands that need the operator's judgement are commented out with ShellText.decision. */

    private static final String MIN_REPLICAS_SETTING = "min-replicas-to-write";

    private final SwitchoverContext context;
    private final RedisCli cli;
    private final List<String> objections = new ArrayList<>();
    private final List<String> fixCommands = new ArrayList<>();

    private record NodeSetup(
            NodeAddress address, InfoText info, Equipment usersAndModules, Map<String, String> settings) {

        boolean mayEvict() {
            return info.number("maxmemory", 0) > 0 && !"noeviction".equals(info.field("maxmemory_policy"));
        }
    }

    SuccessorCheck(SwitchoverContext context) {
        this.context = context;
        this.cli = RedisCli.of(context.watcher().deployment());
    }

    /**
     * Compares as much as this user may see.
     *
     * @param replicaCount how many replicas the next primary will have
     * @throws SwitchoverException if a successor would lock applications out or keep less data, unless the caller accepts that. Its message
     *     has commands that fix this
     */
    void check(NodeAddress primary, Collection<NodeAddress> successors, int replicaCount) {
        NodeSetup current = fetchSetup(primary);
        for (NodeAddress successor : successors) {
            NodeSetup candidate = fetchSetup(successor);
            checkUsers(current, candidate);
            checkModules(current, candidate);
            checkWrites(current, candidate, replicaCount);
            checkPersistence(current, candidate);
            checkEviction(current, candidate);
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
            Stream.concat(Equipment.SETTINGS.stream(), Stream.of("save"))
                    .forEach(name -> settings.putAll(connection.executeForMap("CONFIG", "GET", name)));
        } catch (RedisCommandExecutionException e) {
            context.warn("Cannot compare the settings of " + node + ": " + e.getMessage());
        }
        String info = connection.execute("INFO");
        return new NodeSetup(node, new InfoText(info), new Equipment(users, info), settings);
    }

    private void checkUsers(NodeSetup current, NodeSetup candidate) {
        for (String user : current.usersAndModules.usersLockedOutAt(candidate.usersAndModules)) {
            String copyCommand = current.usersAndModules.copyUser(cli, user, current.address, candidate.address);
            boolean hasQuote = current.usersAndModules.usersWithQuotes().contains(user);
            objections.add("user " + user + " would be unable to authenticate to " + candidate.address
                    + " with the credentials that work on " + current.address + " (ACL users are not replicated)"
                    + (hasQuote
                            ? ". The user's ACL rules contain a quote character, so copy the user only to a"
                                    + " server that uses an aclfile; any other server would fail to restart"
                                    + " after CONFIG REWRITE"
                            : ""));
            fixCommands.add(hasQuote ? ShellText.decision(copyCommand) : copyCommand);
        }
    }

    private void checkModules(NodeSetup current, NodeSetup candidate) {
        for (String module : current.usersAndModules.modulesMissingAt(candidate.usersAndModules)) {
            objections.add("replica " + candidate.address + " lacks the module " + module
                    + ", and so the keys and commands of that module");
            fixCommands.add(ShellText.decision(cli.at(candidate.address, "MODULE LOAD PATH_OF_THE_MODULE")));
        }
    }

    private void checkPersistence(NodeSetup current, NodeSetup candidate) {
        if (!"no".equals(candidate.settings.get("appendonly"))) {
            return;
        }
        String savePoints = current.settings.getOrDefault("save", "");
        if ("yes".equals(current.settings.get("appendonly"))) {
            objectToSetting(candidate, "would keep no append-only file", "appendonly yes");
        } else if (!savePoints.isEmpty() && "".equals(candidate.settings.get("save"))) {
            objectToSetting(candidate, "would save nothing to disk", "save '" + savePoints + "'");
        }
    }

    private void checkEviction(NodeSetup current, NodeSetup candidate) {
        if (!current.mayEvict() && candidate.mayEvict()) {
            objectToSetting(candidate, "would evict keys when it is full", "maxmemory-policy noeviction");
        }
    }

    private void objectToSetting(NodeSetup candidate, String consequence, String fix) {
        objections.add("replica " + candidate.address + " " + consequence + ", unlike the current primary");
        fixCommands.add(ShellText.decision(cli.at(candidate.address, "CONFIG SET " + fix)));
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
        StringBuilder text = new StringBuilder(objections.getFirst());
        for (String objection : objections.subList(1, objections.size())) {
            text.append(". ").append(Character.toUpperCase(objection.charAt(0))).append(objection.substring(1));
        }
        return text.toString();
    }
}
