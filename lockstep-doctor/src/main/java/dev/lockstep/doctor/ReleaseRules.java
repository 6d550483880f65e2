package dev.lockstep.doctor;

import static dev.lockstep.doctor.Question.INFO;
import static dev.lockstep.doctor.Question.SETTINGS;

import dev.lockstep.doctor.Rule.Notes;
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

    private ReleaseRules() {}

    private static void differ(ObservedFacts facts, Notes notes) {
        for (ShardServers shard : facts.shards()) {
            for (Server server : shard.all().toList()) {
                shard.all()
                        .filter(other -> !release(server).canFollow(release(other)))
                        .max(Comparator.comparingInt(other -> release(other).line()))
                        .ifPresent(other -> cannotFollow(server, other, notes));
            }
        }
    }

    private static void cannotFollow(Server server, Server other, Notes notes) {
        Release own = release(server);
        Release theirs = release(other);
        notes.warn(
                server.where(),
                server.where() + " cannot follow " + other.where() + ": it runs " + own + ", and that one runs "
                        + theirs,
                "It cannot read what that server sends, and stays without data while that one is the primary",
                own.product().equals(theirs.product())
                        ? "Update replicas first, the primary last, and this one now"
                        : "Run one product on all servers. Redis from 7.4 on and Valkey from 9.0 on have formats of their own");
    }

    private static Release release(Server server) {
        return Release.of(server.info());
    }

    private static void knownBugs(ObservedFacts facts, Notes notes) {
        Map<Release, Set<Place>> places = new LinkedHashMap<>();
        Map<Release, Set<KnownBug>> bugs = new LinkedHashMap<>();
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
            Release fixedIn =
                    its.stream().map(KnownBug::fixedIn).max(Release.BY_PATCH).orElse(release);
            notes.add(
                    its.stream()
                            .map(KnownBug::severity)
                            .max(Comparator.naturalOrder())
                            .orElse(Severity.NOTE),
                    where.size() == 1 ? where.iterator().next() : Place.DEPLOYMENT,
                    release + " has known bugs, and runs on "
                            + where.stream().map(Place::name).collect(Collectors.joining(", ")),
                    its.stream().map(KnownBug::what).collect(Collectors.joining(". ")),
                    "Update to " + fixedIn + " or later: replicas first, the primary last");
        });
    }

    private record Running(Place where, Release release) {}

    private static Stream<Running> concerned(KnownBug bug, ObservedFacts facts) {
        return bug.sentinels()
                ? facts.sentinels().stream().map(sentinel -> new Running(sentinel.where(), Release.of(sentinel.info())))
                : facts.servers().filter(bug.shows()).map(server -> new Running(server.where(), release(server)));
    }
}
