package dev.lockstep.watch.internal.web;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Compares the sentences that Java makes for the page with their Chinese catalogues. sentences.js explains the form of those. */
class PageSentencesTest {

    private static final Path PAGE = Path.of("src/main/resources/dev/lockstep/watch/page");
    private static final Path UNTRANSLATED = Path.of("src/test/resources/dev/lockstep/watch/untranslated.txt");

    /** One template of a catalogue. The sources do not have an assembled one, but its parts. */
    private record Entry(boolean assembled, String english, String chinese) {}

    private static final Set<String> MADE = new LinkedHashSet<>();
    private static final List<Entry> ENTRIES = new ArrayList<>();
    private static List<String> untranslated;

    @BeforeAll
    static void read() throws IOException {
        MADE.addAll(Sentences.in(sources("doctor", ".*")));
        MADE.addAll(Sentences.in(sources(
                "watch",
                "(?!(AccessPolicy|StateEndpoints|Page|WatchMeters|WatchSettings|WebServer|HistoryStore)$).*")));
        MADE.addAll(
                Sentences.in(
                        sources(
                                "topology",
                                "PrimaryCapabilities|AdminConnection|AnnouncedAddress|ConnectionStyle|Credentials|Diagnosis|Electorate|FileText"
                                        + "|ReplicationLoginDecision|HandshakeTimeouts|HostAddresses|DnsLookup|InfoText|ProblemText|Node|NodeProbe|SingleShard|PrimaryDecision"
                                        + "|ProbeConnection|Problem|Promise|SecretFile|SentinelProbe|ServerProbe|Shard|TopologyWatcher")));
        MADE.addAll(
                Sentences.in(
                        sources(
                                "sync",
                                "PsyncConnection|PsyncRefusal|PsyncSource|RetryLaterException|ServerLinkOpener|ShardReceiver|ShardNodes")));
        MADE.addAll(
                Sentences.in(
                        sources(
                                "sync",
                                "ClosedFileUploader|BackupMetadataReader|ChecksummedText|SourceHealth|AbandonmentWatcher|StaleMarkerFile")));
        MADE.addAll(Sentences.passedTo("describe", sources("sync", "StoppedCopyDetector")));
        MADE.addAll(Sentences.passedTo(
                "RetryLaterException|unanswered|noReplyError|slotsMoving|SlotsMovedException|WriteFailure|reportBlocked|reportTransientFailure|onTransientFailure|onSessionFailed|startOver",
                sources("sync", ".*")));
        MADE.addAll(Sentences.passedTo("blockedReason", sources("sync", "ShardCopy")));
        MADE.addAll(Sentences.passedTo("Comparison", sources("cli", "PeriodicComparison")));

        Pattern entry = Pattern.compile("(?m)^(\\+ )?(\\S.*)\\n +(.+)");
        for (String file : Page.FILES) {
            if (file.startsWith("zh-")) {
                entry.matcher(Files.readString(PAGE.resolve(file)))
                        .results()
                        .forEach(row -> ENTRIES.add(new Entry(row.group(1) != null, row.group(2), row.group(3))));
            }
        }
        untranslated = Files.readAllLines(UNTRANSLATED).stream()
                .filter(line -> !line.isEmpty() && !line.startsWith("## "))
                .toList();
    }

    @Test
    void each_sentence_has_a_translation() {
        List<String> missing = new ArrayList<>(MADE);
        missing.removeAll(untranslated);
        missing.removeAll(ENTRIES.stream().map(Entry::english).toList());

        assertThat(missing)
                .withFailMessage(
                        "Translate these in a zh-*.js of %s. A command, or a text that the page never shows, goes into %s:%n%s",
                        PAGE, UNTRANSLATED, String.join("\n", missing))
                .isEmpty();
    }

    @Test
    void each_translation_has_a_sentence() {
        List<String> unused = Stream.concat(
                        ENTRIES.stream().filter(entry -> !entry.assembled()).map(Entry::english), untranslated.stream())
                .filter(english -> !MADE.contains(english))
                .toList();

        assertThat(unused)
                .withFailMessage("No source has these any more. Change or remove them:%n%s", String.join("\n", unused))
                .isEmpty();
        assertThat(ENTRIES).extracting(Entry::english).doesNotHaveDuplicates();
    }

    @Test
    void each_translation_keeps_all_figures_and_names() {
        assertThat(ENTRIES).allSatisfy(entry -> {
            int blanks = all("\\{}", entry.english()).size();
            assertThat(all("\\{\\d*}", entry.chinese()))
                    .containsExactlyInAnyOrderElementsOf(IntStream.rangeClosed(1, blanks)
                            .mapToObj(n -> "{" + n + "}")
                            .toList());
            assertThat(all("\\d+", entry.chinese())).containsAll(all("\\d+", entry.english()));
        });
    }

    private static List<String> all(String pattern, String text) {
        return Pattern.compile(pattern)
                .matcher(text)
                .results()
                .map(MatchResult::group)
                .toList();
    }

    private static List<Path> sources(String module, String names) throws IOException {
        try (Stream<Path> walk = Files.walk(Path.of("../lockstep-" + module, "src/main/java"))) {
            return walk.filter(file -> file.toString().endsWith(".java"))
                    .filter(file ->
                            file.getFileName().toString().replace(".java", "").matches(names))
                    .sorted()
                    .toList();
        }
    }
}
