package dev.lockstep.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** The dependencies between the packages of lockstep-sync and lockstep-format, as docs/internals/sync.md lists them. */
class SyncLayoutTest {

    /** The packages of each group. Each uses only itself and those after it. */
    private static final Map<String, List<String>> PACKAGES = Map.of(
            "copy", List.of("lifecycle", "cutover", "preflight", "psync", "keywise", "promotion", "copier"),
            "backup", List.of("load", "recorder", "memory", "archive"),
            "verify", List.of("live", "run", "recheck", "scan", "content", "side"),
            "transfer", List.of("apply", "proof", "source", "state", "target", "spool", "server"),
            "format", List.of("file", "command", "rdb", "key", "failure"));

    private static final Map<String, Set<String>> GROUPS_BELOW = Map.of(
            "copy", Set.of("transfer", "format"),
            "backup", Set.of("transfer", "format"),
            "verify", Set.of("transfer", "format"),
            "transfer", Set.of("format"),
            "format", Set.of());

    private static final Set<String> JOBS = Set.of("preflight", "psync", "keywise", "promotion", "load", "recorder");

    private static final Pattern INTERNAL_TYPE = Pattern.compile(
            "dev[./]lockstep[./](?:sync[./]internal[./](\\w+)|format[./]internal)[./]([a-z]\\w*)[./][A-Z]");

    /** Of the topology, the formats need values and texts, but nothing that connects. */
    private static final Pattern ALLOWED_IN_FORMATS = Pattern.compile("java\\.(io|lang|math|security|time|util)\\..*"
            + "|java\\.nio\\.(\\w+|(charset|file)\\..*|channels\\.(Channels|FileChannel))"
            + "|org\\.jspecify\\..*|io\\.netty\\.buffer\\..*|dev\\.lockstep\\.format\\..*"
            + "|dev\\.lockstep\\.topology\\.(Message|SlotRange|internal\\.(Causes|CutOverMarks|ErrorCode|KeyNames|KeySlot"
            + "|OutOfMemory|Plural|ServerVersion|SlotMigration))");

    private static final Pattern IMPORT = Pattern.compile("(?m)^import (?:static )?([\\w.]+);");

    private record Place(String group, String name) {
        static Place of(MatchResult match) {
            return new Place(match.group(1) == null ? "format" : match.group(1), match.group(2));
        }

        int rank() {
            return PACKAGES.get(group).indexOf(name);
        }
    }

    @Test
    void eachInternalTypeIsInAListedPackage() {
        List<Path> types = sources("lockstep-sync/", "lockstep-format/").stream()
                .filter(file -> Repository.name(file).contains("/internal/") && !file.endsWith("package-info.java"))
                .toList();
        assertThat(types)
                .allMatch(file -> INTERNAL_TYPE.matcher(Repository.name(file)).find())
                .allMatch(file ->
                        file.resolveSibling("package-info.java").toFile().isFile());
        assertThat(types.stream()
                        .flatMap(file -> placesIn(Repository.name(file)).stream())
                        .distinct())
                .containsExactlyInAnyOrderElementsOf(PACKAGES.keySet().stream()
                        .flatMap(group -> PACKAGES.get(group).stream().map(name -> new Place(group, name)))
                        .toList());
    }

    @Test
    void aGroupUsesOnlyThoseBelowIt() {
        assertThat(uses((from, to) -> !from.group.equals(to.group)
                        && !GROUPS_BELOW.get(from.group).contains(to.group)))
                .isEmpty();
    }

    @Test
    void aPackageUsesOnlyThoseAfterItInItsGroup() {
        assertThat(uses((from, to) -> from.group.equals(to.group) && to.rank() < from.rank()))
                .isEmpty();
    }

    @Test
    void theJobsDoNotNameEachOther() {
        assertThat(uses((from, to) -> !from.equals(to) && JOBS.contains(from.name) && JOBS.contains(to.name)))
                .isEmpty();
    }

    @Test
    void theSourceAndTheTargetDoNotNameEachOther() {
        Set<String> ofTarget = Set.of("apply", "state", "target");
        assertThat(uses((from, to) -> (from.name.equals("source") && ofTarget.contains(to.name))
                        || (ofTarget.contains(from.name) && to.name.equals("source"))))
                .isEmpty();
    }

    @Test
    void theFormatsUseNoSocket() {
        assertThat(sources("lockstep-format/").stream()
                        .flatMap(file -> IMPORT.matcher(Repository.read(file)).results())
                        .map(match -> match.group(1))
                        .distinct())
                .isNotEmpty()
                .allMatch(ALLOWED_IN_FORMATS.asMatchPredicate());
    }

    @Test
    void noOtherModuleNamesTheirInternals() {
        List<Path> others = new ArrayList<>(Repository.mainSources());
        others.removeAll(sources("lockstep-sync/", "lockstep-format/"));
        assertThat(others)
                .isNotEmpty()
                .allMatch(file -> placesIn(Repository.read(file)).isEmpty());
    }

    /** Describes each use of one internal package by a file of another that meets a condition. */
    private static List<String> uses(BiPredicate<Place, Place> condition) {
        List<String> found = new ArrayList<>();
        for (Path file : sources("lockstep-sync/", "lockstep-format/")) {
            for (Place from : placesIn(Repository.name(file))) {
                placesIn(Repository.read(file)).stream()
                        .filter(to -> condition.test(from, to))
                        .forEach(to -> found.add(file.getFileName() + " in " + from + " uses " + to));
            }
        }
        return found;
    }

    private static Set<Place> placesIn(String text) {
        return INTERNAL_TYPE.matcher(text).results().map(Place::of).collect(Collectors.toSet());
    }

    private static List<Path> sources(String... modules) {
        return Repository.mainSources().stream()
                .filter(file -> List.of(modules).stream().anyMatch(Repository.name(file)::startsWith))
                .toList();
    }
}
