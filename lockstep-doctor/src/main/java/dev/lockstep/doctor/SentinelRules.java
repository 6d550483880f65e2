package dev.lockstep.doctor;

import static dev.lockstep.doctor.Question.GROUP;
import static dev.lockstep.doctor.Question.INFO;
import static dev.lockstep.doctor.Question.VOTE;

import dev.lockstep.doctor.Rule.Notes;
import dev.lockstep.topology.Electorate;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.Shard;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Whether the sentinels agree, and can agree on a failover. */
final class SentinelRules {

    static final String DOWN_AFTER = "down-after-milliseconds";
    private static final int ENOUGH = 3;
    /** How long a sentinel may take to connect to a new primary. */
    private static final long SLOW_TO_CONNECT_MILLIS = 1_000;

    private static final long USUAL_MILLIS = 5_000;
    private static final long LONG_MILLIS = 60_000;

    static final List<Rule> ALL = List.of(
            Rule.now("no-quorum", Set.of(VOTE), SentinelRules::noQuorum),
            Rule.now("sentinel-down", Set.of(), SentinelRules::down),
            Rule.now("sentinel-differs", Set.of(), SentinelRules::differs),
            Rule.now("sentinel-doubts", Set.of(), SentinelRules::doubts),
            Rule.now("dead-sentinels", Set.of(), SentinelRules::deadSentinels),
            Rule.of("sentinel-cannot-vote", Set.of(), SentinelRules::cannotVote),
            Rule.of("sentinel-file", Set.of(), SentinelRules::file),
            Rule.of("few-sentinels", Set.of(), SentinelRules::fewSentinels),
            Rule.of("sentinel-settings-differ", Set.of(GROUP), SentinelRules::settingsDiffer),
            Rule.of("down-after", Set.of(GROUP), SentinelRules::downAfter),
            Rule.of("sentinel-tilt", Set.of(INFO), SentinelRules::tilt),
            Rule.of("loopback-primary", Set.of(GROUP), SentinelRules::loopbackPrimary));

    private SentinelRules() {}

    /** What to do about sentinels that are missing. */
    private static String missed(ObservedFacts facts) {
        Electorate electorate = facts.electorate();
        Cure cure = new Cure()
                .then(
                        electorate.answering() > electorate.known()
                                ? "The sentinels do not know of each other"
                                : electorate.count());
        if (electorate.silent() > 0) {
            cure.then("Start those that do not answer, each with the configuration file that it wrote");
        }
        String reset = reset(facts);
        if (reset.isEmpty()) {
            return cure.then(
                            "Do not reset a sentinel now: without a primary to ask, it would forget the replicas for good")
                    .toString();
        }
        if (electorate.replaced() > 0
                && electorate.silent() == 0
                && facts.topology().shards().stream().flatMap(Shard::nodes).allMatch(Node::reachable)) {
            cure.then(electorate.cure() + ":").then(reset);
        } else if (electorate.replaced() > 0) {
            cure.choice(electorate.cure() + ". They also forget each server that does not answer now", reset);
        } else if (electorate.silent() > 0) {
            cure.choice(
                    "If they are gone for good, start new ones instead, and have the others forget the old ones",
                    reset);
        } else {
            cure.then("See whether they reach each other, log in at each other, and are as many as their quorum");
        }
        return cure.toString();
    }

    /** Sentinels list a replica for ever, also one that another has replaced. Empty without sentinels. */
    static String forgetReplica(ObservedFacts facts) {
        if (facts.sentinels().isEmpty()) {
            return "";
        }
        String reset = facts.electorate().silent() == 0 ? reset(facts) : "";
        return reset.isEmpty()
                ? "If it is gone for good, ask again when the primary and all sentinels answer: only then can they safely forget it"
                : Cure.ofChoice(
                        "If it is gone for good, have the sentinels forget all that does not answer, one after the other. A former primary that comes back after that stays a second primary",
                        reset);
    }

    /** The lines that reset the sentinels that answer; empty while the primary does not. */
    private static String reset(ObservedFacts facts) {
        List<NodeAddress> answering = facts.sentinels().stream()
                .filter(sentinel -> sentinel.view().reachable())
                .map(Sentinel::address)
                .toList();
        String group = String.valueOf(facts.deployment().primaryName());
        return facts.topology().shards().stream()
                .flatMap(shard -> Stream.ofNullable(shard.primary()))
                .filter(Node::reachable)
                .flatMap(primary -> facts.cli().forget(group, answering, primary.address()).stream())
                .collect(Collectors.joining("\n"));
    }

