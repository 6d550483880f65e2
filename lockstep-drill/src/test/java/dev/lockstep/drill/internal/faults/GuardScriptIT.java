package dev.lockstep.drill.internal.faults;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.lockstep.drill.DrillFixtures;
import dev.lockstep.drill.internal.faults.GuardShell.Ended;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Runs deploy/guard.sh against real servers. It needs a redis-cli or valkey-cli, so only .ci/full turns it on. */
@Tag("long")
@EnabledIfSystemProperty(named = "lockstep.guard", matches = "all")
class GuardScriptIT {
    private static final String SECRET = GuardShell.SECRET;

    private final Map<String, String> environment = new HashMap<>(Map.of("REDISCLI_AUTH", SECRET));

    @TempDir
    Path folder;

    @BeforeEach
    void findTheClient() throws IOException {
        try {
            Files.createSymbolicLink(folder.resolve("redis-cli"), GuardScript.findCli(DrillFixtures.serverBin()));
        } catch (IllegalArgumentException e) {
            abort("there is no redis-cli");
        }
    }

    @Test
    void holdsAnEmptyPrimaryBackUntilItsReplicaIsPromoted() throws Exception {
        try (LocalDeployment redis = DrillFixtures.started(pair())) {
            LocalServer primary = redis.primary();
            LocalServer replica = redis.replicas().get(0);
            String options = "--wait 0 " + among(primary, replica);
            guard(options).with(2, "A server is already running");
            writeAndKill(primary, replica);

            Ended held = guard(options + " --first -- echo started").with(3, "holds the data");
            assertThat(held.out()).isEqualTo("127.0.0.1 " + replica.port());
            paste(held);
            Ended free = guard(options).with(0, "starts as its replica");
            assertThat(free.out()).isEqualTo("--replicaof 127.0.0.1 " + replica.port());
            assertThat(guard(options + " -- echo 'a  b'").out()).isEqualTo("a  b " + free.out());
            primary.restartEmpty(List.of(free.out().split(" ", -1)));
            until(() -> hasTheKey(primary) && hasTheKey(replica));
        }
    }

    @Test
    void doesNotTakeASilentOrRefusingReplicaForAnEmptyOne() throws Exception {
        try (LocalDeployment redis = DrillFixtures.started(pair())) {
            LocalServer replica = redis.replicas().get(0);
            String options = "--wait 0 " + among(redis.primary(), replica);
            writeAndKill(redis.primary(), replica);

            environment.put("REDISCLI_AUTH", "wrong");
            guard(options + " --first").with(5, "Check REDISCLI_AUTH");
            replica.pause();
            guard(options + " --timeout 1").with(4, "no response within 1 s");
            replica.kill();
            guard(options).with(4, address(replica));
            guard(options + " --first").with(0, "because of --first");
        }
    }

    @Test
    void startsWhenAllOthersAreEmpty() throws Exception {
        try (LocalDeployment redis = DrillFixtures.started(pair())) {
            String options =
                    "--wait 30 " + among(redis.primary(), redis.replicas().get(0));
            redis.primary().kill();
            assertThat(guard(options).with(0, "No other server would lose data").out())
                    .isEmpty();
        }
    }

    @Test
    void trustsOnlyALogThatHasKeys() throws Exception {
        try (LocalDeployment redis = DrillFixtures.started(pair())) {
            LocalServer primary = redis.primary();
            LocalServer replica = redis.replicas().get(0);
            Path dir = primary.directory();
            Path log = log(dir);
            Path snapshot = dir.resolve("dump.rdb");
            String options = "--wait 0 " + among(primary, replica) + " --data ";
            primary.command("SAVE");
            shell("cp -R '" + log + "' empty.aof && cp '" + snapshot + "' empty.rdb")
                    .with(0, "");
            primary.command("SET", "key", "older");
            until(() -> hasTheKey(replica));
            primary.command("SAVE");
            writeAndKill(primary, replica);

            guard(options + log).with(0, "has its data in");
            guard(options + "empty.aof").with(3, "holds the data");
            guard(options + "missing").with(3, "holds the data");
            guard(options + snapshot).with(3, "may be older");
            replica.command("REPLICAOF", "NO", "ONE");
            assertThat(guard(options + log).with(0, "as its replica").out()).startsWith("--replicaof");
            replica.restartEmpty(List.of("--replicaof", "no", "one"));
            guard(options + log).with(3, "which it would lose as a replica");
            replica.kill();
            guard(options + snapshot + " --wait 2").with(0, "has a snapshot").with(0, "Waiting");
            guard(options + "empty.rdb").with(4, "may hold it");
        }
    }

