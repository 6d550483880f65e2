package dev.lockstep.doctor;

import static dev.lockstep.doctor.Query.INFO;
import static dev.lockstep.doctor.Query.SENTINEL_CKQUORUM;
import static dev.lockstep.doctor.Query.SENTINEL_MASTER;
import static dev.lockstep.doctor.Sentinel.DOWN_AFTER;

import dev.lockstep.doctor.Rule.Reporter;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Electorate;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.ShellText;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** Health check rules on whether the sentinels agree, and can authorize a failover. */
final class SentinelRules {

    private static final int MIN_SENTINELS = 3;
    /** How long a sentinel may take to connect to a new primary. */
    private static final long SLOW_TO_CONNECT_MILLIS = 1_000;

    private static final long RECOMMENDED_DOWN_AFTER_MILLIS = 5_000;
    private static final long MAX_DOWN_AFTER_MILLIS = 60_000;

    static final List<Rule> ALL = List.of(
            Rule.ofState("no-quorum", Set.of(SENTINEL_CKQUORUM), SentinelRules::noQuorum),
            Rule.ofState("sentinel-down", Set.of(), SentinelRules::down),
            Rule.ofState("sentinel-differs", Set.of(), SentinelRules::namesOtherPrimary),
            Rule.ofState("sentinel-doubts", Set.of(), SentinelRules::flagsPrimaryDown),
            Rule.ofState("dead-sentinels", Set.of(), SentinelRules::deadSentinels),
            Rule.ofConfig("sentinel-cannot-vote", Set.of(), SentinelRules::cannotVote),
            Rule.ofConfig("sentinel-file", Set.of(), SentinelRules::configFileWritable),
            Rule.ofConfig("few-sentinels", Set.of(), SentinelRules::fewSentinels),
            Rule.ofConfig("sentinel-settings-differ", Set.of(SENTINEL_MASTER), SentinelRules::settingsDiffer),
            Rule.ofConfig("down-after", Set.of(SENTINEL_MASTER), SentinelRules::downAfter),
            Rule.ofConfig("sentinel-tilt", Set.of(INFO), SentinelRules::tilt),
            Rule.ofConfig("loopback-primary", Set.of(SENTINEL_MASTER), SentinelRules::loopbackPrimary));

    private SentinelRules() {}

    /** The fix for missing sentinels, which still count towards the majority that a failover needs. */
    private static FixText missingSentinelsFix(ObservedFacts facts) {
        Electorate electorate = facts.electorate();
        String resetCommands = resetCommands(facts);
        FixText fix = new FixText();
        if (electorate.silent() > 0) {
            fix.add(Message.of("doctor.sentinels.start", electorate.count()));
        } else if (electorate.replaced() > 0 && resetCommands.isEmpty()) {
            fix.add(Message.of("doctor.sentinels.reset-later", electorate.count()));
        } else if (electorate.replaced() > 0) {
            fix.add(Message.of("doctor.sentinels.reset", electorate.count()));
        } else if (electorate.answering() > electorate.known()) {
            fix.add(undiscoveredFix());
        } else {
            fix.add(Message.of("doctor.sentinels.check", electorate.count()));
        }
        if (resetCommands.isEmpty()) {
            return fix.add(Message.of("doctor.sentinels.no-reset"));
        }
        // A reset is safe only if every server is reachable; otherwise its commands are commented out.
        boolean allReachable = electorate.silent() == 0 && facts.nodes().allMatch(Node::reachable);
        if (electorate.replaced() > 0 && allReachable) {
            fix.add(electorate.cure()).addCommands(resetCommands);
        } else if (electorate.replaced() > 0) {
            fix.add(electorate.cure()).addOptIn(Message.of("doctor.sentinels.reset-anyway"), resetCommands);
        } else if (electorate.silent() > 0) {
            fix.addOptIn(Message.of("doctor.sentinels.replace"), resetCommands);
        }
        return fix;
    }

    private static FixText undiscoveredFix() {
        return FixText.of(Message.of("doctor.sentinels.undiscovered"))
                .add(Message.of("doctor.sentinels.undiscovered.details"));
    }

    /** The fix that makes the sentinels forget a removed replica, which they would otherwise list forever. Empty without sentinels. */
    static FixText forgetReplicaFix(ObservedFacts facts) {
        FixText fix = new FixText();
        if (facts.sentinels().isEmpty()) {
            return fix;
        }
        String resetCommands = facts.electorate().silent() == 0 ? resetCommands(facts) : "";
        return resetCommands.isEmpty()
                ? fix.add(Message.of("doctor.replica-down.forget-later"))
                : fix.addOptIn(Message.of("doctor.replica-down.forget"), resetCommands);
    }

