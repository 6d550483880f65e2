package dev.lockstep.doctor;

import static dev.lockstep.doctor.Query.FUNCTIONS;
import static dev.lockstep.doctor.Query.INFO;
import static dev.lockstep.doctor.Query.SETTINGS;
import static dev.lockstep.doctor.Query.USERS;

import dev.lockstep.doctor.Rule.Reporter;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.Equipment;
import dev.lockstep.topology.internal.Keyspace;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.ShellText;
import dev.lockstep.topology.internal.switchover.Trials;
import dev.lockstep.topology.internal.switchover.Trials.Fix;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Health check rules on whether the servers match in their keys, and in what is not replicated (users, modules, settings), so that a
 * failover changes nothing for applications.
 */
final class ConsistencyRules {

    /** A setting that a server takes only when it starts. */
    private static final String STARTUP_ONLY_SETTING = "databases";

    /** A smaller difference may be normal churn between two replies. */
    private static final long MIN_MISSING_KEYS = 100;

    static final List<Rule> ALL = List.of(
            Rule.ofConfig("replica-lacks-keys", Set.of(INFO), ConsistencyRules::replicaLacksKeys),
            Rule.ofConfig("passwords-differ", Set.of(SETTINGS), ConsistencyRules::passwords),
            Rule.ofConfig("users-differ", Set.of(INFO, USERS), ConsistencyRules::users),
            Rule.ofConfig("modules-differ", Set.of(INFO), ConsistencyRules::modules),
            Rule.ofConfig("functions-differ", Set.of(INFO, FUNCTIONS), ConsistencyRules::functions),
            Rule.ofConfig("memory-differs", Set.of(SETTINGS), ConsistencyRules::memory),
            Rule.ofConfig("settings-differ", Set.of(SETTINGS), ConsistencyRules::settings));

    private ConsistencyRules() {}

    /**
     * Reports nodes that rejected a test login with another node's masteruser and masterauth. Any node may become the primary,
     * and must then accept the logins of all others.
     */
    private static void passwords(ObservedFacts facts, Reporter reporter) {
        for (ShardServers shard : facts.shards()) {
            Trials.Logins logins = facts.trials().logins().getOrDefault(shard.name(), Trials.Logins.FINE);
            FixText fix = loginFix(shard, logins.fixes());
            shard.all()
                    .filter(successor -> logins.refusals().containsKey(successor.address()))
                    .forEach(successor -> reporter.error(
                            successor.where(),
                            describeRefusals(shard, successor, logins),
                            Message.of("doctor.passwords-differ.risk"),
                            fix));
        }
    }

    private static Message describeRefusals(ShardServers shard, Server successor, Trials.Logins logins) {
        Message refusals =
                Message.join(Separator.SEMICOLON, logins.refusals().getOrDefault(successor.address(), List.of()));
        return successor.equals(shard.primary())
                ? Message.of("doctor.passwords-differ", successor.where(), refusals)
                : Message.of("doctor.passwords-differ.if-promoted", successor.where(), refusals);
    }

