package dev.lockstep.doctor;

import static dev.lockstep.doctor.Question.CLOCK;
import static dev.lockstep.doctor.Question.INFO;
import static dev.lockstep.doctor.Question.SETTINGS;

import dev.lockstep.doctor.Rule.Notes;
import dev.lockstep.doctor.internal.NoPrimary;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.Keyspace;
import dev.lockstep.topology.internal.ProblemText;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Whether servers take writes now, and what will soon keep them from it. */
final class ServingRules {

    private static final long APART_MILLIS = 2_000;

    static final List<Rule> ALL = List.of(
            Rule.now("no-primary", Set.of(), ServingRules::noPrimary),
            Rule.now("writes-refused", Set.of(INFO), ServingRules::writesRefused),
            Rule.now("two-primaries", Set.of(), ServingRules::twoPrimaries),
            Rule.now("replica-down", Set.of(), ServingRules::replicaDown),
            Rule.now("save-failed", Set.of(INFO), ServingRules::saveFailed),
            Rule.of("memory-full", Set.of(INFO), ServingRules::memoryFull),
            Rule.of("nothing-to-evict", Set.of(INFO, SETTINGS), ServingRules::nothingToEvict),
            Rule.of("clients-full", Set.of(INFO, SETTINGS), ServingRules::clientsFull),
            Rule.of("no-free-connection", Set.of(), ServingRules::lastConnectionTaken),
            Rule.of("address-spreads", Set.of(), ServingRules::addressSpreads),
            Rule.of("open-to-all", Set.of(SETTINGS), ServingRules::openToAll),
            Rule.of("clocks-apart", Set.of(CLOCK), ServingRules::clocksApart));

    private ServingRules() {}

