package dev.lockstep.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.doctor.Acceptance;
import dev.lockstep.doctor.Severity;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.WatchState.DeploymentState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Green is a claim that {@code watch} has checked: lost data, a replica that lags or is gone, and a restart of {@code watch}. */
@Tag("long")
class GreenIT {

    @TempDir
    Path folder;

    private Watching watch(LocalDeployment servers, UnaryOperator<WatchSettings> more) {
        return new Watching(
                folder.resolve("history"),
                all -> more.apply(all.deployment("shop", Deployment.parse(servers.uri()))
                        .alarmCommand("echo \"$LOCKSTEP_ALARM_SUMMARY\" >> '" + folder.resolve("alarms") + "'")));
    }

    private List<String> alarms(String code) throws IOException {
        return Files.readAllLines(folder.resolve("alarms")).stream()
                .filter(line -> line.contains(": " + code + " at "))
                .toList();
    }

    private static void each(LocalServer server, int keys, String command) {
        server.command("EVAL", "for i = 1, " + keys + " do redis.call(" + command + ") end return 0", "0");
    }

    private static DeploymentState untilKeys(Watching watch, long keys) {
        return watch.untilDeployment(now -> now.shards().stream()
                .anyMatch(shard ->
                        shard.data() != null && Objects.equals(shard.data().keys(), keys)));
    }

    private static List<Issue> until(Watching watch, String code, int count) {
        Function<DeploymentState, List<Issue>> of = now -> now.findings().stream()
                .filter(issue -> issue.code().equals(code))
                .toList();
        return of.apply(
                watch.untilDeployment(now -> now.examined() && of.apply(now).size() == count));
    }

