package dev.lockstep.watch.internal.monitor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.watch.Watching;
import dev.lockstep.watch.internal.alarm.AlarmFile;
import dev.lockstep.watch.internal.history.DataHistory;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.history.Range;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Loss;
import dev.lockstep.watch.internal.monitor.HistoryStore.Stored;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class HistoryTest {

    @TempDir
    Path folder;

    @Test
    void aFlappingNodeLeavesABoundedFileThatOpensWhole() throws IOException {
        History history = new History(History.Saved.EMPTY);
        long now = 0;
        for (int i = 0; i < 2 * History.MAX_SPANS; i++) {
            now += 50_000;
            history.recordState("shard", "node", i % 2 == 0 ? "replica" : "no-answer", now);
            history.recordLag(i, now);
            if (i % 10 == 0) {
                history.add(Event.of(now, Event.NO_ANSWER, "shard", "node"));
            }
            history.prune(Set.of("node"), now);
        }
        History.Saved saved = history.saved(now);
        assertThat(saved.spans()).hasSize(History.MAX_SPANS + 1);
        assertThat(saved.events()).hasSize(History.MAX_EVENTS);
        try (HistoryStore store = new HistoryStore(folder)) {
            store.save("../shop", Stored.of(saved, List.of(), List.of()));
            assertThat(store.load("../shop").history()).isEqualTo(saved);
            assertThat(store.load("../SHOP")).isEqualTo(Stored.EMPTY);
        }
        assertThat(Files.size(file())).isLessThan(2 << 20);
        history.prune(Set.of(), now);
        history.prune(Set.of(), now + Range.WEEK.millis + 1);
        assertThat(history.saved(now).spans()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "{\"format\":1,\"hist", "{\"format\":1}", "[]", "null"})
    void aDamagedFileIsSetAside(String content) throws IOException {
        try (HistoryStore store = new HistoryStore(folder)) {
            store.save("shop", Stored.EMPTY);
            Path file = Files.writeString(file(), content);
            assertThat(store.load("shop")).isEqualTo(Stored.EMPTY);
            assertThat(Path.of(file + ".damaged")).hasContent(content);
        }
    }

    /** Never change the sample: it stands for the files that users have. */
    private static String sample() throws IOException {
        return Files.readString(Path.of("src/test/resources/dev/lockstep/watch/history-format-1.json"));
    }

    private Stored opened(String content) throws IOException {
        try (HistoryStore store = new HistoryStore(folder)) {
            store.save("shop", Stored.EMPTY);
            Files.writeString(file(), content);
            return store.load("shop");
        }
    }

    @Test
    void theSamplesWithDataAndAlarmsOpen() throws IOException {
        Path samples = Path.of("src/test/resources/dev/lockstep/watch");
        Files.copy(samples.resolve("alarms-format-1.json"), folder.resolve("alarms.json"));
        assertThat(new AlarmFile(folder)
                        .load()
                        .receivers()
                        .get("slack 127.0.0.1:6482")
                        .waiting())
                .extracting(each -> each.alarm().finding().code())
                .containsExactly("data-lost", "replica-down");
        Files.delete(folder.resolve("alarms.json"));

        Stored stored = opened(Files.readString(samples.resolve("history-format-1-with-data.json")));
        DataHistory data = new DataHistory(stored.history().data());
        assertThat(data.losses()).extracting(Loss::keysBefore).containsExactly(100L);
        assertThat(data.columns(
                                Range.MINUTES,
                                Instant.parse("2026-12-30T01:57:00Z").toEpochMilli())
                        .get(0)
                        .keys())
                .startsWith(100)
                .endsWith(0);
        assertThat(stored.replicas())
                .extracting(ReplicaRules.KnownReplica::address)
                .containsExactly("127.0.0.1:6480");
        assertThat(Watching.codes(stored.alarmedIssues()))
                .contains("data-lost", "replica-down")
                .doesNotContain("no-fence");
    }

    @Test
    void theTextsOfEarlierReleasesStayInEnglish() throws IOException {
        Issue issue = opened(sample()).present().get(0);
        assertThat(issue.awaitsFailover()).isFalse();
        assertThat(issue.finding().seen()).isEqualTo("replica 10.0.0.1:6379 does not answer");
        assertThat(Json.inChinese(issue)).isEqualTo(Json.inEnglish(issue));
    }

    @Test
    void aLossOfAnEarlierReleaseKeepsItsIdentityAndIsTranslated() throws IOException {
        Path sample = Path.of("src/test/resources/dev/lockstep/watch/history-format-1-with-data.json");
        Stored stored = opened(Files.readString(sample));
        Issue issue = Issue.of(stored.history().data().losses().get(0).finding("shop"), Instant.EPOCH);

        assertThat(stored.own()).extracting(Issue::identity).contains(issue.identity());
        assertThat(issue.seen()).endsWith("was flushed: the key count dropped from 100 to 0");
        assertThat(Json.inChinese(issue).path("seen").asString()).endsWith("键数从 100 降为 0");
    }

    @Test
    void theAlarmsOfAnEarlierReleaseGetTheirLabels() throws IOException {
        Path sample = Path.of("src/test/resources/dev/lockstep/watch/alarms-format-1.json");
        Files.copy(sample, folder.resolve("alarms.json"));

        assertThat(new AlarmFile(folder)
                        .load()
                        .receivers()
                        .get("slack 127.0.0.1:6482")
                        .waiting())
                .extracting(each -> each.alarm().label())
                .containsExactly("error", "warn");
    }

    @Test
    void theStoredSeedsAreRead() throws IOException {
        Path sample = Path.of("src/test/resources/dev/lockstep/watch/history-format-1-with-seeds.json");

        assertThat(opened(Files.readString(sample)).seeds())
                .isEqualTo(new FallbackSeeds.Saved(
                        "[127.0.0.1:6493]",
                        List.of(),
                        Map.of("127.0.0.1:6493", "b4e65359b8f98f44886864dfd45fdb3e22d3e814")));
    }

    @Test
    void format1OpensAlsoWithFewerOrMoreFields() throws IOException {
        Stored stored = opened(sample());
        assertThat(file()).hasFileName("shop-fb54f3c5.json");
        assertThat(stored.history().spans()).extracting(History.Span::state).containsExactly("primary", "no-answer");
        assertThat(stored.history().events()).extracting(Event::outageMillis).containsExactly(2310L);
        assertThat(stored.history().lag()).containsOnlyKeys(Range.values());
        assertThat(Watching.codes(stored.present())).containsExactly("replica-down");
        assertThat(Watching.codes(stored.setUp())).containsExactly("few-sentinels");

        assertThat(opened(sample().replaceAll(",\"\\w+\":null", ""))).isEqualTo(stored);
        assertThat(opened(sample().replace("{", "{\"LATER\":[],"))).isEqualTo(stored);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            "severity":"warn"     | "severity":"warm"
            "code":"replica-down" | "code":null
            "present":[           | "present":[null,
            "spans":[             | "spans":[null,
            "HOUR":[              | "HOUR":[null,
            "state":"primary"     | "state":null
            "kind":"failover"     | "kind":null
            """)
    void aFileWithAnImpossibleValueIsDamaged(String good, String bad) throws IOException {
        assertThat(opened(sample().replace(good, bad))).isEqualTo(Stored.EMPTY);
    }

    @Test
    void thePictureGoesOnAfterTheClockIsSetBack() {
        History history = new History(History.Saved.EMPTY);
        long now = 10_000_000;
        history.recordState("shard", "node", "replica", now + 3_000_000);
        history.recordState("shard", "node", "primary", now + 3_600_000);
        history.recordLag(7, now + 3_600_000);
        history.recordState("shard", "node", "primary", now);
        History.Timeline picture = history.timeline(Range.HOUR, now + 1_000);
        assertThat(picture.nodes().get(0).spans())
                .containsExactly(new History.Timeline.Part(Instant.ofEpochMilli(now), picture.to(), "primary"));
        assertThat(picture.lag()).isEmpty();
    }

    @Test
    void aNewerFormatAndASecondWatchAreRefused() throws IOException {
        try (HistoryStore store = new HistoryStore(folder)) {
            store.save("shop", Stored.EMPTY);
            Files.writeString(file(), "{\"format\":2}");
            assertThatThrownBy(() -> store.load("shop")).hasMessageContaining("newer Lockstep version in format 2");
            assertThatThrownBy(() -> new HistoryStore(folder)).hasMessageContaining("in use by another lockstep watch");
        }
    }

    @Test
    void theFirstWatchKeepsItsLockWhenASecondOneInItsProcessIsRefused() throws Exception {
        try (HistoryStore store = new HistoryStore(folder)) {
            store.save("shop", Stored.EMPTY);
            assertThatThrownBy(() -> new HistoryStore(folder.resolve(".")))
                    .hasMessageContaining("in use by another lockstep watch");
            Process other = new ProcessBuilder(
                            Path.of(System.getProperty("java.home"), "bin", "java")
                                    .toString(),
                            "-cp",
                            System.getProperty("java.class.path"),
                            OtherProcess.class.getName(),
                            folder.resolve("lock").toString())
                    .redirectErrorStream(true)
                    .start();
            assertThat(other.getInputStream()).hasContent("locked");
            other.waitFor();
        }
        new HistoryStore(folder).close();
    }

    /** Says whether a file is locked. */
    static final class OtherProcess {
        public static void main(String[] arguments) throws IOException {
            try (FileChannel channel = FileChannel.open(Path.of(arguments[0]), StandardOpenOption.WRITE)) {
                System.out.print(channel.tryLock() == null ? "locked" : "free");
            }
        }
    }

    private Path file() throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            return files.filter(file -> file.toString().endsWith(".json"))
                    .findFirst()
                    .orElseThrow();
        }
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires Linux or macOS: POSIX file modes")
    void onlyItsOwnerCanReadIt() throws IOException {
        Path created = folder.resolve("history");
        try (HistoryStore store = new HistoryStore(created)) {
            store.save("shop", Stored.EMPTY);
        }
        try (Stream<Path> all = Files.walk(created)) {
            assertThat(all)
                    .hasSizeGreaterThan(2)
                    .allSatisfy(path -> assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
                            .as("%s", path)
                            .endsWith("------"));
        }
    }
}
