package dev.lockstep.watch;

import static dev.lockstep.watch.Watching.codes;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.watch.internal.alarm.Alarm;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.WatchState.DeploymentState;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the users of {@code watch} see while servers die. */
@Tag("long")
class WatchIT {

    private static final String MARKUP = "<b>\"shop\"</b> $(touch hit) \\ 店";

    @TempDir
    Path folder;

    @Test
    void aDeadReplicaRaisesOneAlarmAndOneAllClearAlsoAcrossARestart() throws IOException {
        Path calls = Files.createFile(folder.resolve("calls"));
        try (LocalDeployment servers = LocalRedis.sentinel().replicas(2).start()) {
            UnaryOperator<WatchSettings> settings = all -> all.deployment(MARKUP, Deployment.parse(servers.uri()))
                    .alarmCommand("cd '" + folder + "'; cat >> calls; echo \"$LOCKSTEP_ALARM_SUMMARY\" >> lines");
            LocalServer replica = servers.replicas().get(0);
            String address = replica.host() + ":" + replica.port();
            try (Watching watch = new Watching(folder.resolve("history"), settings)) {
                watch.untilWhole(2);
                replica.kill();
                DeploymentState state = watch.untilDeployment(now -> now.findings().stream()
                                .anyMatch(
                                        issue -> issue.code().equals("replica-down") && address.equals(issue.server()))
                        && !now.events().isEmpty());
                assertThat(state.health()).isNotEqualTo("ok");
                assertThat(watch.get("metrics"))
                        .contains("lockstep_server_up{name=\"<b>\\\"shop\\\"</b> $(touch hit) \\\\ 店\",server=\""
                                + address + "\",shard=\"mymaster\"} 0.0");
            }
            try (Watching watch = new Watching(folder.resolve("history"), settings)) {
                assertThat(watch.untilDeployment(DeploymentState::examined).events())
                        .filteredOn(event -> event.kind().equals("no-answer")
                                && event.server().equals(address))
                        .hasSize(1);
                assertThat(watch.get("api/v1/history?range=5m&deployment=" + URLEncoder.encode(MARKUP, UTF_8)))
                        .contains("\"replica\"", "\"no-answer\"", "\"primary\"");
                replica.restart();
                await().atMost(Watching.PATIENCE)
                        .until(() -> statuses(calls, address).contains("resolved"));
            }
            assertThat(statuses(calls, address)).containsExactly("firing", "resolved");
            assertThat(folder.resolve("lines"))
                    .content(UTF_8)
                    .contains("<b>\"shop\"</b> $(touch hit)")
                    .doesNotContain("no-primary");
            assertThat(folder.resolve("hit")).doesNotExist();
        }
    }

    private static List<String> statuses(Path calls, String server) throws IOException {
        return Files.readAllLines(calls).stream()
                .filter(line -> line.endsWith("}}"))
                .map(line -> Json.MAPPER.readValue(line, Alarm.class))
                .filter(alarm -> alarm.name().equals(MARKUP)
                        && alarm.finding().code().equals("replica-down")
                        && server.equals(alarm.finding().server()))
                .map(Alarm::status)
                .toList();
    }

    @Test
    void aFailoverInAClusterIsCountedAndSaysWhatItKept() {
        try (LocalDeployment servers = LocalRedis.cluster().replicas(1).start();
                Watching watch = new Watching(folder, all -> all.deployment("shop", Deployment.parse(servers.uri())))) {
            watch.untilWhole(3);
            LocalServer former = servers.primary(0);
            LocalServer successor = servers.replicas(former).get(0);
            former.kill();
            Event failover = watch.untilDeployment(now -> now.totals().failovers() == 1).events().stream()
                    .filter(event -> event.kind().equals("failover"))
                    .findFirst()
                    .orElseThrow();
            assertThat(failover.former()).endsWith(":" + former.port());
            assertThat(failover.server()).endsWith(":" + successor.port());
            assertThat(failover.outageMillis()).isPositive();
            assertThat(failover.keptUntil()).isBefore(failover.at());
            assertThat(watch.get("metrics")).contains("lockstep_failovers_total{name=\"shop\"} 1.0");
        }
    }

    @Test
    void aPrimaryThatIsAwayAtTheStartAndLaterComesBackEmpty() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            LocalServer server = servers.primary();
            server.kill();
            try (Watching watch = new Watching(folder, all -> all.deployment(null, Deployment.parse(servers.uri())))) {
                assertThat(watch.get("metrics")).doesNotContainPattern("lockstep_health.* 0\\.0");
                assertThat(watch.state())
                        .matches(first -> !first.examined() || first.health().equals("error"));
                DeploymentState away = watch.untilDeployment(now -> now.health().equals("error"));
                assertThat(away.reached()).isFalse();
                assertThat(codes(away.findings())).contains("no-primary");
                assertThat(watch.get("healthz")).isEqualTo("ok\n");

                server.restart();
                watch.untilDeployment(now -> !codes(now.findings()).contains("no-primary"));
                server.restartEmpty();
                watch.untilDeployment(now ->
                        now.events().stream().anyMatch(event -> event.kind().equals("new-history")));
            }
        }
    }
}
