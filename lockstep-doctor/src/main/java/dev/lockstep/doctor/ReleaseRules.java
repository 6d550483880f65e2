package dev.lockstep.doctor;

import static dev.lockstep.doctor.Question.INFO;
import static dev.lockstep.doctor.Question.SETTINGS;

import dev.lockstep.doctor.Rule.Notes;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Whether the servers are of releases that work, and work together. */
final class ReleaseRules {

    static final List<Rule> ALL = List.of(
            Rule.of("releases-differ", Set.of(INFO), ReleaseRules::differ),
            Rule.of("known-bug", Set.of(INFO, SETTINGS), ReleaseRules::knownBugs));

    private static final Comparator<ServerVersion> BY_LINE =
            Comparator.comparingInt(ServerVersion::major).thenComparingInt(ServerVersion::minor);

    private ReleaseRules() {}

    private static void differ(ObservedFacts facts, Notes notes) {
        for (ShardServers shard : facts.shards()) {
            for (Server server : shard.all().toList()) {
                shard.all()
                        .filter(other -> !canFollow(release(server), release(other)))
                        .max(Comparator.comparing(ReleaseRules::release, BY_LINE))
                        .ifPresent(other -> cannotFollow(server, other, notes));
            }
        }
    }

    /** Whether a replica loads the snapshots of a primary. Redis up to 7.2 and Valkey up to 8.1 write a format that both products read. */
    static boolean canFollow(ServerVersion replica, ServerVersion primary) {
        boolean isNoOlder = BY_LINE.compare(replica, primary) >= 0;
        if (replica.isValkey() == primary.isValkey()) {
            return isNoOlder;
        }
        boolean hasOwnFormat = primary.isValkey() ? primary.atLeast(8, 2) : primary.atLeast(7, 3);
        return !hasOwnFormat && (isNoOlder || replica.atLeast(7, 2));
    }

    private static void cannotFollow(Server server, Server other, Notes notes) {
        ServerVersion own = release(server);
        ServerVersion theirs = release(other);
        notes.warn(
                server.where(),
                server.where() + " cannot follow " + other.where() + ": it runs " + name(own) + ", and that one runs "
                        + name(theirs),
                "It cannot read what that server sends, and stays without data while that one is the primary",
                own.product().equals(theirs.product())
                        ? "Update replicas first, the primary last, and this one now"
                        : "Run one product on all servers. Redis from 7.4 on and Valkey from 9.0 on have formats of their own");
    }

    private static ServerVersion release(Server server) {
        return server.info().version();
    }

    /** Such as {@code Redis 7.0.15}. */
    private static String name(ServerVersion release) {
        return (release.isValkey() ? "Valkey" : "Redis") + " " + release.major() + "." + release.minor() + "."
                + release.patch();
    }

    private static void knownBugs(ObservedFacts facts, Notes notes) {
        Map<ServerVersion, Set<Place>> places = new LinkedHashMap<>();
        Map<ServerVersion, Set<KnownBug>> bugs = new LinkedHashMap<>();
        for (KnownBug bug : KnownBug.ALL) {
            concerned(bug, facts).filter(each -> bug.isIn(each.release())).forEach(each -> {
                places.computeIfAbsent(each.release(), release -> new LinkedHashSet<>())
                        .add(each.where());
                bugs.computeIfAbsent(each.release(), release -> new LinkedHashSet<>())
                        .add(bug);
            });
        }
        places.forEach((release, where) -> {
            Set<KnownBug> its = bugs.getOrDefault(release, Set.of());
            ServerVersion fixedIn = its.stream()
                    .map(KnownBug::fixedIn)
                    .max(Comparator.comparingInt(ServerVersion::patch))
                    .orElse(release);
            notes.add(
                    its.stream()
                            .map(KnownBug::severity)
                            .max(Comparator.naturalOrder())
                            .orElse(Severity.NOTE),
                    where.size() == 1 ? where.iterator().next() : Place.DEPLOYMENT,
                    name(release) + " has known bugs, and runs on "
                            + where.stream().map(Place::name).collect(Collectors.joining(", ")),
                    its.stream().map(KnownBug::what).collect(Collectors.joining(". ")),
                    "Update to " + name(fixedIn) + " or later: replicas first, the primary last");
        });
    }

    private record Running(Place where, ServerVersion release) {}

    private static Stream<Running> concerned(KnownBug bug, ObservedFacts facts) {
        return bug.sentinels()
                ? facts.sentinels().stream()
                        .map(sentinel ->
                                new Running(sentinel.where(), sentinel.info().version()))
                : facts.servers().filter(bug.shows()).map(server -> new Running(server.where(), release(server)));
    }
}