    private static FixText loginFix(ShardServers shard, List<Fix> fixes) {
        // all() starts with the primary. A user with a quote in its name or rules needs special advice: once it is
        // written to a configuration file, the server cannot parse that file.
        List<String> withQuotes = shard.all()
                .limit(1)
                .flatMap(primary -> primary.usersAndModules().usersWithQuotes().stream())
                .toList();
        FixText usersWarning = fixes.stream().anyMatch(fix -> fix.kind() == Fix.Kind.USERS)
                ? FixText.of(Message.of("doctor.passwords-differ.users"))
                : new FixText();
        FixText fixText = new FixText();
        for (Fix fix : fixes) {
            shard.all()
                    .filter(server -> server.address().equals(fix.node()))
                    .forEach(server -> fixText.add(
                            switch (fix.kind()) {
                                case USERS ->
                                    server.withUserPersistStep(fix.line().toString(), withQuotes);
                                case SETTING ->
                                    server.withPersistStep(fix.line().toString(), PersistSteps.CREDENTIALS);
                                case BY_HAND -> FixText.of(fix.line());
                            }));
        }
        // A failing login may be all that keeps a server from syncing: a replica whose primary restarted empty, or a
        // former primary that is about to be demoted. If it may have more data, the summary says so, and the commands
        // are commented out.
        long primaryKeys = shard.all().findFirst().map(Server::keys).orElse(0L);
        return shard.replicas().stream()
                .filter(replica -> (replica.info().is("master_link_status", "down") || replica.isPrimary())
                        && (replica.keys() > 2 * primaryKeys || mayHaveDataMissingOnPrimary(replica, shard.primary())))
                .findFirst()
                .map(holder -> FixText.of(Message.of("doctor.passwords-differ.back-up-first", holder.where()))
                        .add(Message.of(
                                "doctor.passwords-differ.key-counts",
                                holder.where(),
                                Server.formatKeys(holder.keys()),
                                Server.formatKeys(primaryKeys)))
                        .add(usersWarning)
                        .addOptIn(Message.of("doctor.passwords-differ.fix"), fixText))
                .orElseGet(() -> FixText.of(Message.of("doctor.passwords-differ.fix"))
                        .add(usersWarning)
                        .add(fixText));
    }

    private static boolean mayHaveDataMissingOnPrimary(Server replica, @Nullable Server primary) {
        ReplicationInfo replicaInfo = replica.node().info();
        ReplicationInfo primaryInfo = primary == null ? null : primary.node().info();
        if (replicaInfo == null || primaryInfo == null) {
            return replica.keys() != 0;
        }
        // The offset up to which the primary has the stream of the replica's replication ID; -1 if it has none of it.
        long sharedOffset = primaryInfo.offsetIn(replicaInfo.position().replicationId());
        return replica.keys() != 0 && replicaInfo.position().offset() > sharedOffset;
    }