    private static void noPrimary(ObservedFacts facts, Notes notes) {

        if (!facts.problem().isEmpty()) {
            Cure cures = facts.shards().stream()
                    .flatMap(shard -> OutageCures.ofPrimary(facts, shard).stream())
                    .collect(Cure.joining());
            notes.error(
                    Place.DEPLOYMENT,
                    facts.problem(),
                    NoPrimary.MATTERS,
                    cures.isEmpty() ? Cure.of("Fix what is named here; other findings may say why") : cures);
            return;
        }
        Landings.Unserved unserved = facts.tried().unserved();
        if (unserved != null) {
            notes.error(
                    unserved.keys() == Landings.KEYS_AT_PROXY
                            ? Place.DEPLOYMENT
                            : facts.shards().get(0).where(),
                    "no primary answers behind the proxy for " + unserved.keys() + " of " + Landings.KEYS_AT_PROXY
                            + " keys that were tried: " + unserved.error(),
                    "No application can read or write the keys of that server",
                    "See why the proxy cannot use its servers");
        }
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            if (primary != null && primary.node().reachable()) {
                continue;
            }
            boolean cluster = facts.isCluster();
            boolean empty = shard.shard().slots().isEmpty();
            String whose = !cluster
                    ? ""
                    : empty
                            ? " of shard " + shard.name()
                            : " for slots " + SlotRange.text(shard.shard().slots());

            // Until it has its data it shows a history of its own, and so does not count as the primary.
            Optional<Server> loading = shard.all()
                    .filter(server -> server.isPrimary() && server.info().is("loading", "1"))
                    .findFirst();
            notes.add(
                    empty ? Severity.WARN : Severity.ERROR, // without slots it has no keys either
                    primary == null ? shard.where() : primary.where(),
                    loading.map(server -> server.where() + " is loading its data, so no primary serves" + whose)
                            .orElse(NoPrimary.seen(whose, primary == null ? null : primary.node())),
                    empty ? "No key is concerned" : NoPrimary.MATTERS,
                    loading.map(server -> Cure.of(WriteCheck.AWAIT_LOADING))
                            .or(() -> OutageCures.ofPrimary(facts, shard))
                            .orElse(Cure.of(NoPrimary.CURE)));
        }
    }

    private static void writesRefused(ObservedFacts facts, Notes notes) {
        facts.shards().stream()
                .flatMap(shard -> Stream.ofNullable(shard.primary()))
                .forEach(primary -> {
                    for (WriteCheck.Refusal refusal : facts.writeCheck(primary).refusals()) {
                        notes.error(
                                primary.where(),
                                "primary " + primary.where() + " refuses writes. " + refusal.error(),
                                "Whoever writes gets this error",
                                refusal.cure());
                    }
                });
    }

    private static void replicaDown(ObservedFacts facts, Notes notes) {
        for (ShardServers shard : facts.shards()) {
            shard.replicas().stream()
                    .filter(replica -> !replica.node().reachable())
                    .filter(replica -> facts.hidden(shard, replica).isEmpty())
                    .forEach(replica -> {
                        boolean well = shard.shard().hasInStep(replica.node());
                        notes.warn(
                                replica.where(),
                                "replica " + replica.where()
                                        + silence(replica.node().problem())
                                        + LossRules.failingCopies(shard, replica),
                                well
                                        ? "Clients on this machine cannot read from it, or reach it once"
                                                + " it is the primary"
                                        : "It can neither serve nor take over",
                                well
                                        ? "Have it announce an address that all clients reach"
                                        : OutageCures.whileItRuns(replica).orElseGet(() -> startOrForget(facts)));
                    });
        }
    }

    private static String startOrForget(ObservedFacts facts) {
        return new Cure()
                .then("Start it, or see why it is not reached from here. If it runs, its log says why")
                .then(SentinelRules.forgetReplica(facts))
                .toString();
    }

    /** What is the matter with a server that does not answer, in words that follow its name. */
    static String silence(@Nullable String problem) {
        return ProblemText.isNotAsked(problem) ? " has not answered yet" : " does not answer: " + problem;
    }

    private static void saveFailed(ObservedFacts facts, Notes notes) {
        facts.servers().forEach(server -> {
            List<String> unsaved = facts.writeCheck(server).unsaved();
            if (!unsaved.isEmpty()) {
                notes.warn(
                        server.where(),
                        server.where() + " could not save its data to disk (" + String.join(":err, ", unsaved)
                                + ":err)",
                        "A restart brings old data back, and as a primary it may refuse writes for it (MISCONF)",
                        facts.writeCheck(server).saveAgain());
            }
        });
    }

    private static void memoryFull(ObservedFacts facts, Notes notes) {
        facts.primaries().forEach(primary -> {
            WriteCheck check = facts.writeCheck(primary);
            if (check.isNearlyFull() && check.used() <= check.most()) {
                notes.warn(
                        primary.where(),
                        "primary " + primary.where() + " is nearly out of memory: it uses " + Server.bytes(check.used())
                                + " of " + Server.bytes(check.most()) + ", and evicts nothing",
                        "Soon it refuses every write that needs memory (OOM)",
                        check.moreMemory());
            }
        });
    }

    private static void nothingToEvict(ObservedFacts facts, Notes notes) {
        facts.primaries()
                .filter(primary -> primary.settings().number("maxmemory", 0) > 0
                        && primary.settings().text("maxmemory-policy").startsWith("volatile-"))
                .filter(primary ->
                        Keyspace.of(primary.info().values()).stream().anyMatch(database -> database.expires() == 0))
                .forEach(primary -> notes.warn(
                        primary.where(),
                        "primary " + primary.where() + " can evict nothing: maxmemory-policy is "
                                + primary.settings().text("maxmemory-policy")
                                + ", and no key of a database has a time to live",
                        "It can evict none of them: once its memory is full, it refuses writes (OOM)",
                        new Cure()
                                .then("Give keys a time to live")
                                .choice(WriteCheck.EVICT, primary.set("maxmemory-policy", "allkeys-lru"))));
    }

    private static void clientsFull(ObservedFacts facts, Notes notes) {
        facts.servers().forEach(server -> {
            long most = server.settings().number("maxclients", Long.MAX_VALUE);
            long now = server.info().number("connected_clients", 0);
            if (now >= most / 10 * 9) {
                notes.warn(
                        server.where(),
                        server.where() + " is nearly out of connections: " + now + " of " + most + " are in use",
                        "Soon it takes no more: neither applications, nor replicas, nor sentinels",
                        Cure.ofChoice(
                                "Find the clients that open so many (CLIENT LIST). Or, to double the limit",
                                server.set("maxclients", String.valueOf(2 * most))));
            }
        });
    }

    /** The doctor needs two connections. With only one free, the server is reachable, and answers none of the doctor's questions. */
    private static void lastConnectionTaken(ObservedFacts facts, Notes notes) {
        facts.servers()
                .filter(server -> server.node().reachable()
                        && server.answers().refused().values().stream().anyMatch(ErrorReplies::isMaxClients))
                .forEach(server -> notes.error(
                        server.where(),
                        server.where() + " refuses further connections: max number of clients reached",
                        "Neither applications, nor replicas, nor sentinels can open a new connection",
                        OutageCures.withoutFreeConnection(server)));
    }

    private static void twoPrimaries(ObservedFacts facts, Notes notes) {
        facts.servers()
                .filter(server -> facts.tried().split().contains(server.address()))
                .forEach(server -> notes.error(
                        server.where(),
                        "new connections to " + server.address() + " reach two primaries with different data",
                        "Applications read and write on either one. The one that is made a replica loses all that only it has",
                        "See which of them has the data, and take the other one out of the load balancer"));
    }

    private static void addressSpreads(ObservedFacts facts, Notes notes) {
        facts.servers()
                .filter(server -> facts.tried().spread().contains(server.address()))
                .forEach(server -> notes.note(
                        server.where(),
                        "new connections to " + server.address() + " reach several servers",
                        "Lockstep dials until it has the primary. Other clients may write to a replica (READONLY),"
                                + " and a line of redis-cli may change another server than it is meant for",
                        "Give other clients, and the doctor, an address that leads only to the primary"));
    }

    private static void openToAll(ObservedFacts facts, Notes notes) {
        facts.servers()
                .filter(server -> facts.tried().open().contains(server.address())
                        && !server.address().isLoopback())
                .forEach(server -> notes.error(
                        server.where(),
                        server.where() + " serves clients that have not logged in, and protected-mode is no",
                        "Any client that reaches its port can read, change and delete everything",
                        "Give all servers the same requirepass and masterauth, and bind them to an inner network"));
    }

    private static void clocksApart(ObservedFacts facts, Notes notes) {
        List<Server> byClock =
                facts.servers().sorted(Comparator.comparing(Server::clockAhead)).toList();
        if (byClock.isEmpty()) {
            return;
        }
        Server first = byClock.get(0);
        Server last = byClock.get(byClock.size() - 1);
        long apart = last.clockAhead() - first.clockAhead();
        if (apart >= APART_MILLIS) {
            notes.warn(
                    last.where(),
                    "the clock of " + last.where() + " is " + apart + " ms ahead of that of " + first.where(),
                    "Each server expires keys by its own clock, so after a failover they expire this"
                            + " much earlier or later",
                    "Let chrony or ntpd set the clocks of all machines");
        }
    }
}
