package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.sync.internal.copy.preflight.CheckRetrier;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A start and a dry run wait for what they cannot check yet, know a refusal in any words, and find what will fail. */
@Tag("long")
class StartChecksIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private SyncSettings between(String source, String target) {
        return Sync.from(Deployment.parse(Copies.slow(source)))
                .to(Deployment.parse(Copies.slow(target)))
                .spool(spool);
    }

    private static String uri(Between proxy) {
        return "redis://127.0.0.1:" + proxy.port();
    }

    private static List<String> obstacles(SyncSettings settings) throws InterruptedException {
        return settings.preflight().obstacles().stream().map(Object::toString).toList();
    }

    private static <T> FutureTask<T> inBackground(FutureTask<T> task) {
        Thread thread = new Thread(task);
        thread.setDaemon(true);
        thread.start();
        return task;
    }

    @Test
    void aCircleIsFoundAlthoughTheSourceIsLoading() throws Exception {
        Releases.assumeRedis7("needs loading-process-events-interval-bytes");
        try (LocalDeployment a = LocalRedis.standalone().start();
                LocalDeployment b = LocalRedis.standalone()
                        .config("appendonly", "no")
                        .config("rdbcompression", "no")
                        .config("key-load-delay", "10000")
                        .config("loading-process-events-interval-bytes", "1024")
                        .start()) {
            LocalServer restarted = b.primary();
            Copies.fill(a, "key:", 300, 1_100);
            Copies.inStep(between(a.uri(), b.uri()), BOUND).close();
            Copies.fill(a, "later:", 50, 1);
            restarted.command("SAVE");
            SyncSettings back = between(b.uri(), a.uri()).spool(spool.resolve("back"));
            restarted.kill();
            FutureTask<Object> restart = inBackground(new FutureTask<>(restarted::restart, null));
            FutureTask<List<String>> dryRun = new FutureTask<>(() -> obstacles(back));
            await().atMost(BOUND)
                    .pollInterval(Duration.ofMillis(10))
                    .ignoreExceptions()
                    .until(() -> String.valueOf(restarted.command("INFO")).contains("\nloading:1"));
            inBackground(dryRun);
            assertThatThrownBy(() -> back.start().close()).hasMessageContaining("is itself a copy of the target");
            assertThat(dryRun.get(60, TimeUnit.SECONDS)).anyMatch(text -> text.contains("is itself a copy"));
            assertThat(Copies.count(a, "later:")).isEqualTo(50);
            restart.get(60, TimeUnit.SECONDS);
        }
    }

    @Test
    void aRestartedCopyIsNotLiveWhileItWaitsForASnapshot() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("repl-backlog-size", "16384")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = between(source.uri(), target.uri());
            Copies.inStep(settings, BOUND).close();
            Copies.fill(source, "past-the-backlog:", 100, 2_000);
            source.primary().command("CONFIG", "SET", "repl-diskless-sync", "yes");
            source.primary().command("CONFIG", "SET", "repl-diskless-sync-delay", "2");
            List<SyncProgress.Phase> phases = new CopyOnWriteArrayList<>();
            SyncListener listener = new SyncListener() {
                @Override
                public void phase(String shard, SyncProgress.Phase phase) {
                    phases.add(phase);
                }
            };

            Copies.inStep(settings.listener(listener), BOUND).close();

            assertThat(phases).contains(SyncProgress.Phase.FULL_COPY).first().isNotEqualTo(SyncProgress.Phase.LIVE);
        }
    }

    @Test
    void aBusyTargetIsAwaitedAndThenChecked() throws Exception {
        try (LogLines log = new LogLines(CheckRetrier.class.getName());
                LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone()
                        .config("lua-time-limit", "1")
                        .config("maxmemory", "100mb")
                        .config("maxmemory-policy", "allkeys-lru")
                        .start()) {
            SyncSettings settings = Sync.from(Deployment.parse(Copies.slow(source.uri())))
                    .to(Deployment.parse(target.uri() + "?timeout=2s"))
                    .spool(spool);
            LocalServer busy = target.primary();
            inBackground(new FutureTask<>(() -> busy.command("EVAL", "while true do end", "0")));
            await().atMost(BOUND)
                    .untilAsserted(
                            () -> assertThatThrownBy(() -> busy.command("PING")).hasMessageContaining("BUSY"));
            FutureTask<Sync> start = inBackground(new FutureTask<>(settings::start));
            await().atMost(BOUND).until(() -> log.hasLineWith(":" + busy.port(), "BUSY"));
            busy.command("SCRIPT", "KILL");
            assertThatThrownBy(() -> start.get(60, TimeUnit.SECONDS).close())
                    .hasMessageContaining("maxmemory-policy allkeys-lru");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"+psync", "-psync"})
    void aSourceWithoutAReplicationIdIsNotToldToGrantPsync(String rule) throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between service = new Between(
                        source.primary().port(),
                        () -> Between.AS_IT_IS,
                        () -> Between.exchange("master_replid", "hidden_replid"))) {
            source.primary().command("ACL", "SETUSER", "default", rule);
            SyncSettings settings = between(uri(service), target.uri());
            assertThatThrownBy(() -> settings.way(Way.PSYNC).start())
                    .hasMessageContainingAll("no replication ID", "Omit --way")
                    .hasMessageNotContaining("+psync");
            assertThatThrownBy(Backup.of(Deployment.parse(Copies.slow(uri(service))), spool.resolve("backup"))::once)
                    .hasMessageContainingAll("no replication ID", "lockstep sync")
                    .hasMessageNotContaining("+psync");
            assertThat(settings.preflight().findings().toString())
                    .contains("no replication ID", "will copy key by key")
                    .doesNotContain("+psync");
        }
    }

    @Test
    void anErrorThatStaysIsARefusalWhateverItsWords() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("rename-command", "REPLCONF \"\"")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between service = new Between(
                        source.primary().port(),
                        () -> Between.AS_IT_IS,
                        () -> arrived ->
                                Between.AS_IT_IS.take(arrived).replace("unknown command", "Command disallowed"))) {
            Copies.fill(source, "key:", 10, 1);
            SyncSettings settings = between(uri(service), target.uri());
            assertThatThrownBy(() -> settings.way(Way.PSYNC).start())
                    .hasMessageContainingAll("Command disallowed", "--way psync");
            assertThatThrownBy(Backup.of(Deployment.parse(Copies.slow(uri(service))), spool.resolve("backup"))::once)
                    .hasMessageContainingAll("A backup requires PSYNC", "Command disallowed");
            Copies.inStep(settings, BOUND).close();
            assertThat(Copies.count(target, "key:")).isEqualTo(10);
        }
    }

    @Test
    void aProxyThatClosesTheConnectionAtACommandRefusesIt() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                LocalEndpoint proxy = LocalEndpoint.like(EndpointKind.ELASTICACHE)
                        .closeAt("REPLCONF", "CLIENT TRACKING")
                        .start(source.primary())) {
            assertThat(between(proxy.uri(), target.uri()).preflight().toString())
                    .contains(
                            "closes the connection when it receives REPLCONF",
                            "Changed keys are detected with keyspace events");
        }
    }

    @Test
    void theUserChoosesTheWayButCannotWeakenACopyThatHasBegun() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 10, 1);
            SyncSettings keyByKey = between(source.uri(), target.uri()).way(Way.KEY_BY_KEY);
            Copies.inStep(keyByKey, BOUND).close();
            assertThat(Copies.count(target, "key:")).isEqualTo(10);
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:0");

            Copies.inStep(keyByKey.way(Way.PSYNC), BOUND).close();
            assertThatThrownBy(keyByKey::start).hasMessageContaining("was started with PSYNC");
            assertThat(obstacles(keyByKey)).singleElement().asString().contains("was started with PSYNC");
        }
    }

    @Test
    void eachNodeHasItsOwnNameOfPsync() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between service = new Between(
                        source.primary().port(),
                        () -> Between.both(Between.exchange("PSYNC", "NOSUC"), Between.exchange("xk7hu", "PSYNC")),
                        () -> Between.AS_IT_IS)) {
            SyncSettings settings = between(uri(service), target.uri()).psyncCommand("xk7ha");
            assertThatThrownBy(settings.psyncCommand(new NodeAddress("127.0.0.1", 1), "xk7hu")::start)
                    .hasMessageContaining("--psync-command-at")
                    .hasMessageNotContaining("xk7");
            Copies.inStep(settings.psyncCommand(new NodeAddress("127.0.0.1", service.port()), "xk7hu"), BOUND)
                    .close();
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:1");
        }
    }

    @Test
    void aNodeWithANameOfItsOwnIsPreferredToAReplica() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().shards(1).replicas(1).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            NodeAddress primary =
                    new NodeAddress(source.primary().host(), source.primary().port());
            Copies.inStep(between(source.uri(), target.uri()).psyncCommand(primary, "psync"), BOUND)
                    .close();
            assertThat(Copies.fullCopies(source.replicas())).isEqualTo("sync_full:0");
        }
    }

    @Test
    void whatWouldMakeTheCutOverFailIsFoundFirst() throws InterruptedException {
        Releases.assumeRedis7("6.2 cannot take one subcommand from a user");
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                LocalEndpoint uncounted = LocalEndpoint.like(EndpointKind.ELASTICACHE)
                        .refuse("INFO COMMANDSTATS")
                        .withoutInfo("rdb_changes_since_last_save")
                        .start(source.primary())) {
            Copies.fill(source, "key:", 10, 1);
            SyncSettings plain = between(source.uri(), target.uri()).way(Way.KEY_BY_KEY);
            SyncSettings cutOver = plain.endsByCutOver(true);
            assertThat(cutOver.preflight().toString())
                    .contains("supports pausing writes", "The target permits the commands needed to compare");
            assertThat(String.valueOf(source.primary().command("INFO", "commandstats")))
                    .as("each CLIENT PAUSE has failed, so none has paused a client")
                    .containsPattern("cmdstat_client.pause:calls=(\\d+),.*failed_calls=\\1\\b");

            source.primary().command("ACL", "SETUSER", "default", "-client|pause");
            assertThat(obstacles(cutOver)).singleElement().asString().contains("--writes-stopped", "cut-over --to");
            assertThatThrownBy(cutOver::start).hasMessageContaining("cannot pause writes");
            assertThat(target.primary().command("DBSIZE")).isEqualTo(0L);
            assertThat(plain.preflight().toString()).contains("will tell you when to stop the writers");
            assertThat(obstacles(cutOver.writesStopped(true))).isEmpty();
            assertThat(obstacles(between(uncounted.uri(), target.uri())
                            .endsByCutOver(true)
                            .leaveSourceOpen(true)
                            .writesStopped(true)))
                    .singleElement()
                    .asString()
                    .contains("INFO commandstats");

            target.primary().command("ACL", "SETUSER", "default", "-type", "-client|tracking");
            Preflight found = cutOver.writesStopped(true).preflight();
            assertThat(found.obstacles())
                    .singleElement()
                    .asString()
                    .contains("compares source and target, but the user is not allowed to run type");
            assertThat(found.toString()).contains("Cannot track key changes");
        }
    }

    @Test
    void aTargetThatCannotTakeTheCopyFails() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment cluster =
                        LocalRedis.cluster().shards(1).replicas(0).start();
                LocalDeployment single = LocalRedis.standalone().start();
                LocalEndpoint noRestore = LocalEndpoint.like(EndpointKind.ELASTICACHE)
                        .refuse("RESTORE")
                        .start(single.primary());
                LocalEndpoint hiding = LocalEndpoint.like(EndpointKind.ELASTICACHE)
                        .info("redis_mode", "standalone")
                        .info("server_mode", "standalone")
                        .start(cluster.primary());
                LocalEndpoint twemproxy =
                        LocalEndpoint.like(EndpointKind.TWEMPROXY).start(single.primary())) {
            Copies.fill(source, "key:", 10, 1);
            assertThat(obstacles(between(source.uri(), noRestore.uri()).way(Way.KEY_BY_KEY)))
                    .singleElement()
                    .asString()
                    .contains("rejects RESTORE");

            SyncSettings toHidden = between(source.uri(), hiding.uri());
            assertThat(obstacles(toHidden)).singleElement().asString().contains("CROSSSLOT", "--way key-by-key");
            assertThatThrownBy(toHidden::start).hasMessageContaining("a proxy in front of a cluster");

            assertThatThrownBy(Sync.from(Deployment.parse(source.uri()))
                            .to(Deployment.parse(twemproxy.uri() + "?timeout=1s"))::preflight)
                    .hasMessageContaining("a proxy such as twemproxy")
                    .hasMessageNotContaining("TLS");

            cluster.primary().command("CLUSTER", "DELSLOTS", "9000");
            SyncSettings toPart = between(source.uri(), cluster.uri());
            assertThat(obstacles(toPart)).singleElement().asString().contains("has no owner for slots 9000");
            assertThatThrownBy(toPart::start)
                    .isInstanceOfSatisfying(
                            SyncException.class,
                            e -> assertThat(e.serverWasNotReady()).isTrue());
        }
    }

    @Test
    void aLibraryThatANamedCopyMayNotReplaceFails() throws InterruptedException {
        Releases.assumeRedis7("6.2 has no functions");
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            String library = "#!lua name=shop\nredis.register_function('f', function() return %d end)";
            source.primary().command("FUNCTION", "LOAD", library.formatted(1));
            target.primary().command("FUNCTION", "LOAD", library.formatted(2));
            assertThat(obstacles(between(source.uri(), target.uri())
                            .way(Way.KEY_BY_KEY)
                            .copyName("a")))
                    .singleElement()
                    .asString()
                    .contains("library 'shop' on the target differs");
        }
    }
}
