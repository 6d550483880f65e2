package dev.lockstep.cli.operate;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Child;
import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.watch.Access;
import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.StatusServer;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What {@code watch} serves and sends of a deployment, a copy and a backup. */
@Tag("long")
class WatchCommandIT {
    private static final Duration BOUND = Duration.ofSeconds(90);

    private static final CopyState COPY = new CopyState(
            1,
            "from",
            "to",
            "live",
            null,
            7L,
            null,
            0L,
            0L,
            null,
            new CopyState.Comparison(Instant.EPOCH, "equal", 9, 0, null),
            null,
            null);

    @TempDir
    private Path temp;

    private static String get(URI page, String path) throws IOException {
        try (InputStream body = page.resolve(path).toURL().openStream()) {
            return new String(body.readAllBytes(), UTF_8);
        }
    }

    @Test
    void itsJsonItsAlarmsAndItsMetersAreAsReleased() throws Exception {
        try (LocalDeployment group = LocalRedis.sentinel()
                        .replicas(2)
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                StatusServer copy = StatusServer.ofCopy(Access.of("0", null), () -> COPY, registry -> {})) {
            String uri = group.uri().replace("#", "?connectTimeout=5000ms&socketTimeout=5000ms#");
            Run backup = Run.of("backup", "--from", uri, "--dir", temp + "/backup", "--once");
            assertThat(backup.code()).as(backup.err()).isZero();
            Path alarms = Files.createFile(temp.resolve("alarms"));
            try (Child watch = Child.start(
                    temp,
                    Map.of(),
                    "watch",
                    "shop=" + group.uri(),
                    "--copy=standby=" + copy.uri(),
                    "--backup=nightly=" + temp.resolve("backup"),
                    "--backup-age=1ms",
                    "--listen=0",
                    "--history=" + temp.resolve("history"),
                    "--alarm-command=cat >> '" + alarms + "'")) {
                String first = watch.line();
                assertThat(first).as(watch.err()).startsWith("The page is at ");
                URI page = URI.create(first.substring(first.lastIndexOf(' ') + 1));
                await().atMost(BOUND).until(() -> get(page, "metrics").contains("lockstep_replica_lag_seconds{"));

                group.primary().kill();

                await().atMost(BOUND).untilAsserted(() -> assertServed(page, alarms));
                assertThat(watch.end("TERM")).isZero();
            }
        }
    }

    private static void assertServed(URI page, Path alarms) throws IOException {
        String metrics = get(page, "metrics");
        assertThat(metrics)
                .contains(
                        "last_outage_seconds{",
                        "replica_lag_seconds{",
                        "replica_lag_bytes{",
                        "backup_age_seconds{",
                        "verify_different{");
        String state = get(page, "api/v1/state");
        assertThat(state)
                .contains("replica-down", "backup-old")
                .doesNotContain("\"examined\":false", "\"reached\":false");
        String replicationId = get(page, "api/v1/history?deployment=shop&range=5m");
        assertThat(replicationId).contains("\"failover\"", "\"millis\"");
        Optional<String> alarm = Files.readAllLines(alarms).stream()
                .filter(line -> line.contains("backup-old") && line.endsWith("}}"))
                .findFirst();
        assertThat(alarm).isPresent();
    }
}