    /** One sentinel that could get a failover agreed upon is enough: it has asked the others. */
    private static void noQuorum(ObservedFacts facts, Notes notes) {
        if (facts.sentinels().stream().noneMatch(sentinel -> sentinel.noQuorum().isEmpty())) {
            facts.sentinels().stream()
                    .findFirst()
                    .ifPresent(sentinel -> notes.error(
                            Place.SENTINELS,
                            "the sentinels could not agree to a failover: "
                                    + sentinel.noQuorum().replaceFirst("\\.$", ""),
                            "When the primary dies, no failover begins",
                            missed(facts)));
        }
    }

    private static void down(ObservedFacts facts, Notes notes) {
        facts.sentinels().stream()
                .filter(sentinel -> !sentinel.view().reachable())
                .forEach(sentinel -> notes.warn(
                        sentinel.where(),
                        sentinel.where() + ServingRules.silence(sentinel.view().problem()),
                        "A failover needs a majority of all that are counted, the dead ones too",
                        "Start it, or see why it is not reached from here"));
    }

    private static void differs(ObservedFacts facts, Notes notes) {
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            facts.sentinels().stream()
                    .filter(sentinel -> primary != null
                            && sentinel.view().reachable()
                            && sentinel.named() != null
                            && !sentinel.named().equals(primary.address()))
                    .forEach(sentinel -> notes.warn(
                            sentinel.where(),
                            sentinel.where() + " names another primary, "
                                    + sentinel.view().primary(),
                            "Applications that ask it write to that one, and lose these writes",
                            "If it lasts longer than a failover, it is cut off from the other sentinels: see whether they"
                                    + " reach each other"));
        }
    }

    /** A sentinel that has only been disconnected for a moment, as after every failover, has no doubts yet. */
    private static void doubts(ObservedFacts facts, Notes notes) {
        facts.sentinels().stream()
                .filter(sentinel ->
                        sentinel.view().reachable() && sentinel.view().flags().contains("_down"))
                .forEach(sentinel -> notes.warn(
                        sentinel.where(),
                        sentinel.where() + " has doubts about the primary: "
                                + sentinel.view().flags().replaceFirst("\\bmaster,?", ""),
                        "If most sentinels have them, a failover begins",
                        "See whether it reaches the primary, and has its password (auth-pass)"));
    }

    /** Finds the old ids of sentinels that restarted with a new id. An old id cannot be brought back. */
    private static void deadSentinels(ObservedFacts facts, Notes notes) {
        Electorate electorate = facts.electorate();
        if (electorate.answering() > 0 && electorate.replaced() > 0) {
            notes.warn(
                    Place.SENTINELS,
                    "the sentinels count " + electorate.replaced() + " that do not exist any more",
                    "A failover needs a majority of all that are counted, the dead ones too",
                    missed(facts));
        }
    }

    /** SENTINEL CKQUORUM counts such a sentinel, since it answers pings. */
    private static void cannotVote(ObservedFacts facts, Notes notes) {
        for (Sentinel sentinel : facts.sentinels()) {
            String user = facts.tried().withoutVote().get(sentinel.address());
            if (user != null) {
                String grant = "ACL SETUSER " + RedisCli.quoted(user) + " '+sentinel|is-master-down-by-addr'";
                notes.error(
                        sentinel.where(),
                        sentinel.where() + " never votes: its user " + user
                                + ", which the other sentinels log in with, may not ask it for a vote",
                        "It counts as a voter and never votes. With too few votes no failover begins",
                        facts.cli().atSentinel(sentinel.address(), grant) + " && "
                                + facts.cli().atSentinel(sentinel.address(), "SENTINEL FLUSHCONFIG")
                                + "\nIf its users come from an aclfile, add the permission there too");
            }
        }
    }

    /** A sentinel reports an unwritable file only when it writes, and the doctor changes no file. */
    private static void file(ObservedFacts facts, Notes notes) {
        String lines = facts.sentinels().stream()
                .filter(sentinel -> sentinel.view().reachable())
                .map(sentinel -> facts.cli().atSentinel(sentinel.address(), "SENTINEL FLUSHCONFIG"))
                .collect(Collectors.joining("\n"));
        if (!lines.isEmpty()) {
            notes.note(
                    Place.SENTINELS,
                    "it is not known whether the sentinels can write their configuration files",
                    "One that cannot names an old primary after its restart, or does not start",
                    Cure.ofChoice(
                            "To have each one write its file, over any edits by hand. It answers with an error if it cannot (Redis 6.2 only logs that)",
                            lines));
        }
    }

    private static void fewSentinels(ObservedFacts facts, Notes notes) {
        int number = facts.sentinels().size();
        if (number > 0 && number < ENOUGH) {
            notes.warn(
                    Place.SENTINELS,
                    "there " + (number == 1 ? "is only 1 sentinel" : "are only 2 sentinels"),
                    "When one machine dies, no majority is left to agree on a failover",
                    "Have three or more, each on a machine of its own");
        }
    }

    private static void settingsDiffer(ObservedFacts facts, Notes notes) {
        for (String name : List.of("quorum", DOWN_AFTER, "failover-timeout")) {
            List<String> different = facts.sentinels().stream()
                    .map(sentinel -> sentinel.group().text(name))
                    .sorted()
                    .distinct()
                    .toList();
            if (different.size() > 1) {
                String usual = target(facts, name);
                notes.warn(
                        Place.SENTINELS,
                        "the sentinels differ in " + name + ": " + String.join(" and ", different),
                        "Whether and when a failover begins depends on which sentinel notices first",
                        facts.sentinels().stream()
                                .filter(sentinel -> !sentinel.group().is(name, usual))
                                .map(sentinel -> sentinel.set(name, usual))
                                .collect(Collectors.joining("\n")));
            }
        }
    }

    /** What most sentinels have, unless that is a finding, too. Two rules take it from here, so that their cures agree. */
    private static String target(ObservedFacts facts, String name) {
        long[] values = facts.sentinels().stream()
                .mapToLong(sentinel -> sentinel.group().number(name, 0))
                .sorted()
                .toArray();
        long median = values[(values.length - 1) / 2]; // of two, the one that lets a failover begin
        boolean unfit = name.equals(DOWN_AFTER) && (median > LONG_MILLIS || median <= SLOW_TO_CONNECT_MILLIS);
        return Long.toString(unfit ? USUAL_MILLIS : median);
    }

    private static void downAfter(ObservedFacts facts, Notes notes) {
        for (Sentinel sentinel : facts.sentinels()) {
            long millis = sentinel.group().number(DOWN_AFTER, USUAL_MILLIS);
            String seen = sentinel.where() + " takes a primary for dead too " + (millis > LONG_MILLIS ? "late" : "soon")
                    + ": down-after-milliseconds is " + millis;
            String cure = sentinel.set(DOWN_AFTER, target(facts, DOWN_AFTER));
            if (millis > LONG_MILLIS) {
                notes.warn(
                        sentinel.where(),
                        seen,
                        "When the primary dies, no replica takes over for that long, and all writes wait or fail",
                        cure);
            } else if (millis <= SLOW_TO_CONNECT_MILLIS) {
                notes.warn(
                        sentinel.where(),
                        seen,
                        "After a failover it may connect to the new primary only a second later, and"
                                + " think that it is down. A slow command or a full disk does the same. That"
                                + " causes a needless failover, which may lose writes",
                        cure);
            }
        }
    }

    private static void tilt(ObservedFacts facts, Notes notes) {
        facts.sentinels().stream()
                .filter(sentinel -> sentinel.info().is("sentinel_tilt", "1"))
                .forEach(sentinel -> notes.warn(
                        sentinel.where(),
                        sentinel.where() + " is in TILT: its clock jumped, or it stood still",
                        "It takes no part in a failover until it has been quiet for 30 s",
                        "Look for a machine that is suspended or overloaded, or whose clock is set in steps"));
    }

    private static void loopbackPrimary(ObservedFacts facts, Notes notes) {
        facts.sentinels().stream()
                .filter(sentinel -> !sentinel.address().isLoopback()
                        && sentinel.group().values().containsKey("ip")
                        && new NodeAddress(sentinel.group().text("ip"), 1).isLoopback())
                .forEach(sentinel -> notes.error(
                        sentinel.where(),
                        sentinel.where() + " names a loopback address as the primary: "
                                + sentinel.group().text("ip") + ":"
                                + sentinel.group().text("port"),
                        "That address leads every other machine to itself: no application there finds the primary",
                        "In its file: sentinel monitor "
                                + Cure.words(sentinel.group().text("name")) + " ADDRESS_THAT_ALL_REACH PORT QUORUM"));
    }
}
