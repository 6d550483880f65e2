package dev.lockstep.doctor;

import static dev.lockstep.doctor.Question.FUNCTIONS;
import static dev.lockstep.doctor.Question.INFO;
import static dev.lockstep.doctor.Question.SETTINGS;
import static dev.lockstep.doctor.Question.USERS;

import dev.lockstep.doctor.Rule.Notes;
import dev.lockstep.topology.Equipment;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Trials;
import dev.lockstep.topology.Trials.Fix;
import dev.lockstep.topology.internal.Keyspace;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Whether the servers are alike in what replication does not carry, so that all goes on as before after a failover. */
final class SamenessRules {

    /** A setting that a server takes only when it starts. */
    private static final String AT_START = "databases";

    /** Fewer keys come and go between two answers. */
    private static final long MANY_KEYS = 100;

    static final List<Rule> ALL = List.of(
            Rule.of("replica-lacks-keys", Set.of(INFO), SamenessRules::keys),
            Rule.of("passwords-differ", Set.of(SETTINGS), SamenessRules::passwords),
            Rule.of("users-differ", Set.of(INFO, USERS), SamenessRules::users),
            Rule.of("modules-differ", Set.of(INFO), SamenessRules::modules),
            Rule.of("functions-differ", Set.of(INFO, FUNCTIONS), SamenessRules::functions),
            Rule.of("memory-differs", Set.of(SETTINGS), SamenessRules::memory),
            Rule.of("settings-differ", Set.of(SETTINGS), SamenessRules::settings));

    private SamenessRules() {}

    /** Each node may be the next primary, and must then accept the logins of all others. */
    private static void passwords(ObservedFacts facts, Notes notes) {
        for (ShardServers shard : facts.shards()) {
            Trials.Logins logins = facts.tried().logins().getOrDefault(shard.name(), Trials.Logins.FINE);
            Cure cure = letIn(shard, logins.fixes());
            shard.all()
                    .filter(next -> logins.refusals().containsKey(next.address()))
                    .forEach(next -> notes.error(
                            next.where(),
                            "not all servers can log in at " + next.where() + ": "
                                    + String.join("; ", logins.refusals().getOrDefault(next.address(), List.of())),
                            "While it is the primary, these cannot connect to it, and hold old data for good",
                            cure));
        }
    }

    private static Cure letIn(ShardServers shard, List<Fix> fixes) {
        List<String> withQuotes = shard.all()
                .limit(1)
                .flatMap(primary -> primary.equipment().usersWithQuotes().stream())
                .toList();
        Cure cure = new Cure();
        if (fixes.stream().anyMatch(fix -> fix.kind() == Fix.Kind.USERS)) {
            cure.then("After this, every user that can log in at the primary can log in at its replicas:");
        }
        for (Fix fix : fixes) {
            shard.all()
                    .filter(server -> server.address().equals(fix.node()))
                    .forEach(server -> cure.then(
                            switch (fix.kind()) {
                                case USERS -> server.keepingUsers(fix.line(), withQuotes);
                                case SETTING -> server.keeping(fix.line());
                                case BY_HAND -> Cure.of(fix.line());
                            }));
        }
        // Being shut out may be all that has saved a replica from a primary that came back without its data.
        long ofPrimary = shard.all().findFirst().map(Server::keys).orElse(0L);
        return shard.replicas().stream()
                .filter(replica -> replica.info().is("master_link_status", "down")
                        && (replica.keys() > 2 * ofPrimary || mayHaveMore(replica, shard.primary())))
                .findFirst()
                .map(holder -> new Cure()
                        .choice(
                                "You must decide: " + holder.where() + " may have data that its primary lacks ("
                                        + holder.keys() + " keys against " + ofPrimary
                                        + "). To let it in, which replaces them by the primary's",
                                cure))
                .orElse(cure);
    }

    private static boolean mayHaveMore(Server replica, @Nullable Server primary) {
        ReplicationInfo own = replica.node().info();
        ReplicationInfo leads = primary == null ? null : primary.node().info();
        if (own == null || leads == null) {
            return replica.keys() != 0;
        }
        long shared = leads.offsetIn(own.position().history());
        return replica.keys() != 0 && own.position().offset() > shared;
    }

