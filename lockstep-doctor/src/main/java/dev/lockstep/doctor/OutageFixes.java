package dev.lockstep.doctor;

import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.ReplicationInfo;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Builds the fixes that a health check suggests for a server that is not serving, as text with shell commands. It runs nothing. Risky
 * ("opt-in") commands are printed commented out, after a caveat.
 */
final class OutageFixes {

    private OutageFixes() {}

    /** The fix for a server that is blocked by a script or has reached maxclients; empty for any other. */
    static Optional<String> forRunningServer(Server server) {
        String kill = switch (server.node().cause()) {
            case BUSY_SCRIPT -> "SCRIPT KILL";
            case BUSY_FUNCTION -> "FUNCTION KILL";
            default -> null;
        };
        if (kill != null) {
            return Optional.of(new FixText()
                    .add("This ends the script, unless it has written something:")
                    .add(server.cliCommand(kill))
                    .addOptIn(
                            "If the answer is UNKILLABLE, wait for the script's end. Or stop the server, which loses what neither"
                                    + " its disk nor a replica has",
                            server.cliCommand("SHUTDOWN NOSAVE"))
                    .toString());
        }
        return server.node().cause() == ProblemCause.MAX_CLIENTS
                ? Optional.of(forMaxClients(server))
                : Optional.empty();
    }

    static String forMaxClients(Server server) {
        return new FixText()
                .add("Stop one of the programs that hold its connections; on its machine, ss -tnp dport = :"
                        + server.address().port() + " lists local ones")
                .addOptIn(
                        "Or wait a minute for a free connection, and double the limit until the server restarts",
                        "for i in $(seq 60); do n=$(" + server.cliCommand("CONFIG GET maxclients")
                                + " | grep -x '[0-9][0-9]*') && "
                                + server.cliCommand("CONFIG SET maxclients $((2 * n))")
                                + " | grep OK && break; sleep 1; done")
                .toString();
    }

    /** The options for restoring a shard whose primary is unreachable; empty if none is known. */
    static Optional<FixText> forUnreachablePrimary(ObservedFacts facts, ShardServers shard) {
        Server primary = shard.primary();
        if (primary == null || primary.node().reachable()) {
            return Optional.empty();
        }
        return forRunningServer(primary).map(FixText::of).or(() -> {
            // A server that refuses this user's login, or its address, may well serve others.
            boolean dead = primary.node().cause().mayBeDead();
            // keys() is -1 while a replica is loading, or if its INFO is missing.
            List<Server> replicas = shard.replicas().stream()
                    .filter(replica -> replica.node().reachable() && replica.keys() >= 0)
                    .toList();
            // Suggest a promotion only if the primary may be dead and no replica has taken over. Prefer a replica with
            // keys, then the highest offset.
            return !dead || replicas.stream().anyMatch(Server::isPrimary)
                    ? Optional.empty()
                    : replicas.stream()
                            .max(Comparator.comparing((Server replica) -> replica.keys() > 0)
                                    .thenComparingLong(OutageFixes::offset))
                            .map(best -> restartOrPromote(facts, primary, best, replicas));
        });
    }

    private static long offset(Server replica) {
        ReplicationInfo info = replica.node().info();
        return info == null ? -1 : info.position().offset();
    }

    private static FixText restartOrPromote(ObservedFacts facts, Server primary, Server best, List<Server> replicas) {
        ReplicationInfo info = best.node().info();
        String lossText = info == null || info.linkDownSeconds() < 0
                ? "what it has not replicated"
                : "what it has not replicated; its link has been down for " + info.linkDownSeconds() + " s";
        // A manual promotion needs commands that tell the sentinels about the new primary (announceToSentinels). If
        // there are no such commands, as with only one reachable sentinel, suggest SENTINEL FAILOVER instead.
        Optional<Sentinel> failoverSentinel = facts.sentinels().stream()
                .filter(sentinel -> sentinel.view().reachable()
                        && PromotionCommands.announceToSentinels(facts, best.address())
                                .isEmpty())
                .findFirst();
        return new FixText()
                .add("If no failover is under way, you must decide. Starting " + primary.where()
                        + " again loses nothing that its disk has. If it keeps nothing there, it comes back empty and empties its"
                        + " replicas")
                .addOptIn(
                        "Or make sure that it stays down, and "
                                + (failoverSentinel.isPresent()
                                        ? "have the sentinel choose a replica"
                                        : "promote " + best.where() + ", which has come furthest")
                                + ". That loses "
                                + (failoverSentinel.isPresent() ? "what that one has not replicated" : lossText),
                        failoverSentinel
                                .map(sentinel -> FixText.of(failoverCommand(facts, sentinel)))
                                .orElseGet(() -> promoteCommands(facts, best, replicas)));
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
        String originalDownAfter = sentinel.masterFields().text(SentinelRules.DOWN_AFTER);
        return originalDownAfter.isEmpty()
                ? failoverCommand
                : sentinel.setCommand(SentinelRules.DOWN_AFTER, "86400000") + "; sleep 1; " + failoverCommand
                        + "; sleep 3; " + sentinel.setCommandWithRetry(SentinelRules.DOWN_AFTER, originalDownAfter);
    }

    private static FixText promoteCommands(ObservedFacts facts, Server best, List<Server> replicas) {
        if (facts.isCluster()) {
            List<ShardServers> voters = facts.shards().stream()
                    .filter(shard -> !shard.shard().slots().isEmpty())
                    .toList();
            long answering = voters.stream()
                    .map(ShardServers::primary)
                    .filter(primary -> primary != null && primary.node().reachable())
                    .count();
            // FORCE needs the votes of a majority of the primaries; TAKEOVER does not.
            return FixText.of(
                    best.cliCommand("CLUSTER FAILOVER " + (answering * 2 > voters.size() ? "FORCE" : "TAKEOVER")));
        }
        FixText lines = new FixText()
                .add(best.withPersistStep(best.cliCommand("REPLICAOF NO ONE")))
                .add(PromotionCommands.announceToSentinels(facts, best.address()));
        replicas.stream()
                .filter(other -> !other.equals(best))
                .forEach(other -> lines.add(PromotionCommands.replicaOf(other, best.address())));
        // If the URI translates addresses, the servers may not reach the addresses in these commands, so they are
        // commented out.
        return PromotionCommands.optInIfTranslated(facts, lines.add(PromotionCommands.PERSIST_ROLES_ADVICE));
    }
}
