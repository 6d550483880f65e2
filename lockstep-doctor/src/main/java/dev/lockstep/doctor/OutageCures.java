package dev.lockstep.doctor;

import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.ReplicationInfo;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** The cures for a server that does not serve. */
final class OutageCures {

    private OutageCures() {}

    /** The cure for a server that runs and says why it does not serve; empty for any other. */
    static Optional<String> whileItRuns(Server server) {
        String kill = switch (server.node().cause()) {
            case BUSY_SCRIPT -> "SCRIPT KILL";
            case BUSY_FUNCTION -> "FUNCTION KILL";
            default -> null;
        };
        if (kill != null) {
            return Optional.of(new Cure()
                    .then("This ends the script, unless it has written something:")
                    .then(server.line(kill))
                    .choice(
                            "If the answer is UNKILLABLE, wait for the script's end. Or stop the server, which loses what neither"
                                    + " its disk nor a replica has",
                            server.line("SHUTDOWN NOSAVE"))
                    .toString());
        }
        return server.node().cause() == ProblemCause.MAX_CLIENTS
                ? Optional.of(withoutFreeConnection(server))
                : Optional.empty();
    }

    static String withoutFreeConnection(Server server) {
        return new Cure()
                .then("Stop one of the programs that hold its connections; on its machine, ss -tnp dport = :"
                        + server.address().port() + " lists local ones")
                .choice(
                        "Or wait a minute for a free connection, and double the limit until the server restarts",
                        "for i in $(seq 60); do n=$(" + server.line("CONFIG GET maxclients")
                                + " | grep -x '[0-9][0-9]*') && " + server.line("CONFIG SET maxclients $((2 * n))")
                                + " | grep OK && break; sleep 1; done")
                .toString();
    }

    /** The ways back to a primary for a shard whose primary does not serve; empty if none is known. */
    static Optional<Cure> ofPrimary(ObservedFacts facts, ShardServers shard) {
        Server primary = shard.primary();
        if (primary == null || primary.node().reachable()) {
            return Optional.empty();
        }
        return whileItRuns(primary).map(Cure::of).or(() -> {
            // A server that refuses this user's login, or its address, may well serve others.
            boolean dead = primary.node().cause().mayBeDead();
            List<Server> replicas = shard.replicas().stream()
                    .filter(replica -> replica.node().reachable() && replica.keys() >= 0)
                    .toList();
            return !dead || replicas.stream().anyMatch(Server::isPrimary)
                    ? Optional.empty()
                    : replicas.stream()
                            .max(Comparator.comparing((Server replica) -> replica.keys() > 0)
                                    .thenComparingLong(OutageCures::offset))
                            .map(best -> restartOrPromote(facts, primary, best, replicas));
        });
    }

    private static long offset(Server replica) {
        ReplicationInfo info = replica.node().info();
        return info == null ? -1 : info.position().offset();
    }

    private static Cure restartOrPromote(ObservedFacts facts, Server primary, Server best, List<Server> replicas) {
        ReplicationInfo info = best.node().info();
        String missed = info == null || info.linkDownSeconds() < 0
                ? "what it has not replicated"
                : "what it has not replicated; its link has been down for " + info.linkDownSeconds() + " s";
        Optional<Sentinel> alone = facts.sentinels().stream()
                .filter(sentinel -> sentinel.view().reachable()
                        && Promotion.announce(facts, best.address()).isEmpty())
                .findFirst();
        return new Cure()
                .then("If no failover is under way, you must decide. Starting " + primary.where()
                        + " again loses nothing that its disk has. If it keeps nothing there, it comes back empty and empties its"
                        + " replicas")
                .choice(
                        "Or make sure that it stays down, and "
                                + (alone.isPresent()
                                        ? "have the sentinel choose a replica"
                                        : "promote " + best.where() + ", which has come furthest")
                                + ". That loses " + (alone.isPresent() ? "what that one has not replicated" : missed),
                        alone.map(sentinel -> Cure.of(failOver(facts, sentinel)))
                                .orElseGet(() -> promote(facts, best, replicas)));
    }

    /**
     * A sentinel needs no votes for this. It passes over replicas whose link has been down for ten times down-after-milliseconds,
     * and Valkey 9 counts the primary's outage too. So that setting is a day while the sentinel chooses. A sentinel that
     * dies meanwhile keeps the day in its file, so the line waits for it.
     */
    private static String failOver(ObservedFacts facts, Sentinel sentinel) {
        String group = Objects.requireNonNull(facts.deployment().primaryName());
        String failOver = facts.cli().atSentinel(sentinel.address(), "SENTINEL FAILOVER " + RedisCli.quoted(group));
        String usual = sentinel.group().text(SentinelRules.DOWN_AFTER);
        return usual.isEmpty()
                ? failOver
                : sentinel.set(SentinelRules.DOWN_AFTER, "86400000") + "; sleep 1; " + failOver + "; sleep 3; "
                        + sentinel.insist(SentinelRules.DOWN_AFTER, usual);
    }

    private static Cure promote(ObservedFacts facts, Server best, List<Server> replicas) {
        if (facts.isCluster()) {
            List<ShardServers> voters = facts.shards().stream()
                    .filter(shard -> !shard.shard().slots().isEmpty())
                    .toList();
            long answering = voters.stream()
                    .map(ShardServers::primary)
                    .filter(primary -> primary != null && primary.node().reachable())
                    .count();
            return Cure.of(best.line("CLUSTER FAILOVER " + (answering * 2 > voters.size() ? "FORCE" : "TAKEOVER")));
        }
        Cure lines = new Cure()
                .then(best.keeping(best.line("REPLICAOF NO ONE")))
                .then(Promotion.announce(facts, best.address()));
        replicas.stream()
                .filter(other -> !other.equals(best))
                .forEach(other -> lines.then(Promotion.follow(other, best.address())));
        return Promotion.addressed(facts, lines.then(Promotion.KEEP_ROLES));
    }
}
