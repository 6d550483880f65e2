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

/** Compares the primary with each replica that may take over, for differences that applications would notice. */
final class SuccessorCheck {
    /* It refuses only what stops applications. Other differences may be the very purpose of the switchover, so it names them. */

    private static final String NEEDED_REPLICAS = "min-replicas-to-write";

    /** A field of CLIENT LIST. No value there has a blank. */
    private static final Pattern USER = Pattern.compile(" user=(\\S+)");

    private final SwitchoverRun run;
    private final RedisCli cli;
    private final List<String> objections = new ArrayList<>();
    private final List<String> lines = new ArrayList<>();

    private record NodeSetup(NodeAddress address, InfoText info, Equipment equipment, Map<String, String> settings) {}

    SuccessorCheck(SwitchoverRun run) {
        this.run = run;
        this.cli = RedisCli.of(run.watcher().deployment());
    }

    /**
     * Compares as much as this user may see.
     *
     * @param replicas how many replicas the next primary will have
     * @throws SwitchoverException if applications could not log in or write at a successor, unless the caller accepts that. Its message
     *     has commands that fix this
     */
    void check(NodeAddress primary, Collection<NodeAddress> successors, int replicas) {
        NodeSetup present = ask(primary);
        for (NodeAddress successor : successors) {
            NodeSetup next = ask(successor);
            checkUsers(present, next);
            checkWrites(present, next, replicas);
            tellOfOtherDifferences(present, next);
        }
        if (run.acceptsDifferences()) {
            objections.forEach(run::warn);
        } else if (!objections.isEmpty()) {
            throw SwitchoverErrors.refused(
                    String.join("; ", objections)
                            + ". To go on all the same, add --accept-differences (in Java: acceptDifferences)"
                            + ". These lines fix it until that server restarts, and lockstep doctor has those that last",
                    lines);
        }
    }

    private NodeSetup ask(NodeAddress node) {
        AdminConnection connection = run.dataNode(node);
        List<String> users = List.of();
        Map<String, String> settings = new HashMap<>();
        try {
            users = connection.askForList("ACL", "LIST");
        } catch (RedisCommandExecutionException e) {
            run.warn("The users of " + node + " are not compared, since " + e.getMessage());
        }
        try {
            Equipment.SETTINGS.forEach(name -> settings.putAll(connection.askForMap("CONFIG", "GET", name)));
        } catch (RedisCommandExecutionException e) {
            run.warn("The settings of " + node + " are not compared, since " + e.getMessage());
        }
        String info = connection.ask("INFO");
        return new NodeSetup(node, new InfoText(info), new Equipment(users, info), settings);
    }

    private void checkUsers(NodeSetup present, NodeSetup next) {
        List<String> lockedOut = present.equipment.usersLockedOutAt(next.equipment);
        if (lockedOut.isEmpty()) {
            return;
        }
        Set<String> idle = new HashSet<>(lockedOut);
        String use = "it is connected now";
        try {
            idle.removeAll(connectedUsers(present.address));
        } catch (RedisException e) {
            idle.clear(); // any of them may be connected
            use = "it is not known whether it is connected now, since " + e.getMessage();
        }
        for (String user : lockedOut) {
            String seen = "the user " + user + " could not log in at " + next.address + " as it does at "
                    + present.address + " (servers do not replicate users)";
            if (idle.contains(user)) {
                run.warn(seen + ", but it is not connected now. lockstep doctor has the line that copies it");
            } else {
                String copy = present.equipment.copyUser(cli, user, present.address, next.address);
                boolean quote = present.equipment.usersWithQuotes().contains(user);
                objections.add(seen + ", and " + use
                        + (quote
                                ? ". It has a quote: without an aclfile, a server with it does not start after CONFIG REWRITE"
                                : ""));
                lines.add(quote ? ShellText.decision(copy) : copy);
            }
        }
    }

    /** Asks every shard, since a client of a cluster may connect to a primary only when it needs one of its keys. */
    private Set<String> connectedUsers(NodeAddress old) {
        Stream<NodeAddress> primaries = run.watcher().current().shards().stream()
                .flatMap(shard -> Stream.ofNullable(shard.primary()))
                .map(Node::address);
        return Stream.concat(Stream.of(old), primaries)
                .distinct()
                .flatMap(node ->
                        USER.matcher(run.dataNode(node).ask("CLIENT", "LIST")).results())
                .map(found -> found.group(1))
                .collect(Collectors.toSet());
    }

    private void checkWrites(NodeSetup present, NodeSetup next, int replicas) {
        if (Long.parseLong(next.settings.getOrDefault(NEEDED_REPLICAS, "0")) > replicas) {
            objections.add(next.address + " would refuse all writes: its " + NEEDED_REPLICAS + " is "
                    + next.settings.get(NEEDED_REPLICAS) + ", and it would have " + replicas);
            lines.add(ShellText.decision(cli.at(next.address, "CONFIG SET " + NEEDED_REPLICAS + " " + replicas)));
        }
        long limit = next.info.number("maxmemory", 0);
        long used = next.info.number("used_memory", 0) - next.info.number("mem_not_counted_for_evict", 0);
        long usual = present.info.number("maxmemory", 0);
        // A replica ignores its limit. With the primary's limit, a full cache just goes on as before.
        if (limit > 0 && used > limit && (usual == 0 || usual > limit)) {
            objections.add(next.address + " would evict keys or refuse writes at once: it uses " + used
                    + " bytes, and its maxmemory is " + limit);
            lines.add(ShellText.decision(cli.at(next.address, "CONFIG SET maxmemory " + usual)));
        }
    }

    private void tellOfOtherDifferences(NodeSetup present, NodeSetup next) {
        List<String> differences = new ArrayList<>();
        present.equipment
                .modulesMissingAt(next.equipment)
                .forEach(name -> differences.add("it lacks the module " + name));
        present.equipment
                .usersWithOtherRightsAt(next.equipment)
                .forEach(user -> differences.add("the user " + user + " has other permissions"));
        for (String name : Equipment.SETTINGS) {
            String here = present.settings.get(name);
            String there = next.settings.get(name);
            if (here != null && there != null && !here.equals(there)) {
                differences.add(name + " is '" + there + "', not '" + here + "'");
            }
        }
        if (!differences.isEmpty()) {
            run.warn(next.address + " differs from the primary: " + String.join("; ", differences)
                    + ". lockstep doctor has the lines that make them alike");
        }
    }
}
