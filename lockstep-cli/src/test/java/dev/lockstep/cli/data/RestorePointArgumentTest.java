package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.Restore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.TypeConversionException;

class RestorePointArgumentTest {

    private static RestorePointArgument until(String text) {
        return new RestorePointArgument.Converter(() -> Instant.parse("2026-12-22T15:40:00Z")).convert(text);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "2026-12-22T14:10:00Z",
                "2026-12-22t14:10z",
                "2026-12-22 15:10 +01:00",
                "2026-12-22 15:10+01",
                "2026-12-22 22:10:00 +0800",
                "2026-12-22 14:10:00 UTC",
                "2026-12-22T09:10:00,000-05:00",
                "2026-12-22T15:10:00.000+01:00",
                "2026-12-22T14:10:00Z (1797948600.000)",
                "20261222T141000Z",
                "1797948600",
                "1797948600.0004",
                "@1797948600",
                "1797948600000",
                "2026-12-22 14:10 GMT",
                "2026-12-22 19:40 UTC+5:30",
                "2026-12-22 15:10 CET",
                "2026-12-22 15:10 Europe/Berlin",
                "2026-12-22 9:10 am america/new_york",
                "Tue Dec 22 14:10:00 UTC 2026",
                "Tue Dec 22 17:10:00 +03 2026",
                "Tue Dec 22 03:10:00 PM CET 2026",
                "Tue 22 Dec 2026 09:10:00 AM EST",
                "Tue 22 Dec 14:10:00 GMT 2026",
                "Wed Dec 23 12:10:00 AM +10 2026",
                "Tue Dec 22 12:10:00 PM -02 2026",
                "Tue, 22 Dec 2026 15:10:00 +0100",
                "Tue Dec 22 15:10:00 2026 +0100",
                "Tue 2026-12-22 23:10:00 JST",
                "December 22, 2026 2:10 PM UTC",
                "90 minutes ago",
                "90m ago",
                "1h30m ago",
                "1.5 hours ago",
                "an hour 30 min ago",
                "5400 s ago"
            })
    void oneTimeHasManyForms(String text) {
        assertThat(until(text).time()).isEqualTo("2026-12-22T14:10:00Z");
    }

    @ParameterizedTest
    @CsvSource({
        "Thu Jul  2 15:10:00 CEST 2026, 2026-07-02T13:10:00Z",
        "2026-07-02 15:10 Europe/Berlin, 2026-07-02T13:10:00Z",
        "2026-07-02 15:10 GMT, 2026-07-02T15:10:00Z",
        "2026-07-02 15:10 BST, 2026-07-02T14:10:00Z",
        "2026-07-02 06:10 PDT, 2026-07-02T13:10:00Z",
        "2026-10-25 02:30 CEST, 2026-10-25T00:30:00Z",
        "2026-10-25 02:30 CET, 2026-10-25T01:30:00Z",
        "2026-12-22T14:10:07.089Z, 2026-12-22T14:10:07.089Z",
        "1797948607089, 2026-12-22T14:10:07.089Z",
        "2 days ago, 2026-12-20T15:40:00Z"
    })
    void seasonsAndFractionsCount(String text, String time) {
        assertThat(until(text).time()).isEqualTo(time);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "2026-12-22T14:10:00 | Add one, as in '2026-12-22T14:10 UTC'",
                "Tue Dec 22 02:10:00 PM 2026 | Add one, as in '2026-12-22T14:10 UTC'",
                "2026-12-22 | not a timestamp with a time zone",
                "14:10 UTC | not a timestamp with a time zone",
                "20261222 | not a timestamp with a time zone",
                "202612221410 | not a timestamp with a time zone",
                "'' | not a timestamp with a time zone",
                "10m | '10 minutes ago'",
                "2 months ago | '10 minutes ago'",
                "01/02/2026 14:10 UTC | not a timestamp with a time zone",
                "Tue Dec 22 19:40:00 IST 2026 | Asia/Kolkata, Europe/Dublin",
                "2026-12-22 22:10 CST | America/Chicago, Asia/Shanghai",
                "2026-12-22 06:10 PST | America/Los_Angeles or Asia/Manila",
                "2026-07-02 15:10 CET | Use 2026-07-02T15:10+01:00 or 2026-07-02T15:10+02:00",
                "2026-10-25 02:30 Europe/Berlin | is ambiguous because of a clock change in Europe/Berlin."
                        + " Use 2026-10-25T02:30+02:00 or 2026-10-25T02:30+01:00",
                "2026-03-29 02:30 Europe/Berlin | does not exist",
                "Mon Dec 22 14:10:00 UTC 2026 | is a Tuesday",
                "2026-12-22 15:10 Europe/Berlim | unknown time zone",
                "2026-02-30 15:10 UTC | is not a valid time",
                "2026-12-22 15:10:61 UTC | is not a valid time",
                "2026-12-22 15:10 +25 | is not a valid time",
                "2026-12-22 15:10 PM UTC | from 1 to 12"
            })
    void aRefusalSaysHowToWriteIt(String text, String words) {
        assertThatThrownBy(() -> until(text))
                .isInstanceOf(TypeConversionException.class)
                .hasMessageContaining(words);
    }

    @ParameterizedTest
    @ValueSource(strings = {"latest", "now"})
    void aWordMeansTheLatestMomentUnlessOneHasThatName(String word, @TempDir Path temp) throws IOException {
        Path stored = Path.of("../lockstep-sync/src/test/resources/backup-format-1");
        Path folder = temp.resolve("backup");
        try (Stream<Path> files = Files.walk(stored)) {
            for (Path file : files.toList()) {
                Files.copy(file, folder.resolve(stored.relativize(file)));
            }
        }
        assertThat(until(word).resolve(folder, false).time())
                .isEqualTo(Restore.latest(folder).time());

        Files.move(folder.resolve("exact/marked"), folder.resolve("exact").resolve(word));

        assertThat(until(word).resolve(folder, false).time())
                .isEqualTo(Restore.named(folder, word).time())
                .isNotEqualTo(Restore.latest(folder).time());
    }
}
