package dev.lockstep.watch.internal.alarm;

import static dev.lockstep.watch.internal.alarm.Findings.error;
import static dev.lockstep.watch.internal.alarm.Findings.warning;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.watch.Watching;
import dev.lockstep.watch.internal.io.Http;
import dev.lockstep.watch.internal.io.HttpReply;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Issue;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Alarms at a real Alertmanager, and at the receiver behind it. {@code .ci/parts/alerts} names the program. */
@Tag("full")
@EnabledIfSystemProperty(named = "lockstep.alertmanager", matches = ".+")
class AlertmanagerIT {

    private static final List<Issue> NONE = List.of();

    private final Clock clock = Clock.systemUTC();
    private final StandIn person = new StandIn("200 ");
    private @Nullable Process process;
    private String host = "";

    @TempDir
    Path folder;

    private void startAlertmanager() throws IOException {
        Path config = Files.writeString(folder.resolve("config.yaml"), """
                route: {receiver: person, group_by: ['...'], group_wait: 1s, group_interval: 1s}
                receivers: [{name: person, webhook_configs: [{url: '%s'}]}]
                """.formatted(person.url("/")));
        process = new ProcessBuilder(
                        System.getProperty("lockstep.alertmanager"),
                        "--config.file=" + config,
                        "--storage.path=" + folder.resolve("data"),
                        "--web.listen-address=" + host,
                        "--cluster.listen-address=")
                .redirectErrorStream(true)
                .redirectOutput(folder.resolve("log").toFile())
                .start();
    }

    private void killAlertmanager() throws InterruptedException {
        if (process != null) {
            process.destroyForcibly().waitFor();
        }
    }

    @AfterEach
    void end() throws InterruptedException {
        killAlertmanager();
        person.close();
    }

    private void untilActive(String... alerts) {
        await().atMost(Watching.PATIENCE)
                .ignoreExceptionsInstanceOf(IOException.class)
                .untilAsserted(() -> {
                    HttpReply reply =
                            Http.get(URI.create("http://" + host + "/api/v2/alerts"), null, Watching.PATIENCE);
                    assertThat(Json.MAPPER
                                    .readTree(new String(reply.body(), UTF_8))
                                    .valueStream()
                                    .map(alert -> alert.at("/labels/code").asString() + " "
                                            + alert.at("/labels/severity").asString()))
                            .containsExactlyInAnyOrder(alerts);
                });
    }

    @Test
    void alertsArriveOutlastARestartOfBothAndEnd() throws IOException, InterruptedException {
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            host = "127.0.0.1:" + free.getLocalPort();
        }
        String name = "\"店\" <b>";
        List<AlarmReceiver> receivers = List.of(WebhookReceiver.parse("alertmanager=http://" + host, Map.of()));
        List<Issue> mild = List.of(warning("memory-full", "a:1"));
        List<Issue> bad = List.of(error("memory-full", "a:1"));
        try (AlarmDispatcher alarms = new AlarmDispatcher(receivers, List.of(name), Severity.WARN, folder, clock)) {
            alarms.updateFindings(name, NONE, mild, NONE, clock.millis());
            await().atMost(Watching.PATIENCE)
                    .until(() -> alarms.view().receivers().get(0).problem() != null);
            startAlertmanager();
            untilActive("memory-full warning");
            alarms.updateFindings(name, mild, bad, NONE, clock.millis());
            untilActive("memory-full critical");
        }
        killAlertmanager(); // it keeps no alert on its disk
        startAlertmanager();
        untilActive();
        try (AlarmDispatcher alarms = new AlarmDispatcher(receivers, List.of(name), Severity.WARN, folder, clock)) {
            alarms.updateFindings(name, bad, bad, NONE, clock.millis());
            untilActive("memory-full critical");
            alarms.onEvent(name, Findings.failover(clock.millis()), Message.verbatim("main"), clock.millis());
            alarms.updateFindings(name, bad, NONE, NONE, clock.millis());
            untilActive("failover critical");
        }
        assertThat(AlarmDispatcher.sendTestAlarm(receivers, clock, line -> {})).isTrue();
        await().atMost(Watching.PATIENCE)
                .untilAsserted(() -> assertThat(person.all("/commonAnnotations/summary"))
                        .anyMatch(
                                summary -> summary.contains(name + ": failover at main: new:1 was promoted to primary"))
                        .anyMatch(summary -> summary.startsWith("[test]")));
    }
}
