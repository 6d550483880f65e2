package dev.lockstep.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.doctor.Observation;
import dev.lockstep.doctor.Severity;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Switchover;
import dev.lockstep.watch.internal.alarm.StandIn;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What receivers hear of a real failover. */
@Tag("long")
class AlarmIT {

    @Test
    void aChatGetsOneMessageAboutAKilledPrimaryAlsoIfItWasAwayAndWatchRestarted(@TempDir Path folder) {
        try (LocalDeployment servers = LocalRedis.sentinel().replicas(2).start();
                StandIn slack = new StandIn("503 away");
                StandIn plain = new StandIn("200 ")) {
            UnaryOperator<WatchSettings> settings = all -> all.deployment("shop", Deployment.parse(servers.uri()))
                    .alarmOn(Severity.ERROR)
                    .alarm("slack=" + slack.url("/"), Map.of())
                    .alarmUrl(plain.url("/"));
            LocalServer former = servers.primary();
            try (Watching watch = new Watching(folder, settings)) {
                watch.untilWhole(2);
                former.kill();
                watch.until(state -> state.alarms().stream()
                        .anyMatch(each -> each.code().equals("failover") && each.problem() != null));
            }
            slack.calls.clear();
            slack.answer = call -> "200 ok";
            try (Watching watch = new Watching(folder, settings)) {
                watch.until(state -> state.receivers().stream().allMatch(each -> each.waiting() == 0));
            }
            assertThat(slack.all("/text"))
                    .singleElement()
                    .asString()
                    .contains(
                            "failover at",
                            ":" + servers.primary().port() + " was promoted to primary after",
                            ":" + former.port(),
                            "The outage lasted");
            assertThat(plain.all("/finding/code")).containsOnlyOnce("failover");
        }
    }

    @Test
    void aChatIsToldWhenTheFailoverOfAFrozenPrimaryIsDue(@TempDir Path folder) {
        try (LocalDeployment servers =
                        LocalRedis.sentinel().downAfter(Duration.ofMinutes(5)).start();
                StandIn slack = new StandIn("200 ok");
                Watching watch = new Watching(
                        folder,
                        all -> all.deployment("shop", Deployment.parse(servers.uri()))
                                .alarmOn(Severity.ERROR)
                                .alarm("slack=" + slack.url("/"), Map.of()))) {
            watch.untilWhole(2);
            LocalServer primary = servers.primary();
            primary.pause();
            watch.until(state -> !slack.calls.isEmpty());
            primary.resume();
            watch.until(state -> slack.calls.size() > 1);

            assertThat(slack.all("/text").get(0))
                    .containsPattern("no-primary at .*Wait\\. The sentinels will fail over in about \\d+ s")
                    .contains("If this alarm is not resolved by then");
            assertThat(slack.all("/text").get(1)).doesNotContain("Wait");
        }
    }

    @ParameterizedTest
    @CsvSource({"false, Automatic failover is not possible", "true, No sentinel is reachable"})
    void anOutageFiresAgainWhenItsFailoverBecomesImpossible(boolean sentinelsDie, String advice, @TempDir Path folder) {
        try (LocalDeployment servers =
                        LocalRedis.sentinel().downAfter(Duration.ofMinutes(5)).start();
                StandIn slack = new StandIn("200 ok");
                Watching watch = new Watching(
                        folder,
                        all -> all.deployment("shop", Deployment.parse(servers.uri()))
                                .alarmOn(Severity.ERROR)
                                .alarm("slack=" + slack.url("/"), Map.of()))) {
            watch.untilWhole(2);
            List<LocalServer> victims = sentinelsDie ? servers.sentinels() : servers.replicas();
            servers.primary().kill();
            watch.until(state -> !slack.calls.isEmpty());
            victims.forEach(LocalServer::kill);
            watch.until(state -> String.join("\n", slack.all("/text")).contains(advice));

            assertThat(slack.all("/text").get(0)).contains("Wait. ");
            assertThat(slack.all("/text"))
                    .filteredOn(text -> text.contains("no-primary"))
                    .hasSize(2)
                    .last(InstanceOfAssertFactories.STRING)
                    .containsPattern("\\[error] shop: no-primary at .*" + advice);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aPlannedSwitchoverIsReportedAsLossless(boolean cluster, @TempDir Path folder) {
        try (LocalDeployment servers = (cluster ? LocalRedis.cluster() : LocalRedis.sentinel()).start();
                StandIn plain = new StandIn("200 ");
                Observation observation = new Observation(Deployment.parse(servers.uri()));
                Watching watch = new Watching(
                        folder,
                        all -> all.deployment("shop", Deployment.parse(servers.uri()))
                                .alarmOn(Severity.WARN)
                                .alarmUrl(plain.url("/")))) {
            watch.untilWhole(cluster ? 3 : 2);
            observation.awaitPrimary();
            Shard shard = observation.watcher().current().shards().get(0);
            Switchover.run(observation.watcher(), shard.replicas().get(0).address(), progress -> {});
            watch.until(state -> plain.all("/finding/code").contains("switchover"));

            assertThat(plain.all("/summary"))
                    .filteredOn(summary -> summary.contains("switchover at"))
                    .singleElement()
                    .asString()
                    .endsWith("No writes were lost");
        }
    }
}