    /** The SENTINEL RESET commands for the reachable sentinels; empty while the primary is unreachable. */
    private static String resetCommands(ObservedFacts facts) {
        List<NodeAddress> answering =
                facts.reachableSentinels().map(Sentinel::address).toList();
        String group = String.valueOf(facts.deployment().primaryName());
        return facts.topology().shards().stream()
                .flatMap(shard -> Stream.ofNullable(shard.primary()))
                .filter(Node::reachable)
                .flatMap(primary -> facts.cli().forget(group, answering, primary.address()).stream())
                .collect(Collectors.joining("\n"));
    }

    /** Reports only if SENTINEL CKQUORUM succeeds at no sentinel, since one sentinel with a quorum can run a failover. */
    private static void noQuorum(ObservedFacts facts, Reporter reporter) {
        if (facts.electorate().answering() == 0 && facts.electorate().silent() > 0) {
            reporter.error(
                    Location.SENTINELS,
                    Message.of("doctor.no-quorum.none-reachable"),
                    Message.of("doctor.no-quorum.blocked.risk"),
                    Message.of("doctor.no-quorum.none-reachable.fix"));
        } else if (facts.sentinels().stream()
                .noneMatch(sentinel -> sentinel.quorumError().isEmpty())) {
            facts.sentinels().stream()
                    .findFirst()
                    .ifPresent(sentinel -> reporter.error(
                            Location.SENTINELS,
                            Message.of(
                                    "doctor.no-quorum", sentinel.quorumError().replaceFirst("\\.$", "")),
                            Message.of("doctor.no-quorum.blocked.risk"),
                            missingSentinelsFix(facts)));
        }
    }

    private static void down(ObservedFacts facts, Reporter reporter) {
        facts.sentinels().stream()
                .filter(sentinel -> !sentinel.view().reachable())
                .forEach(sentinel -> reporter.warn(
                        sentinel.where(),
                        AvailabilityRules.describeUnreachable(
                                sentinel.where().label(),
                                sentinel.view().wasProbed(),
                                sentinel.view().problemMessage()),
                        Message.of("doctor.sentinel-down.risk"),
                        Message.of("doctor.sentinel-down.fix")));
    }

