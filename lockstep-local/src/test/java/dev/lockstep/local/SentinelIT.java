package dev.lockstep.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.BindException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class SentinelIT {
    /** A Sentinel that stood still for two seconds, as on a busy machine, does nothing for the next 30. */
    private static final Duration BOUND = Duration.ofSeconds(120);

    @Test
    void isCompleteOnceStarted() {
        try (LocalDeployment redis = LocalRedis.sentinel().start()) {
            assertThat(redis.primary()).isEqualTo(redis.server("node-1"));
            assertThat(redis.replicas()).containsExactly(redis.server("node-2"), redis.server("node-3"));
            redis.primary().command("SET", "foo", "bar");
            for (LocalServer replica : redis.replicas()) {
                await().atMost(BOUND).until(() -> "bar".equals(replica.command("GET", "foo")));
            }
            for (LocalServer sentinel : redis.sentinels()) {
                assertThat(sentinel.command("SENTINEL", "CKQUORUM", "mymaster"))
                        .asString()
                        .startsWith("OK 3 usable");
            }
            assertThat(redis.uri()).matches("redis-sentinel://127.0.0.1:\\d+,127.0.0.1:\\d+,127.0.0.1:\\d+#mymaster");
        }
    }

    @Test
    void sentinelsListenOnFollowingPortsWhenOneIsGiven() {
        int first = threeFreePorts();
        try (LocalDeployment redis = LocalRedis.sentinel()
                .replicas(0)
                .port(first)
                .primaryName("other")
                .start()) {
            assertThat(redis.uri())
                    .isEqualTo("redis-sentinel://127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d#other"
                            .formatted(first, first + 1, first + 2));
        }
    }

    @Test
    void noDataNodeCanDrawThePortOfASentinel(@TempDir Path temp) throws IOException {
        int first = threeFreePorts();
        LocalRedis plan = LocalRedis.sentinel().port(first);
        try (ServerFactory foundry = new ServerFactory(plan, ServerBinary.find(null), temp.resolve("servers"));
                Socket search = new Socket()) {
            foundry.open();
            search.setReuseAddress(false); // as the search for a free port does
            assertThatThrownBy(() -> search.bind(PortLease.loopback(first + 2))).isInstanceOf(BindException.class);
        }
    }

    private static int threeFreePorts() {
        while (true) {
            try (PortLease first = PortLease.any();
                    PortLease second = PortLease.of(first.port() + 1);
                    PortLease third = PortLease.of(second.port() + 1)) {
                return third.port() - 2;
            } catch (LocalRedisException e) {
                // a neighbour is taken: look elsewhere
            }
        }
    }

    @Test
    void failsOverWhenThePrimaryIsKilledAndTakesItBackAsReplica() {
        try (LocalDeployment redis =
                LocalRedis.sentinel().password("x").quickDemotion(true).start()) {
            LocalServer old = redis.primary();
            old.command("SET", "foo", "bar");
            for (LocalServer replica : redis.replicas()) {
                await().atMost(BOUND).until(() -> "bar".equals(replica.command("GET", "foo")));
            }
            old.kill();
            await().atMost(BOUND)
                    .ignoreExceptions()
                    .until(() -> !redis.primary().equals(old));
            assertThat(redis.primary().command("GET", "foo")).isEqualTo("bar");
            LocalServer next = redis.primary();
            // A sentinel that still names the old primary would demote the new one as soon as the old one answers.
            await().atMost(BOUND)
                    .until(() -> redis.sentinels().stream()
                            .allMatch(sentinel -> List.of(next.host(), "" + next.port())
                                    .equals(sentinel.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"))));
            old.restart();
            await().atMost(BOUND).until(() -> redis.replicas().size() == 2);
            await().atMost(BOUND).until(() -> "bar".equals(old.command("GET", "foo")));
            assertThat(redis.primary()).as("nobody deposes a new primary").isEqualTo(next);
            assertThat(redis.nonDefaultSettings())
                    .contains("sentinel, set at runtime: SENTINEL DEBUG info-period 500 publish-period 200");
        }
    }

    @Test
    void replicasComeAndGo() {
        try (LocalDeployment redis = LocalRedis.sentinel().replicas(1).start()) {
            LocalServer added = redis.addReplica();
            assertThat(added.name()).isEqualTo("node-3");
            assertThat(replicasSeenBy(redis)).containsOnly(2);
            redis.remove(redis.server("node-2"));
            assertThat(redis.replicas()).containsExactly(added);
            assertThat(replicasSeenBy(redis)).containsOnly(1);
            assertThatThrownBy(() -> redis.remove(redis.primary())).isInstanceOf(IllegalArgumentException.class);
        }
    }

    private static List<Integer> replicasSeenBy(LocalDeployment redis) {
        return redis.sentinels().stream()
                .map(s -> ((List<?>) s.command("SENTINEL", "REPLICAS", "mymaster")).size())
                .toList();
    }

    @Test
    void passwordsAreInFilesOfTheirOwnerOnlyAndNowhereElse() throws IOException {
        String secret = "p@ss/w#rd";
        try (LocalDeployment redis = LocalRedis.sentinel()
                .password(secret)
                .sentinelPassword("other-" + secret)
                .start()) {
            assertThat(redis.uri())
                    .startsWith("redis-sentinel://:p%40ss%2Fw%23rd@127.0.0.1:")
                    .endsWith("?sentinelPassword=other-p%40ss%2Fw%23rd#mymaster");
            assertThat(List.of(redis.maskedUri(), redis.toString()))
                    .allSatisfy(text -> assertThat(text)
                            .startsWith("redis-sentinel://:***@127.0.0.1:")
                            .endsWith("?sentinelPassword=***#mymaster"));
            assertThat(redis.nonDefaultSettings()).noneMatch(line -> line.contains(secret));
            redis.server("node-2").command("CONFIG", "REWRITE");
            redis.server("sentinel-1").command("SENTINEL", "FLUSHCONFIG");
            try (Stream<Path> files = Files.walk(redis.directory())) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    if (Files.readString(file, StandardCharsets.ISO_8859_1).contains(secret)) {
                        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                                .as(file.toString())
                                .isEqualTo("rw-------");
                    }
                }
            }
            assertThat(ProcessHandle.allProcesses().map(p -> p.info().toString()))
                    .noneMatch(line -> line.contains(secret));
        }
    }

    @Test
    void aDeploymentThatCannotBecomeCompleteSaysWhatIsMissing() {
        // The primary has no word for what the replica asks.
        LocalRedis plan = LocalRedis.standalone()
                .replicas(1)
                .config("rename-command", "PSYNC \"\"")
                .config("rename-command", "SYNC \"\"")
                .startWithin(Duration.ofSeconds(3));
        assertThatThrownBy(plan::start)
                .isInstanceOf(LocalRedisException.class)
                .hasMessageContaining("node-2")
                .hasMessageContaining("to sync with");
    }

    @Test
    void severalDeploymentsShareTheirSentinels() {
        LocalRedis second =
                LocalRedis.sentinel().replicas(1).primaryName("carts").password("x");
        try (LocalDeployment orders =
                LocalRedis.sentinel().replicas(0).primaryName("orders").start()) {
            second.sentinelsOf(orders);
            try (LocalDeployment carts = second.start()) {
                assertThat(carts.sentinels()).isEqualTo(orders.sentinels());
                assertThat(carts.uri())
                        .isEqualTo(orders.uri().replace("://", "://:x@").replace("#orders", "#carts"));
                assertThat(primariesWatched(orders)).containsOnly(2);
                assertThatThrownBy(second::start)
                        .isInstanceOf(LocalRedisException.class)
                        .hasMessageContaining("LocalRedis.primaryName");
                assertThat(primariesWatched(orders)).containsOnly(2);
                LocalServer old = carts.primary();
                old.kill();
                await().atMost(BOUND)
                        .ignoreExceptions()
                        .until(() -> !carts.primary().equals(old));
                assertThat(orders.primary().isAlive()).isTrue();
            }
            assertThat(primariesWatched(orders)).containsOnly(1);
            assertThat(orders.sentinels()).allMatch(LocalServer::isAlive);
        }
    }

    private static List<Integer> primariesWatched(LocalDeployment redis) {
        return redis.sentinels().stream()
                .map(s -> ((List<?>) s.command("SENTINEL", "MASTERS")).size())
                .toList();
    }
}
