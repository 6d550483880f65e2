package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.RedisCli;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Builds the fixes that a health check suggests for a server that is not serving. */
final class OutageFixes {

    private static final Set<String> FAILOVER_SETTING_CODES = Set.of(
            "nobody-may-take-over",
            "sentinel-cannot-vote",
            "sentinel-settings-differ",
            "down-after",
            "node-timeout",
            "users-differ",
            "passwords-differ");

    private OutageFixes() {}

    /** The fix for a server that is blocked by a script or has reached maxclients; empty for any other. */
    static Optional<FixText> forRunningServer(Server server) {
        String kill = switch (server.node().cause()) {
            case BUSY_SCRIPT -> "SCRIPT KILL";
            case BUSY_FUNCTION -> "FUNCTION KILL";
            default -> null;
        };
        if (kill != null) {
            return Optional.of(FixText.of(Message.of("doctor.busy.fix", kill))
                    .addCommands(server.cliCommand(kill))
                    .addOptIn(Message.of("doctor.busy.shutdown"), server.cliCommand("SHUTDOWN NOSAVE")));
        }
        return server.node().cause() == ProblemCause.MAX_CLIENTS
                ? Optional.of(forMaxClients(server))
                : Optional.empty();
    }

    static FixText forMaxClients(Server server) {
        return FixText.of(Message.of(
                        "doctor.no-free-connection.fix", server.address().port()))
                .addOptIn(
                        Message.of("doctor.no-free-connection.double"),
                        "for i in $(seq 60); do n=$(" + server.cliCommand("CONFIG GET maxclients")
                                + " | grep -x '[0-9][0-9]*') && "
                                + server.cliCommand("CONFIG SET maxclients $((2 * n))")
                                + " | grep OK && break; sleep 1; done");
    }

    /** The advice for a shard without a reachable primary; empty if none is known. */
    static Optional<FixText> forOutage(ObservedFacts facts, ShardServers shard) {
        if (shard.hasReachablePrimary()) {
            return Optional.empty();
        }
        return Optional.ofNullable(shard.primary())
                .flatMap(OutageFixes::forRunningServer)
                .or(() -> {
                    Optional<FailoverForecast> forecast = FailoverForecast.of(facts, shard);
                    if (forecast.filter(each -> !each.needsOperator()).isPresent()) {
                        return forecast.map(each -> FixText.of(withRestartWarning(each)));
                    }
                    Optional<FixText> steps = manualSteps(facts, shard);
                    // A restart is the first thing that an operator tries, so even the summary warns of it.
                    return forecast.map(FailoverForecast::advice)
                            .or(() -> steps.map(_ -> Message.of("doctor.outage.decide")))
                            .map(advice -> FixText.of(Message.join(
                                            Separator.PERIOD, advice, Message.of("doctor.failover.restart-caveat")))
                                    .add(steps.orElseGet(FixText::new)));
                });
    }

    /** A primary that returns before the failover stays the primary, and its replicas resync from whatever it has loaded. */
    private static Message withRestartWarning(FailoverForecast forecast) {
        return forecast.kind() == FailoverForecast.Kind.EXPECTED
                ? Message.join(Separator.PERIOD, forecast.advice(), Message.of("doctor.failover.no-restart"))
                : forecast.advice();
    }

    /** While a primary is down, or the sentinels flag it so, a change of failover settings or logins can promote a replica. So it is opt-in. */
    static Finding guardFailoverSettings(ObservedFacts facts, Finding finding) {
        if (!FAILOVER_SETTING_CODES.contains(finding.code())
                || (facts.shards().stream().allMatch(ShardServers::hasReachablePrimary)
                        && facts.reachableSentinels()
                                .noneMatch(sentinel -> sentinel.view().flags().contains("_down")))) {
            return finding;
        }
        List<Message> lines = finding.text().fix().split(Separator.LINE).toList();
        FixText steps = lines.stream().skip(1).map(FixText::of).collect(FixText.joining());
        return finding.withFix(
                FixText.of(Message.join(Separator.PERIOD, lines.getFirst(), Message.of("doctor.outage.change-later")))
                        .addOptIn(Message.of("doctor.outage.may-promote"), steps)
                        .toMessage());
    }

    private static Optional<FixText> manualSteps(ObservedFacts facts, ShardServers shard) {
        Server primary = shard.primary();
        // keys() is -1 while a replica is loading, or if its INFO is missing.
        List<Server> replicas = shard.replicas().stream()
                .filter(replica -> replica.isReachable() && replica.keys() >= 0)
                .toList();
        // A server that rejects this user's login, or its address, may well serve others.
        boolean mayBeDead = primary == null
                ? isBlockedInCluster(facts, shard)
                : primary.node().cause().mayBeDead();
        if (!mayBeDead || replicas.stream().anyMatch(Server::isPrimary)) {
            return Optional.empty();
        }
        return replicas.stream()
                .max(Comparator.comparing((Server replica) -> replica.keys() > 0)
                        .thenComparingLong(OutageFixes::offset))
                .map(best -> replacePrimary(facts, primary, best, replicas));
    }

    private static boolean isBlockedInCluster(ObservedFacts facts, ShardServers shard) {
        return facts.isCluster()
                && FailoverForecast.of(facts, shard)
                        .filter(FailoverForecast::needsOperator)
                        .isPresent();
    }