    @Test
    void lostDataIsAnErrorUntilThatEventIsAccepted() throws IOException {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            LocalServer primary = servers.primary();
            each(primary, 5_000, "'SET', i, 1");
            Issue flush;
            try (Watching watch = watch(servers, all -> all)) {
                untilKeys(watch, 5_000);
                each(primary, 4_000, "i % 2 == 0 and 'UNLINK' or 'DEL', i");
                each(primary, 4_500, "'PEXPIRE', i, 1");
                assertThat(untilKeys(watch, 500).findings()).noneMatch(Issue::isLoss);
                assertThat(watch.get("metrics")).containsPattern("lockstep_keys\\{.*} 500\\.0");

                primary.command("FLUSHDB");

                flush = until(watch, "data-lost", 1).get(0);
                assertThat(flush.seen()).endsWith("the key count dropped from 500 to 0");
                assertThat(watch.get("metrics")).contains("lockstep_data_losses_total{name=\"shop\"} 1.0");
                each(primary, 300, "'SET', i, 1");
                untilKeys(watch, 300);
            }
            primary.restartEmpty();
            Acceptance one = new Acceptance("shop", "data-lost", flush.where().replaceFirst(".*, ", ""), null);
            try (Watching watch = watch(servers, all -> all.accept(one))) {
                assertThat(until(watch, "data-lost", 1).get(0).seen()).endsWith("the key count dropped from 300 to 0");
                DeploymentState state = watch.state().deployments().get(0);
                assertThat(state.accepted())
                        .extracting(each -> each.finding().seen())
                        .containsExactly(flush.seen());
                assertThat(state.health()).isEqualTo("error");
            }
            assertThat(alarms("data-lost"))
                    .filteredOn(line -> line.startsWith("[error]"))
                    .hasSize(2);
        }
    }

    @Test
    void aReplicaThatLagsOrIsGoneStaysAFindingOverARestart() throws IOException {
        try (LocalDeployment servers = LocalRedis.standalone().replicas(2).start()) {
            LocalServer lagging = servers.replicas().get(0);
            LocalServer gone = servers.replicas().get(1);
            gone.command("CONFIG", "SET", "replica-read-only", "no");
            UnaryOperator<WatchSettings> strict = all -> all.replicaLag(Duration.ofSeconds(3));
            try (Watching watch = watch(servers, strict)) {
                watch.untilWhole(2);
                until(watch, "replica-writable", 1);
                lagging.command("CLIENT", "PAUSE", "600000", "WRITE"); // it answers, but applies nothing
                servers.primary().command("SET", "a", "1");
                assertThat(until(watch, "replica-lagging", 1).get(0).server()).endsWith(":" + lagging.port());

                gone.kill();
                watch.untilDeployment(now -> now.findings().stream()
                        .anyMatch(issue -> issue.seen().contains(" is missing: it has not been connected")));
            }
            servers.primary().command("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu");
            try (Watching watch = watch(servers, strict)) {
                assertThat(Watching.codes(
                                watch.untilDeployment(DeploymentState::examined).findings()))
                        .contains("replica-lagging", "replica-down");
                // The checks of the set-up have ended when they find this.
                until(watch, "settings-differ", 1);
                assertThat(alarms("replica-writable")).hasSize(1);

                lagging.command("CLIENT", "UNPAUSE");
                gone.restart();
                until(watch, "replica-lagging", 0);
                until(watch, "replica-down", 0);
            }
            assertThat(alarms("replica-lagging")).hasSize(2);
            assertThat(alarms("replica-down")).hasSize(2);
        }
    }

    @Test
    void aRestartOfWatchNeitherResolvesNorRepeatsAnOutage() throws IOException {
        try (LocalDeployment servers = LocalRedis.cluster().replicas(1).start()) {
            LocalServer primary = servers.primary(0);
            LocalServer replica = servers.replicas(primary).get(0);
            try (Watching watch = watch(servers, all -> all)) {
                watch.untilWhole(3);
                assertThat(watch.state().deployments().get(0).shards().get(0).label())
                        .startsWith("slots 0-");
                replica.kill();
                primary.kill();
                until(watch, "no-primary", 1);
                until(watch, "replica-down", 1);
            }
            try (Watching watch = watch(servers, all -> all)) {
                assertThat(until(watch, "no-primary", 1).get(0).server()).endsWith(":" + primary.port());

                primary.restart();
                until(watch, "no-primary", 0);
            }
            assertThat(alarms("no-primary")).hasSize(2);
            assertThat(alarms("replica-down")).hasSize(1);
        }
    }

    @Test
    void anAtomicMigrationIsANoteWhileItRuns() {
        LocalRedis plan = LocalRedis.cluster().replicas(0).config("enable-debug-command", "local");
        assumeTrue(plan.supportsAtomicMigration(), "needs atomic slot migration");
        try (LocalDeployment servers = plan.start();
                Watching watch = watch(servers, all -> all)) {
            LocalServer target = servers.primary(16_383);
            servers.moveSlots(servers.primary(0), target, 0, 9).atomically().startHeld();
            assertThat(until(watch, "slot-migration", 2)).allMatch(issue -> issue.level() == Severity.NOTE);
            target.kill();
            until(watch, "slot-migration", 0);
        }
    }

    @Test
    void whatCouldNotBeCheckedIsListedAndNotResolved() {
        try (LocalDeployment servers = LocalRedis.standalone()
                        .config("rename-command", "CONFIG OTHER")
                        .start();
                Watching watch = watch(servers, all -> all)) {
            watch.untilDeployment(now -> now.examined() && !now.notChecked().isEmpty());
            servers.primary().command("OTHER", "SET", "maxmemory", "1");
            until(watch, "writes-refused", 1);

            servers.primary().kill();

            until(watch, "no-primary", 1);
            assertThat(Watching.codes(watch.state().deployments().get(0).findings()))
                    .contains("writes-refused");
        }
    }

    /** An examination asks every two seconds, so it often meets a server in the moment in which that freezes. */
    @Test
    void aPrimaryThatFreezesWhileItIsExaminedIsFoundWithoutItsTimeout() {
        try (LocalDeployment servers = LocalRedis.standalone().start();
                Watching watch = new Watching(
                        folder,
                        all -> all.deployment(
                                "shop",
                                Deployment.parse(servers.uri()).toBuilder()
                                        .connectTimeout(Duration.ofMinutes(1))
                                        .socketTimeout(Duration.ofSeconds(3))
                                        .build()))) {
            watch.untilDeployment(DeploymentState::examined);

            servers.primary().pause();

            until(watch, "no-primary", 1);
        }
    }

    @Test
    void whatAFormerPrimaryTakesAfterItsReplacementIsLost() {
        try (LocalDeployment servers =
                        LocalRedis.sentinel().replicas(1).quickDemotion(false).start();
                Watching watch = watch(servers, all -> all)) {
            LocalServer former = servers.primary();
            LocalServer successor = servers.replicas().get(0);
            watch.untilWhole(1);
            servers.sentinels().get(0).command("SENTINEL", "FAILOVER", "mymaster");
            watch.untilDeployment(now -> now.totals().failovers() == 1);

            each(former, 1_500, "'RPUSH', 'list', i");

            assertThat(until(watch, "data-lost", 1).get(0).seen())
                    .endsWith("at least 1,500 writes were lost, and the key count went from 1 to 0")
                    .contains(":" + successor.port() + " was promoted");
        }
    }

    @Test
    void aChangeOfThePrimaryWhileWatchWasAwayIsTold() throws IOException {
        try (LocalDeployment servers = LocalRedis.sentinel().replicas(1).start()) {
            LocalServer successor = servers.replicas().get(0);
            try (Watching watch = watch(servers, all -> all)) {
                untilKeys(watch, 0);
            }
            servers.primary().kill();
            await().atMost(Watching.PATIENCE)
                    .until(() -> String.valueOf(successor.command("ROLE")).contains("master"));
            try (Watching watch = watch(servers, all -> all)) {
                watch.untilDeployment(now -> now.totals().failovers() == 1);
            }
            assertThat(alarms("new-process"))
                    .singleElement()
                    .asString()
                    .contains("127.0.0.1:" + successor.port() + " has replaced");
        }
    }
}