    @Test
    void waitsForTheSentinelsAsUsersWithFewRights() throws Exception {
        LocalRedis plan = LocalRedis.sentinel()
                .replicas(1)
                .password("other")
                .sentinelPassword("watch")
                .config("user", "guard on >look +info");
        try (LocalDeployment redis = DrillFixtures.started(plan)) {
            LocalServer primary = redis.primary();
            LocalServer replica = redis.replicas().get(0);
            String options = "--wait 60 --user guard --name mymaster --self localhost:" + primary.port();
            for (LocalServer sentinel : redis.sentinels()) {
                sentinel.command("ACL", "SETUSER", "guard", "on", ">ask", "+sentinel|get-master-addr-by-name");
                sentinel.command("ACL", "SETUSER", "guard", "+sentinel|replicas");
                options += " --sentinel " + address(sentinel);
            }
            environment.putAll(Map.of("REDISCLI_AUTH", "look", "REDIS_SENTINEL_PASSWORD", "watch"));
            writeAndKill(primary, replica);

            String follow = "--replicaof 127.0.0.1 " + replica.port();
            assertThat(guard(options).with(0, "as its replica").out()).isEqualTo(follow);
            guard(options + " --name other").with(5, "monitors no primary named 'other'");
            environment.put("REDIS_SENTINEL_PASSWORD", "ask");
            guard(options).with(5, "REDIS_SENTINEL_PASSWORD");
            assertThat(guard(options + " --sentinel-user guard").out()).isEqualTo(follow);
        }
    }

    @Test
    void speaksTls() throws Exception {
        try (LocalDeployment redis = DrillFixtures.started(pair().tls(true))) {
            LocalServer replica = redis.replicas().get(0);
            String options = "--wait 0 " + among(redis.primary(), replica);
            Path ca = redis.caFile();
            writeAndKill(redis.primary(), replica);

            guard(options).with(4, address(replica));
            guard(options + " --tls").with(5, "certificate");
            options += " --tls --cacert " + ca;
            guard(options).with(3, "holds the data");
            replica.command("CONFIG", "SET", "tls-auth-clients", "yes");
            assertThat(guard(options).code()).isIn(4, 5); // the server may hang up before the client reads why
            options += " --cert " + ca.resolveSibling("server.crt") + " --key " + ca.resolveSibling("server.key");
            paste(guard(options).with(3, "holds the data"));
            guard(options).with(0, "as its replica");
        }
    }

    @Test
    void waitsForAnElectionInACluster() throws Exception {
        try (LocalDeployment redis = DrillFixtures.started(LocalRedis.cluster().password(SECRET))) {
            LocalServer primary = redis.primary(SlotHash.getSlot("key"));
            LocalServer replica = redis.replicas(primary).get(0);
            writeAndKill(primary, replica);
            startInCluster(primary, replica);
        }
    }

    @Test
    void printsHowToPromoteInAClusterWithoutAMajority() throws Exception {
        try (LocalDeployment redis = DrillFixtures.started(LocalRedis.cluster().password(SECRET))) {
            LocalServer primary = redis.primary(SlotHash.getSlot("key"));
            LocalServer replica = redis.replicas(primary).get(0);
            List<LocalServer> primaries = redis.primaries();
            primary.command("SET", "key", "value");
            until(() -> hasTheKey(replica));
            primaries.forEach(LocalServer::kill);
            until(() -> String.valueOf(replica.command("INFO")).contains("master_link_status:down"));

            String options = "--wait 0 " + among(primary, replica) + " --cluster missing.conf";
            Path log = log(primary.directory());
            shell("cp -R '" + log + "' old.aof && find old.aof -exec touch -t 200001010000 {} +")
                    .with(0, "");
            guard(options + " --wait 10 --data old.aof").with(0, "may lack writes. Waiting");
            paste(guard(options).with(3, "CLUSTER FAILOVER TAKEOVER"));
            startInCluster(primary, replica);
        }
    }