    private static long offset(Server replica) {
        ReplicationInfo info = replica.node().info();
        return info == null ? -1 : info.position().offset();
    }

    private static FixText replacePrimary(
            ObservedFacts facts, @Nullable Server primary, Server best, List<Server> replicas) {
        FixText fix = primary != null && primary.node().cause() == ProblemCause.TIMEOUT
                ? FixText.of(Message.of("doctor.outage.stalled", primary.where()))
                : new FixText();
        return fix.add(describeCandidate(best))
                .add(lowerQuorum(facts).orElseGet(() -> forcePromotion(facts, best, replicas)));
    }

    /** Lets the sentinels fail over by themselves; empty unless only their quorum prevents that. */
    private static Optional<FixText> lowerQuorum(ObservedFacts facts) {
        List<Sentinel> answering = Sentinel.answering(facts.sentinels());
        int majority = facts.electorate().majority();
        if (answering.size() < majority || answering.size() >= Sentinel.lowestQuorum(answering)) {
            return Optional.empty();
        }
        String commands = answering.stream()
                .map(sentinel -> sentinel.setCommand("quorum", Integer.toString(majority)))
                .collect(Collectors.joining("\n"));
        return Optional.of(new FixText().addOptIn(Message.of("doctor.outage.lower-quorum", majority), commands));
    }

    private static FixText forcePromotion(ObservedFacts facts, Server best, List<Server> replicas) {
        // Without the promotion, the remaining commands would announce a read-only replica.
        if (!facts.isCluster() && best.unknownCommands().contains("slaveof")) {
            return FixText.of(Message.of("doctor.outage.renamed", best.where()));
        }
        // A manual promotion needs commands that tell the sentinels about the new primary (announceToSentinels). If
        // there are no such commands, as with only one reachable sentinel, suggest SENTINEL FAILOVER instead.
        Optional<Sentinel> failoverSentinel = facts.reachableSentinels()
                .filter(_ -> PromotionCommands.announceToSentinels(facts, best.address())
                        .isEmpty())
                .findFirst();
        FixText fix = new FixText();
        if (failoverSentinel.isPresent()) {
            return fix.addOptIn(Message.of("doctor.outage.force"), failoverCommand(facts, failoverSentinel.get()));
        }
        if (!facts.isCluster()) {
            fix.add(PromotionCommands.translationWarning(facts));
        }
        return fix.addOptIn(Message.of("doctor.outage.promote", best.where()), promoteCommands(facts, best, replicas));
    }

    private static Message describeCandidate(Server best) {
        Message keys = Server.formatKeys(best.keys());
        long downSeconds = best.info().number("master_link_down_since_seconds", 0);
        if (best.hasNeverSynced()) {
            return Message.of("doctor.outage.never-synced", best.where(), keys);
        }
        return downSeconds > 0
                ? Message.of("doctor.outage.link-down", best.where(), keys, downSeconds)
                : Message.of("doctor.outage.best", best.where(), keys);
    }

    /**
     * The command line for SENTINEL FAILOVER, which needs no quorum. The sentinel skips replicas whose link has been down for ten times
     * down-after-milliseconds, and Valkey 9 counts the primary's outage too. So the line raises that setting to a day, and then restores it
     * with retries, since a sentinel that dies meanwhile would keep the value in its file.
     */
    private static String failoverCommand(ObservedFacts facts, Sentinel sentinel) {
        String group = Objects.requireNonNull(facts.deployment().primaryName());
        String failoverCommand =
                facts.cli().atSentinel(sentinel.address(), "SENTINEL FAILOVER " + RedisCli.quoted(group));
        String originalDownAfter = sentinel.masterFields().text(Sentinel.DOWN_AFTER);
        return originalDownAfter.isEmpty()
                ? failoverCommand
                : sentinel.setCommand(Sentinel.DOWN_AFTER, "86400000") + "; sleep 1; " + failoverCommand + "; sleep 3; "
                        + sentinel.setCommandWithRetry(Sentinel.DOWN_AFTER, originalDownAfter);
    }

    private static FixText promoteCommands(ObservedFacts facts, Server best, List<Server> replicas) {
        if (facts.isCluster()) {
            List<ShardServers> voters = facts.shardsWithSlots();
            long answering =
                    voters.stream().filter(ShardServers::hasReachablePrimary).count();
            // FORCE needs the votes of a majority of the primaries; TAKEOVER does not.
            return FixText.ofCommands(
                    best.cliCommand("CLUSTER FAILOVER " + (answering * 2 > voters.size() ? "FORCE" : "TAKEOVER")));
        }
        FixText repoint = replicas.stream()
                .filter(other -> !other.equals(best))
                .map(other -> PromotionCommands.replicaOf(other, best.address()))
                .collect(FixText.joining());
        String announcement = PromotionCommands.announceToSentinels(facts, best.address());
        return best.withPersistStep(best.cliCommand("REPLICAOF NO ONE"), PersistSteps.ROLE)
                .addOptIn(Message.of("doctor.roles.announce"), announcement)
                .addOptIn(Message.of("doctor.roles.repoint"), repoint)
                .add(PromotionCommands.PERSIST_ROLES_ADVICE);
    }
}