    private static void eachReplica(ObservedFacts facts, BiConsumer<Server, Server> action) {
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            if (primary != null) {
                shard.replicas().forEach(replica -> action.accept(primary, replica));
            }
        }
    }

    /**
     * Reports a replica that is in sync by its offset, but has evicted keys, or has fewer than half of its primary's keys.
     *
     * <p>Servers reply at different moments, and a bulk load or a flush may lie between the replies. So two INFO samples, about a second
     * apart, are compared. The replica must have reached the primary's earlier offset, and lack the keys in both samples.
     */
    private static void replicaLacksKeys(ObservedFacts facts, Reporter reporter) {
        eachReplica(facts, (primary, replica) -> {
            long expected = Math.min(primary.keys(), Server.keysIn(primary.earlierInfo()));
            long replicaKeys = Math.max(replica.keys(), Server.keysIn(replica.earlierInfo()));
            boolean inSync = primary.isPrimary()
                    && follows(replica.earlierInfo(), primary.earlierInfo())
                    && follows(replica.info(), primary.earlierInfo())
                    && replica.info().number("master_repl_offset", -1)
                            >= primary.earlierInfo().number("master_repl_offset", Long.MAX_VALUE);
            // evicted_keys alone proves nothing: it survives a full sync, and may date from the node's time as a
            // primary.
            long evictions = replica.info().number("evicted_keys", 0);
            boolean evicted = evictions > 0
                    && hasFewerKeys(replica.earlierInfo(), primary.earlierInfo())
                    && hasFewerKeys(replica.info(), primary.info());
            if (inSync && (evicted || (2 * replicaKeys < expected && expected - replicaKeys >= MIN_MISSING_KEYS))) {
                reporter.warn(
                        replica.where(),
                        evicted
                                ? Message.of(
                                        "doctor.replica-lacks-keys.evicted",
                                        replica.where(),
                                        Server.formatKeys(evictions),
                                        replica.keys(),
                                        primary.keys(),
                                        primary.where())
                                : Message.of(
                                        "doctor.replica-lacks-keys",
                                        replica.where(),
                                        replica.keys(),
                                        primary.keys(),
                                        primary.where()),
                        Message.of("doctor.replica-lacks-keys.risk"),
                        Message.of("doctor.replica-lacks-keys.fix"));
            }
        });
    }

    /** Whether the replica lacks more keys than the difference in offsets can explain. */
    private static boolean hasFewerKeys(Fields replica, Fields primary) {
        long offsetGapBytes =
                Math.abs(primary.number("master_repl_offset", 0) - replica.number("master_repl_offset", 0));
        return Server.keysIn(primary) - Server.keysIn(replica) > Keyspace.maxKeysChangedBy(offsetGapBytes);
    }

    private static boolean follows(Fields replica, Fields primary) {
        return replica.is("master_link_status", "up")
                && replica.is("loading", "0")
                && replica.is("master_replid", primary.text("master_replid"));
    }

    private static void users(ObservedFacts facts, Reporter reporter) {
        eachReplica(facts, (primary, replica) -> {
            List<String> lockedOut = primary.usersAndModules().usersLockedOutAt(replica.usersAndModules());
            if (!lockedOut.isEmpty()) {
                reporter.error(
                        replica.where(),
                        Message.of(
                                "doctor.users-differ.missing",
                                replica.where(),
                                primary.where(),
                                String.join(", ", lockedOut)),
                        Message.of("doctor.users-differ.missing.risk"),
                        copyUsers(lockedOut, primary, replica));
            }
            List<String> differing = primary.usersAndModules().usersWithOtherRightsAt(replica.usersAndModules());
            if (!differing.isEmpty()) {
                reporter.warn(
                        replica.where(),
                        Message.of(
                                "doctor.users-differ.permissions",
                                replica.where(),
                                primary.where(),
                                String.join(", ", differing)),
                        Message.of("doctor.users-differ.permissions.risk"),
                        copyUsers(differing, primary, replica));
            }
        });
    }

    private static FixText copyUsers(List<String> users, Server primary, Server replica) {
        FixText fix = FixText.of(Message.of("doctor.users-differ.fix"));
        users.forEach(user -> fix.add(replica.withUserPersistStep(
                primary.usersAndModules().copyUser(primary.cli(), user, primary.address(), replica.address()),
                primary.usersAndModules().usersWithQuotes().stream()
                        .filter(user::equals)
                        .toList())));
        return fix;
    }

    private static void modules(ObservedFacts facts, Reporter reporter) {
        eachReplica(facts, (primary, replica) -> {
            List<String> missing = primary.usersAndModules().modulesMissingAt(replica.usersAndModules());
            if (!missing.isEmpty()) {
                reporter.warn(
                        replica.where(),
                        Message.of(
                                "doctor.modules-differ", replica.where(), primary.where(), String.join(", ", missing)),
                        Message.of("doctor.modules-differ.risk"),
                        Message.of("doctor.modules-differ.fix"));
            }
        });
    }

    /** Function libraries are replicated within a shard, but not between the shards of a cluster. */
    private static void functions(ObservedFacts facts, Reporter reporter) {
        List<Server> primaries = facts.shards().stream()
                .flatMap(shard -> shard.all().limit(1))
                .filter(Server::isPrimary)
                .toList();
        Map<String, Server> holders = new TreeMap<>();
        primaries.forEach(primary -> primary.libraries().keySet().forEach(name -> holders.putIfAbsent(name, primary)));
        Message impact = Message.of("doctor.functions-differ.risk");
        holders.forEach((name, holder) -> {
            for (Server primary : primaries) {
                String code = primary.libraries().get(name);
                String copyCommand =
                        holder.cliCommand("FUNCTION LIST LIBRARYNAME " + RedisCli.quoted(name) + " WITHCODE")
                                + " | sed '1,/^library_code$/d' | " + primary.cliCommand("-x FUNCTION LOAD");
                if (code == null) {
                    reporter.warn(
                            primary.where(),
                            Message.of("doctor.functions-differ.missing", primary.where(), name, holder.where()),
                            impact,
                            FixText.of(Message.of("doctor.functions-differ.load"))
                                    .addCommands(copyCommand));
                } else if (!code.equals(holder.libraries().get(name))) {
                    reporter.warn(
                            primary.where(),
                            Message.of("doctor.functions-differ.code", primary.where(), name, holder.where()),
                            impact,
                            FixText.of(Message.of("doctor.functions-differ.choose"))
                                    .addOptIn(
                                            Message.of("doctor.functions-differ.replace", primary.where()),
                                            copyCommand + " REPLACE"));
                }
            }
        });
    }

    private static void memory(ObservedFacts facts, Reporter reporter) {
        for (ShardServers shard : facts.shards()) {
            shard.all()
                    .max(Comparator.comparingLong(Server::maxMemoryBytes))
                    .ifPresent(largest -> shard.all().forEach(server -> lessMemory(shard, server, largest, reporter)));
        }
    }

    private static void lessMemory(ShardServers shard, Server server, Server largest, Reporter reporter) {
        long bytes = server.maxMemoryBytes();
        if (bytes < largest.maxMemoryBytes()) {
            reporter.warn(
                    server.where(),
                    Message.of("doctor.memory-differs", server.where(), largest.where(), Server.formatBytes(bytes)),
                    Message.of("doctor.memory-differs.risk"),
                    FixText.of(Message.of("doctor.memory-differs.fix"))
                            .add(new RecommendedSettings(shard).maxMemoryFix()));
        }
    }

    private static void settings(ObservedFacts facts, Reporter reporter) {
        for (ShardServers shard : facts.shards()) {
            RecommendedSettings targets = new RecommendedSettings(shard);
            List<Message> differing = new ArrayList<>();
            FixText fix = FixText.of(Message.of("doctor.settings-differ.fix"));
            // The settings that affect applications but are not replicated, such as maxmemory-policy.
            for (String name : Equipment.SETTINGS) {
                Map<String, NodeAddress> values = new TreeMap<>();
                shard.all()
                        .forEach(server -> values.putIfAbsent(server.settings().text(name), server.address()));
                FixText lines =
                        name.equals(STARTUP_ONLY_SETTING) ? startupSettingFix(shard, targets) : targets.fixFor(name);
                if (values.size() > 1 && !lines.isEmpty()) {
                    differing.add(describeValues(name, values));
                    fix.add(lines);
                }
            }
            if (!differing.isEmpty()) {
                reporter.warn(
                        shard.where(),
                        Message.of(
                                "doctor.settings-differ",
                                shard.where().label(),
                                Message.join(Separator.SEMICOLON, differing)),
                        Message.of("doctor.settings-differ.risk"),
                        fix);
            }
        }
    }

    /** @param servers one server for each value of the setting */
    static Message describeValues(String name, Map<String, NodeAddress> servers) {
        return Message.of(
                "doctor.setting.values",
                name,
                servers.entrySet().stream()
                        .map(each -> Message.of(
                                "doctor.setting.on", each.getKey().isEmpty() ? "\"\"" : each.getKey(), each.getValue()))
                        .collect(Message.joining(Separator.AND)));
    }

    private static FixText startupSettingFix(ShardServers shard, RecommendedSettings targets) {
        return shard.all()
                .filter(server ->
                        !server.settings().is(STARTUP_ONLY_SETTING, targets.valueFor(STARTUP_ONLY_SETTING, server)))
                .map(server -> FixText.of(Message.of(
                        "doctor.settings-differ.at-startup",
                        server.where(),
                        STARTUP_ONLY_SETTING,
                        ShellText.oneLine(targets.valueFor(STARTUP_ONLY_SETTING, server)))))
                .collect(FixText.joining());
    }
}