    private static void namesOtherPrimary(ObservedFacts facts, Reporter reporter) {
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            facts.reachableSentinels()
                    .filter(sentinel -> primary != null
                            && sentinel.namedPrimary() != null
                            && !sentinel.namedPrimary().equals(primary.address()))
                    .forEach(sentinel -> reporter.warn(
                            sentinel.where(),
                            Message.of(
                                    "doctor.sentinel-differs",
                                    sentinel.address(),
                                    sentinel.view().primary()),
                            Message.of("doctor.sentinel-differs.risk"),
                            Message.of("doctor.sentinel-differs.fix")));
        }
    }

    /** Only s_down and o_down count. A brief "disconnected" is normal after every failover. */
    private static void flagsPrimaryDown(ObservedFacts facts, Reporter reporter) {
        facts.reachableSentinels()
                .filter(sentinel -> sentinel.view().flags().contains("_down"))
                .filter(sentinel ->
                        facts.shards().stream().noneMatch(shard -> SentinelForecast.isFinishing(sentinel, shard)))
                .forEach(sentinel -> reporter.add(
                        rejectsRunningPrimary(facts, sentinel) ? Severity.ERROR : Severity.WARN,
                        sentinel.where(),
                        Message.of(
                                "doctor.sentinel-doubts",
                                sentinel.address(),
                                sentinel.view().flags().replaceFirst("\\bmaster,|,master\\b", "")),
                        sentinel.view().flags().contains("o_down")
                                ? Message.of("doctor.sentinel-doubts.agreed.risk")
                                : Message.of("doctor.sentinel-doubts.risk"),
                        FixText.of(Message.of("doctor.sentinel-doubts.fix"))));
    }

    /** Whether a quorum has long flagged a primary that this process reaches. Clients then find no primary, and no failover succeeds. */
    private static boolean rejectsRunningPrimary(ObservedFacts facts, Sentinel sentinel) {
        return sentinel.masterFields().number("o-down-time", 0) > FailoverForecast.OVERDUE_MILLIS
                && facts.shardPrimaries().stream()
                        .anyMatch(primary ->
                                primary.isReachable() && primary.address().equals(sentinel.namedPrimary()));
    }

    /** Finds the old ids of sentinels that restarted with a new id. An old id cannot be brought back. */
    private static void deadSentinels(ObservedFacts facts, Reporter reporter) {
        Electorate electorate = facts.electorate();
        if (electorate.answering() > 0 && electorate.replaced() > 0) {
            reporter.warn(
                    Location.SENTINELS,
                    Message.of("doctor.dead-sentinels", electorate.replaced()),
                    Message.of("doctor.sentinel-down.risk"),
                    missingSentinelsFix(facts));
        }
    }

    /** Reports sentinels whose ACL denied a test vote request. SENTINEL CKQUORUM misses this, since they still answer pings. */
    private static void cannotVote(ObservedFacts facts, Reporter reporter) {
        for (Sentinel sentinel : facts.sentinels()) {
            String user = facts.trials().nonVotingSentinels().get(sentinel.address());
            if (user != null) {
                String grant = "ACL SETUSER " + RedisCli.quoted(user) + " '+sentinel|is-master-down-by-addr'";
                reporter.error(
                        sentinel.where(),
                        Message.of("doctor.sentinel-cannot-vote", sentinel.address(), user),
                        Message.of("doctor.sentinel-cannot-vote.risk"),
                        FixText.of(Message.of("doctor.sentinel-cannot-vote.fix"))
                                .addCommands(facts.cli().atSentinel(sentinel.address(), grant))
                                .addOptIn(
                                        Message.of("doctor.sentinel-cannot-vote.persist"),
                                        facts.cli().atSentinel(sentinel.address(), "SENTINEL FLUSHCONFIG")));
            }
        }
    }

    /**
     * Always adds a note with a manual test: a sentinel reports an unwritable file only when it writes, and health checks are read-only.
     */
    private static void configFileWritable(ObservedFacts facts, Reporter reporter) {
        String lines = facts.reachableSentinels()
                .map(sentinel -> facts.cli().atSentinel(sentinel.address(), "SENTINEL FLUSHCONFIG"))
                .collect(Collectors.joining("\n"));
        if (!lines.isEmpty()) {
            reporter.note(
                    Location.SENTINELS,
                    Message.of("doctor.sentinel-file"),
                    Message.of("doctor.sentinel-file.risk"),
                    FixText.of(Message.of("doctor.sentinel-file.fix"))
                            .addOptIn(Message.of("doctor.sentinel-file.flush"), lines));
        }
    }

    private static void fewSentinels(ObservedFacts facts, Reporter reporter) {
        int number = facts.sentinels().size();
        if (number > 0 && number < MIN_SENTINELS) {
            reporter.warn(
                    Location.SENTINELS,
                    Message.of("doctor.few-sentinels", number),
                    Message.of("doctor.few-sentinels.risk"),
                    Message.of("doctor.few-sentinels.fix"));
        }
        // Run IDs, since a sentinel may have several addresses. Only a note, since it is briefly true after SENTINEL
        // RESET.
        long running = facts.sentinels().stream()
                .map(sentinel -> sentinel.info().text("run_id"))
                .filter(runId -> !runId.isEmpty())
                .distinct()
                .count();
        int known = facts.electorate().known();
        if (known < running) {
            reporter.note(
                    Location.SENTINELS,
                    Message.of("doctor.few-sentinels.known", running, known),
                    Message.of("doctor.few-sentinels.known.risk"),
                    undiscoveredFix());
        }
        long quorum = Sentinel.lowestQuorum(facts.sentinels());
        if (known >= MIN_SENTINELS && quorum == known) {
            reporter.warn(
                    Location.SENTINELS,
                    Message.of("doctor.few-sentinels.quorum", quorum),
                    Message.of("doctor.few-sentinels.quorum.risk"),
                    alignmentFix(
                            facts, "quorum", Integer.toString(facts.electorate().majority())));
        }
    }

    private static void settingsDiffer(ObservedFacts facts, Reporter reporter) {
        for (String name : List.of("quorum", DOWN_AFTER, "failover-timeout")) {
            Map<String, NodeAddress> different = new TreeMap<>();
            facts.sentinels()
                    .forEach(sentinel ->
                            different.putIfAbsent(sentinel.masterFields().text(name), sentinel.address()));
            if (different.size() > 1) {
                String recommended = recommendedValue(facts, name);
                reporter.warn(
                        Location.SENTINELS,
                        Message.of("doctor.sentinel-settings-differ", ConsistencyRules.describeValues(name, different)),
                        Message.of("doctor.sentinel-settings-differ.risk"),
                        alignmentFix(facts, name, recommended));
            }
        }
    }

    /** The commands run unasked only if a majority of all sentinels already has the value, so that a typo does not spread. */
    private static FixText alignmentFix(ObservedFacts facts, String name, String value) {
        List<Sentinel> answering = Sentinel.answering(facts.sentinels());
        List<Sentinel> deviating = answering.stream()
                .filter(sentinel -> !sentinel.masterFields().is(name, value))
                .toList();
        String commands = deviating.stream()
                .map(sentinel -> sentinel.setCommand(name, value))
                .collect(Collectors.joining("\n"));
        FixText fix = FixText.of(Message.of("doctor.sentinel-settings-differ.fix", name, value));
        return 2 * (answering.size() - deviating.size()) > facts.electorate().known()
                ? fix.addCommands(commands)
                : fix.addOptIn(Message.of("doctor.sentinel-settings-differ.caveat"), commands);
    }

    /** The median of the sentinels' safe values, or else a safe default. Shared by two rules, so that their fixes agree. */
    private static String recommendedValue(ObservedFacts facts, String name) {
        int majority = facts.electorate().majority();
        long[] values = facts.sentinels().stream()
                .mapToLong(sentinel -> sentinel.masterFields().number(name, 0))
                .filter(value ->
                        !name.equals(DOWN_AFTER) || (value > SLOW_TO_CONNECT_MILLIS && value <= MAX_DOWN_AFTER_MILLIS))
                .sorted()
                .toArray();
        // The lower median favours a failover.
        long median = values.length == 0 ? RECOMMENDED_DOWN_AFTER_MILLIS : values[(values.length - 1) / 2];
        if (name.equals("quorum")
                && (median >= facts.electorate().known()
                        || LongStream.of(values).anyMatch(value -> value == majority))) {
            return Long.toString(majority);
        }
        return Long.toString(median);
    }

    private static void downAfter(ObservedFacts facts, Reporter reporter) {
        for (Sentinel sentinel : facts.sentinels()) {
            long millis = sentinel.masterFields().number(DOWN_AFTER, RECOMMENDED_DOWN_AFTER_MILLIS);
            String recommended = recommendedValue(facts, DOWN_AFTER);
            FixText fix = FixText.of(Message.of("doctor.fix.set", DOWN_AFTER, recommended))
                    .addCommands(sentinel.setCommand(DOWN_AFTER, recommended));
            if (millis > MAX_DOWN_AFTER_MILLIS) {
                reporter.warn(
                        sentinel.where(),
                        Message.of("doctor.down-after.high", sentinel.address(), millis),
                        Message.of("doctor.down-after.high.risk"),
                        fix);
            } else if (millis <= SLOW_TO_CONNECT_MILLIS) {
                reporter.warn(
                        sentinel.where(),
                        Message.of("doctor.down-after.low", sentinel.address(), millis),
                        Message.of("doctor.down-after.low.risk"),
                        fix);
            }
        }
    }

    private static void tilt(ObservedFacts facts, Reporter reporter) {
        facts.sentinels().stream()
                .filter(sentinel -> sentinel.info().is("sentinel_tilt", "1"))
                .forEach(sentinel -> reporter.warn(
                        sentinel.where(),
                        Message.of("doctor.sentinel-tilt", sentinel.address()),
                        Message.of("doctor.sentinel-tilt.risk"),
                        Message.of("doctor.sentinel-tilt.fix")));
    }

    private static void loopbackPrimary(ObservedFacts facts, Reporter reporter) {
        facts.sentinels().stream()
                .filter(sentinel -> !sentinel.address().isLoopback()
                        && sentinel.masterFields().has("ip")
                        && new NodeAddress(sentinel.masterFields().text("ip"), 1).isLoopback())
                .forEach(sentinel -> reporter.error(
                        sentinel.where(),
                        Message.of(
                                "doctor.loopback-primary",
                                sentinel.address(),
                                sentinel.masterFields().text("ip"),
                                sentinel.masterFields().text("port")),
                        Message.of("doctor.loopback-primary.risk"),
                        Message.of(
                                "doctor.loopback-primary.fix",
                                ShellText.oneLine(sentinel.masterFields().text("name")))));
    }
}
