package dev.lockstep.doctor;

import static dev.lockstep.doctor.Query.INFO;
import static dev.lockstep.doctor.Query.SETTINGS;

import dev.lockstep.doctor.Rule.Reporter;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Health check rules on known bugs in the servers' versions, and on their compatibility. */
final class ReleaseRules {

    static final List<Rule> ALL = List.of(
            Rule.ofConfig("releases-differ", Set.of(INFO), ReleaseRules::releasesDiffer),
            Rule.ofConfig("known-bug", Set.of(INFO, SETTINGS), ReleaseRules::knownBugs));

    private static final Comparator<ServerVersion> BY_MAJOR_MINOR =
            Comparator.comparingInt(ServerVersion::major).thenComparingInt(ServerVersion::minor);

    private ReleaseRules() {}

    private static void releasesDiffer(ObservedFacts facts, Reporter reporter) {
        for (ShardServers shard : facts.shards()) {
            for (Server server : shard.all().toList()) {
                shard.all()
                        .filter(other -> !canFollow(release(server), release(other)))
                        .max(Comparator.comparing(ReleaseRules::release, BY_MAJOR_MINOR))
                        .ifPresent(other -> reportCannotFollow(server, other, reporter));
            }
        }
    }

    /** Whether a replica loads the snapshots of a primary. Redis up to 7.2 and Valkey up to 8.1 write a format that both products read. */
    static boolean canFollow(ServerVersion replica, ServerVersion primary) {
        boolean isNoOlder = BY_MAJOR_MINOR.compare(replica, primary) >= 0;
        if (replica.isValkey() == primary.isValkey()) {
            return isNoOlder;
        }
        boolean hasOwnFormat = primary.isValkey() ? primary.atLeast(8, 2) : primary.atLeast(7, 3);
        return !hasOwnFormat && (isNoOlder || replica.atLeast(7, 2));
    }

    private static void reportCannotFollow(Server server, Server other, Reporter reporter) {
        ServerVersion own = release(server);
        ServerVersion theirs = release(other);
        reporter.warn(
                server.where(),
                Message.of("doctor.releases-differ", server.where(), other.where(), name(own), name(theirs)),
                Message.of("doctor.releases-differ.risk"),
                own.product().equals(theirs.product())
                        ? Message.of("doctor.releases-differ.upgrade")
                        : Message.of("doctor.releases-differ.product"));
    }

    private static ServerVersion release(Server server) {
        return server.info().version();
    }

    /** Such as {@code Redis 7.0.15}. */
    private static String name(ServerVersion release) {
        return (release.isValkey() ? "Valkey" : "Redis") + " " + release.major() + "." + release.minor() + "."
                + release.patch();
    }

    /** Reports one finding per affected version, with all of its bugs and the servers that run it. */
    private static void knownBugs(ObservedFacts facts, Reporter reporter) {
        KnownBug.ALL.stream()
                .flatMap(bug -> candidates(bug, facts))
                .filter(each -> each.bug().isPresentIn(each.release()))
                .collect(Collectors.groupingBy(Exposure::release, LinkedHashMap::new, Collectors.toList()))
                .forEach((release, exposures) -> reportBugs(release, exposures, reporter));
    }

    private static void reportBugs(ServerVersion release, List<Exposure> exposures, Reporter reporter) {
        List<Location> where =
                exposures.stream().map(Exposure::where).distinct().toList();
        List<KnownBug> bugs = exposures.stream().map(Exposure::bug).distinct().toList();
        KnownBug worst = Collections.max(bugs, Comparator.comparing(KnownBug::severity));
        KnownBug lastFixed = Collections.max(
                bugs, Comparator.comparingInt(bug -> bug.fixedIn().patch()));
        Message servers = where.stream().map(Location::label).collect(Message.joining(Separator.COMMA));
        reporter.add(
                worst.severity(),
                where.size() == 1 ? where.getFirst() : Location.DEPLOYMENT,
                Message.of("doctor.known-bug", name(release), servers),
                bugs.stream().map(KnownBug::description).collect(Message.joining(Separator.PERIOD)),
                FixText.of(Message.of("doctor.known-bug.fix", name(lastFixed.fixedIn()))));
    }

    private record Exposure(KnownBug bug, Location where, ServerVersion release) {}

    /** The servers to which the bug would apply if they ran an affected version. */
    private static Stream<Exposure> candidates(KnownBug bug, ObservedFacts facts) {
        if (bug.affectsSentinels()) {
            return facts.sentinels().stream()
                    .map(each -> new Exposure(bug, each.where(), each.info().version()));
        }
        return facts.servers().filter(bug.affects()).map(each -> new Exposure(bug, each.where(), release(each)));
    }
}