    @Test
    void waitsInAClusterForAReplicaThatIsStillLinkedOrLoading() throws Exception {
        LocalRedis plan = LocalRedis.cluster()
                .password(SECRET)
                .config("cluster-replica-no-failover", "yes")
                .config("appendonly", "no")
                .config("rdbcompression", "no")
                .config("key-load-delay", "100000")
                .config("loading-process-events-interval-bytes", "1024");
        try (LocalDeployment redis = DrillFixtures.started(plan)) {
            LocalServer primary = redis.primary(SlotHash.getSlot("key"));
            LocalServer replica = redis.replicas(primary).get(0);
            String options = "--wait 0 --self " + address(primary) + " --cluster "
                    + primary.directory().resolve("nodes.conf");
            primary.command("EVAL", "for i = 1, 900 do redis.call('SETBIT', '{key}' .. i, 9999, 1) end", "1", "key");
            until(() -> String.valueOf(replica.command("INFO")).contains("db0:keys=900,"));

            // To its replica, a frozen primary looks like one whose machine has gone down.
            primary.pause();
            assertThat(guard(options + " --timeout 3")
                            .with(3, "still reports a link")
                            .out())
                    .isEmpty();
            primary.kill();
            replica.command("SAVE");
            replica.kill();
            CompletableFuture<Void> loaded = CompletableFuture.runAsync(replica::restart);
            until(() -> guard(options).code() != 4);
            assertThat(guard(options).with(3, "is loading its data").out()).isEmpty();
            replica.command("CONFIG", "SET", "key-load-delay", "0");
            loaded.get(60, SECONDS);
        }
    }

    @Test
    void followsNeitherOfTwoPrimariesWithData() throws Exception {
        try (LocalDeployment redis = DrillFixtures.started(pair().replicas(2))) {
            LocalServer primary = redis.primary();
            List<LocalServer> replicas = redis.replicas();
            String options = "--wait 0 " + among(primary, replicas.get(0)) + " --peer " + address(replicas.get(1));
            primary.kill();
            for (LocalServer replica : replicas) {
                replica.command("REPLICAOF", "NO", "ONE");
                replica.command("SET", "key", "value");
            }
            assertThat(guard(options).with(3, "are primaries with data").out()).isEmpty();
        }
    }

    @Test
    void saysWhatIsWrongWithItsOptions() throws Exception {
        guard("").with(2, "Specify this server's address with --self");
        guard("--self 127.0.0.1").with(2, "takes HOST:PORT");
        guard("--self ::1").with(2, "in brackets");
        guard("--peer 'redis://:" + SECRET + "@127.0.0.1:1'").with(2, "not a URI");
        guard("--password '" + SECRET + "'").with(2, "Put it in REDISCLI_AUTH");
        guard("--wait 1m").with(2, "whole seconds");
        guard("--name").with(2, "needs a value");
        assertThat(guard("--help").with(0, "").out()).startsWith("Usage: guard.sh");
    }

    private void startInCluster(LocalServer killed, LocalServer replica) throws Exception {
        Path nodes = killed.directory().resolve("nodes.conf");
        Ended ended = guard("--wait 60 --self " + address(killed) + " --cluster " + nodes);
        assertThat(ended.with(0, "starts as configured").out()).isEmpty();
        assertThat(String.valueOf(replica.command("INFO"))).contains("role:master");
        killed.restartEmpty();
        until(() -> hasTheKey(killed) && hasTheKey(replica));
    }

    private static Path log(Path dir) {
        return dir.resolve(Files.exists(dir.resolve("appendonlydir")) ? "appendonlydir" : "appendonly.aof");
    }

    private static LocalRedis pair() {
        return LocalRedis.standalone().replicas(1).password(SECRET);
    }

    private static void writeAndKill(LocalServer primary, LocalServer replica) {
        primary.command("SET", "key", "value");
        until(() -> hasTheKey(replica));
        primary.kill();
        until(() -> !String.valueOf(replica.command("INFO")).contains("master_link_status:up"));
    }

    private static boolean hasTheKey(LocalServer server) {
        return String.valueOf(server.command("INFO")).contains("db0:keys=1,");
    }

    private static void until(Callable<Boolean> condition) {
        await().atMost(60, SECONDS).until(condition);
    }

    private static String among(LocalServer self, LocalServer peer) {
        return "--self " + address(self) + " --peer " + address(self) + "," + address(peer);
    }

    private static String address(LocalServer server) {
        return server.host() + ":" + server.port();
    }

    /** Runs the line that the guard has printed last. */
    private void paste(Ended ended) throws Exception {
        String line = ended.said().substring(ended.said().lastIndexOf("redis-cli -h"));
        assertThat(shell(line).with(0, "").out()).isEqualTo("OK");
    }

    private Ended guard(String options) throws Exception {
        return shell(GuardShell.GUARD + options);
    }

    private Ended shell(String line) throws Exception {
        return new GuardShell(folder, environment).run(line);
    }
}
