package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Message;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BackupReportTest {
    private static final Instant NOW = Instant.parse("2026-01-05T10:00:00Z");

    private static Instant ago(Integer minutes) {
        return minutes == null ? null : NOW.minus(Duration.ofMinutes(minutes));
    }

    private static BackupReport report(Instant latest, BackupReport.Upload upload) {
        return BackupReport.of(
                "/b",
                new BackupReport.Content("redis://a", ago(999), latest, 1, 0, List.of()),
                upload,
                Duration.ofMinutes(10),
                NOW);
    }

    @ParameterizedTest
    @CsvSource({
        "500, 69, , false",
        "500, 71, , true",
        "500, 20, 9, false",
        "500, 20, 11, true",
        "5, , , false",
        "71, , , true"
    })
    void anUploadWithALagOfAnHourIsBehind(int since, Integer reaches, Integer failing, boolean isBehind) {
        BackupReport report = report(
                NOW,
                new BackupReport.Upload(
                        ago(since),
                        3_600,
                        ago(reaches),
                        ago(failing),
                        failing == null ? null : "it failed",
                        failing == null ? null : Message.verbatim("it failed")));

        assertThat(report.findings())
                .extracting(Finding::code)
                .isEqualTo(isBehind ? List.of("backup-upload-behind") : List.of());
        assertThat(report.summary())
                .endsWith(reaches == null ? "no restore point has been uploaded" : "uploaded up to " + ago(reaches));
    }

    @Test
    void aMomentInTheFutureIsNotTakenForANewOne() {
        assertThat(report(ago(-60), null).findings()).extracting(Finding::code).containsExactly("backup-in-future");
    }
}
