package dev.lockstep.ops;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.ops.Installation.Kind;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The services of the installed package, started by their units' own lines, but without systemd. */
@Tag("long")
@EnabledIfSystemProperty(named = "lockstep.services", matches = "true")
class ServicesIT {
    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final String SYNC = "lockstep-sync@.service";

    @TempDir
    Path folder;

    private final List<Process> started = new ArrayList<>();

    @AfterEach
    void end() throws InterruptedException {
        for (Process process : started) {
            process.destroyForcibly().waitFor();
        }
    }

    private Process start(Installation installed, String unit, String log) throws IOException {
        String line = Files.readString(installed.prefix().resolve("lib/systemd/system/" + unit))
                .replaceFirst("(?s).*\nExecStart=([^\n]*).*", "$1")
                .replace("%i", "standby")
                .replace("/etc/lockstep/", "");
        Process process = installed
                .shell("exec " + line)
                .redirectOutput(folder.resolve(log).toFile())
                .start();
        started.add(process);
        return process;
    }

    private String address(String log, String logged) throws IOException {
        await().atMost(BOUND)
                .untilAsserted(() -> assertThat(folder.resolve(log)).content().contains(logged));
        return Files.readString(folder.resolve(log)).replaceFirst("(?s).*?(http://[\\d.:]+).*", "$1");
    }

    private static JsonNode copy(String watch) throws IOException {
        try (InputStream state = URI.create(watch + "/api/v1/state").toURL().openStream()) {
            return new JsonMapper().readTree(state).at("/copies/0");
        }
    }

    private static void awaitLive(String watch) {
        await().atMost(BOUND).untilAsserted(() -> {
            JsonNode copy = copy(watch);
            assertThat(copy.path("reached").asBoolean(false)).isTrue();
            assertThat(copy.at("/state/phase").asString("")).isEqualTo("live");
        });
    }

    @Test
    void aBackupEndsWellOnTerm() throws Exception {
        Installation installed = new Installation(Kind.DEB, folder);
        try (LocalDeployment source = LocalRedis.standalone().start()) {
            Files.writeString(
                    folder.resolve("backup-standby.yaml"),
                    "dir: state\nfrom: " + source.uri() + "?connectTimeout=5000ms");
            Process backup = start(installed, "lockstep-backup@.service", "backup.log");
            address("backup.log", "The backup is sound");

            backup.destroy();

            await().atMost(BOUND).until(() -> !backup.isAlive());
            assertThat(backup.exitValue()).isZero();
        }
    }

    @Test
    void aCopyThatIsKilledContinuesAndWatchSeesIt() throws Exception {
        Installation installed = new Installation(Kind.DEB, folder);
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("SET", "count", "1");
            String slow = "?connectTimeout=5000ms";
            String config = "from: " + source.uri() + slow + "\nto: " + target.uri() + slow + "\nlisten: ";
            Files.writeString(folder.resolve("sync-standby.yaml"), config + 0);
            Process first = start(installed, SYNC, "first.log");
            String url = address("first.log", ": live");
            Files.writeString(
                    folder.resolve("sync-standby.yaml"),
                    config + URI.create(url).getPort());
            Files.writeString(
                    folder.resolve("watch.yaml"), "deployments: " + source.uri() + "\ncopy: " + url + "\nlisten: 0");
            start(installed, "lockstep-watch.service", "watch.log");
            String watch = address("watch.log", "The page is at");
            awaitLive(watch);

            first.destroyForcibly().waitFor();
            source.primary().command("INCR", "count");
            await().atMost(BOUND).until(() -> !copy(watch).path("reached").asBoolean(true));
            Process second = start(installed, SYNC, "second.log");
            awaitLive(watch);
            await().atMost(BOUND).until(() -> "2".equals(target.primary().command("GET", "count")));
            assertThat(String.valueOf(source.primary().command("INFO", "stats")))
                    .contains("sync_full:1\r");

            second.destroy();
            await().atMost(BOUND).until(() -> !second.isAlive());
            assertThat(second.exitValue()).isZero();
            assertThat(folder.resolve("second.log")).content().contains("The next run resumes from there");
        }
    }
}