    private static void eachReplica(ObservedFacts facts, BiConsumer<Server, Server> withItsPrimary) {
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            if (primary != null) {
                shard.replicas().forEach(replica -> withItsPrimary.accept(primary, replica));
            }
        }
    }

    /**
     * Servers answer at different moments, and a bulk load or a flush may lie between them. So the replica must have applied what the
     * primary had at the earlier look, and lack the keys at both looks.
     */
    private static void keys(ObservedFacts facts, Notes notes) {
        eachReplica(facts, (primary, replica) -> {
            long expected = Math.min(primary.keys(), Server.keysIn(primary.earlier()));
            long most = Math.max(replica.keys(), Server.keysIn(replica.earlier()));
            boolean inStep = primary.isPrimary()
                    && follows(replica.earlier(), primary.earlier())
                    && follows(replica.info(), primary.earlier())
                    && replica.info().number("master_repl_offset", -1)
                            >= primary.earlier().number("master_repl_offset", Long.MAX_VALUE);
            // The counter alone proves nothing: it outlasts a full copy, and a former primary has one too.
            long evictions = replica.info().number("evicted_keys", 0);
            boolean evicted = evictions > 0
                    && hasFewerKeys(replica.earlier(), primary.earlier())
                    && hasFewerKeys(replica.info(), primary.info());
            if (inStep && (evicted || (2 * most < expected && expected - most >= MANY_KEYS))) {
                notes.warn(
                        replica.where(),
                        evicted
                                ? "replica " + replica.where() + " has evicted " + evictions + " keys, and has only "
                                        + replica.keys() + " of the " + primary.keys() + " keys of " + primary.where()
                                : "replica " + replica.where() + " is in step by its offset, but has only "
                                        + replica.keys() + " of the " + primary.keys() + " keys of " + primary.where(),
                        "Replication does not bring them back. If it takes over, they are lost on all servers",
                        "Have it take a full copy: while its primary runs, stop it, move its snapshot and its append-only files away,"
                                + " and start it again");
            }
        });
    }

    /** Whether the replica lacks more keys than the writes between the two offsets can name. */
    private static boolean hasFewerKeys(Fields replica, Fields primary) {
        long apart = Math.abs(primary.number("master_repl_offset", 0) - replica.number("master_repl_offset", 0));
        return Server.keysIn(primary) - Server.keysIn(replica) > Keyspace.mostKeysNamedIn(apart);
    }

    private static boolean follows(Fields replica, Fields primary) {
        return replica.is("master_link_status", "up")
                && replica.is("loading", "0")
                && replica.is("master_replid", primary.text("master_replid"));
    }

    private static void users(ObservedFacts facts, Notes notes) {
        eachReplica(facts, (primary, replica) -> {
            List<String> out = primary.equipment().usersLockedOutAt(replica.equipment());
            if (!out.isEmpty()) {
                notes.error(
                        replica.where(),
                        "replica " + replica.where() + " lacks a user or a password of " + primary.where() + ": "
                                + String.join(", ", out),
                        "Servers do not replicate users. When it becomes the primary, applications with that login are locked out",
                        copyUsers(out, primary, replica));
            }
            List<String> other = primary.equipment().usersWithOtherRightsAt(replica.equipment());
            if (!other.isEmpty()) {
                notes.warn(
                        replica.where(),
                        "replica " + replica.where() + " gives a user other permissions than " + primary.where()
                                + " does: " + String.join(", ", other),
                        "When it becomes the primary, it may refuse calls that work now (NOPERM)",
                        copyUsers(other, primary, replica));
            }
        });
    }

    private static Cure copyUsers(List<String> users, Server primary, Server replica) {
        Cure cure = new Cure()
                .then("This adds the primary's passwords, and replaces the user's permissions with those at"
                        + " the primary:");
        users.forEach(user -> cure.then(replica.keepingUsers(
                primary.equipment().copyUser(primary.cli(), user, primary.address(), replica.address()),
                primary.equipment().usersWithQuotes().stream()
                        .filter(user::equals)
                        .toList())));
        return cure;
    }

    private static void modules(ObservedFacts facts, Notes notes) {
        eachReplica(facts, (primary, replica) -> {
            List<String> missing = primary.equipment().modulesMissingAt(replica.equipment());
            if (!missing.isEmpty()) {
                notes.warn(
                        replica.where(),
                        "replica " + replica.where() + " lacks modules of " + primary.where() + ": "
                                + String.join(", ", missing),
                        "It cannot copy their keys, and does not know their commands when it becomes the primary",
                        "Install them on its machine, give it the loadmodule lines of the primary, and restart it");
            }
        });
    }

    /** Replicas get the functions of their primary, but the shards of a cluster tell each other nothing. */
    private static void functions(ObservedFacts facts, Notes notes) {
        List<Server> primaries = facts.shards().stream()
                .flatMap(shard -> shard.all().limit(1))
                .filter(Server::isPrimary)
                .toList();
        Map<String, Server> holders = new TreeMap<>();
        primaries.forEach(primary -> primary.libraries().keySet().forEach(name -> holders.putIfAbsent(name, primary)));
        String matters = "FCALL fails or gives other results for its keys, and for more keys after a resharding";
        holders.forEach((name, holder) -> {
            for (Server primary : primaries) {
                String code = primary.libraries().get(name);
                String copy = holder.line("FUNCTION LIST LIBRARYNAME " + RedisCli.quoted(name) + " WITHCODE")
                        + " | sed '1,/^library_code$/d' | " + primary.line("-x FUNCTION LOAD");
                if (code == null) {
                    notes.warn(
                            primary.where(),
                            "primary " + primary.where() + " lacks the function library " + name + " of "
                                    + holder.where(),
                            matters,
                            copy);
                } else if (!code.equals(holder.libraries().get(name))) {
                    notes.warn(
                            primary.where(),
                            "primary " + primary.where() + " has other code in the function library " + name + " than "
                                    + holder.where(),
                            matters,
                            Cure.ofChoice(
                                    "You must decide which is newer. To lose this server's code", copy + " REPLACE"));
                }
            }
        });
    }

    private static void memory(ObservedFacts facts, Notes notes) {
        for (ShardServers shard : facts.shards()) {
            shard.all()
                    .max(Comparator.comparingLong(TargetSettings::limit))
                    .ifPresent(largest -> shard.all()
                            .filter(server -> TargetSettings.limit(server) < TargetSettings.limit(largest))
                            .forEach(server -> notes.warn(
                                    server.where(),
                                    server.where() + " may use less memory than " + largest.where()
                                            + ": its maxmemory is "
                                            + server.settings().text("maxmemory") + " bytes",
                                    "As the primary it evicts keys or refuses writes that fit on the other one, so a failover changes what fits",
                                    new TargetSettings(shard).sameMemory())));
        }
    }

    private static void settings(ObservedFacts facts, Notes notes) {
        for (ShardServers shard : facts.shards()) {
            TargetSettings targets = new TargetSettings(shard);
            List<String> differing = new ArrayList<>();
            Cure cure = new Cure();
            for (String name : Equipment.SETTINGS) {
                List<String> values = shard.all()
                        .map(server -> server.settings().text(name))
                        .distinct()
                        .sorted()
                        .toList();
                Cure lines = name.equals(AT_START) ? Cure.of(atStart(shard, targets)) : targets.set(name);
                if (values.size() > 1 && !lines.isEmpty()) {
                    differing.add(name + " (" + String.join(" and ", values) + ")");
                    cure.then(lines);
                }
            }
            if (!differing.isEmpty()) {
                notes.warn(
                        shard.where(),
                        "the servers of " + shard.where() + " differ in " + String.join(", ", differing),
                        "After a failover the application meets other rules than before",
                        cure);
            }
        }
    }

    private static String atStart(ShardServers shard, TargetSettings targets) {
        return shard.all()
                .filter(server -> !server.settings().is(AT_START, targets.of(AT_START, server)))
                .map(server -> "In the file of " + server.where() + ", before a restart: " + AT_START + " "
                        + Cure.words(targets.of(AT_START, server)))
                .collect(Collectors.joining("\n"));
    }
}
