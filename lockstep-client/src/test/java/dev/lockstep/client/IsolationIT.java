package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.Link;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.topology.internal.KeySlot;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A client that reaches a primary, while both are cut off from the servers that could replace it. */
@Tag("long")
@Timeout(180)
class IsolationIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    private static TrackedReads<String, String> cached(Lockstep client, String key) {
        TrackedReads<String, String> near = TrackedReads.over(
                client.session(), new ConcurrentHashMap<>(), Duration.ofSeconds(1), Duration.ofHours(1));
        await().atMost(BOUND)
                .until(() -> near.read(key).toCompletableFuture().join() != null && near.current(key) != null);
        return near;
    }

    private static void awaitLapse(TrackedReads<String, String> near, String key) {
        await().atMost(BOUND).during(Duration.ofSeconds(1)).until(() -> near.current(key) == null);
    }

    private static Lockstep optedOut(LocalDeployment redis) {
        return Lockstep.connect(
                redis.uri().replace("#", (redis.uri().contains("?") ? "&" : "?") + "holdWhenIsolated=no#"));
    }

    @Test
    void aClientWarnsOfAReplacedPrimaryOrHoldsItsCallsForTheNewOne() {
        try (LocalDeployment redis = LocalRedis.sentinel().links(true).start();
                LogLines log = new LogLines("dev.lockstep");
                Lockstep warning = optedOut(redis);
                Lockstep holding = Lockstep.connect(redis.uri());
                var exclusive = holding.exclusive()) {
            LocalServer old = redis.primary();
            holding.primary().writing(Durability.allReplicas()).sync().set("price", "100");
            var near = cached(holding, "price");
            List<Link> fromClients = redis.servers().stream()
                    .filter(server -> server != old)
                    .map(redis::clientLink)
                    .toList();
            fromClients.forEach(Link::cut);
            redis.border(List.of(old)).forEach(Link::cut);
            await().atMost(BOUND)
                    .until(() ->
                            warning.isolation() != null && holding.problem() != null && holding.isolation() != null);

            assertThat(warning.primary().sync().set("lost", "1")).isEqualTo("OK");
            await().atMost(BOUND).until(() -> warning.problem() == null);
            awaitLapse(near, "price");
            var held = holding.primary().within(BOUND).async().incr("orders").toCompletableFuture();
            assertThatThrownBy(() -> holding.primary()
                            .within(Duration.ofMillis(200))
                            .sync()
                            .get("price"))
                    .isInstanceOf(NoPrimaryException.class)
                    .hasMessageContainingAll("SENTINEL RESET", "holdWhenIsolated=no");
            assertThatThrownBy(() -> exclusive.sync().incr("orders")).isInstanceOf(NotSentException.class);

            await().atMost(BOUND)
                    .until(() -> redis.sentinels().stream()
                            .noneMatch(sentinel -> String.valueOf(
                                            sentinel.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"))
                                    .contains(String.valueOf(old.port()))));
            fromClients.forEach(Link::heal);
            assertThat(held.join()).isOne();
            assertThat(old.command("GET", "orders")).isNull();
            await().atMost(BOUND).until(() -> warning.isolation() == null && holding.isolation() == null);
            assertThat(log.containing("WARN", old.port() + " may have been replaced"))
                    .hasSize(2);
        }
    }

    @Test
    void deadSentinelsAloneOrDeadReplicasAloneStopNothing() {
        try (LocalDeployment redis = LocalRedis.sentinel().start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            List<LocalServer> replicas = redis.replicas();
            redis.sentinels().forEach(LocalServer::kill);
            var durable = cache.primary().writing(Durability.replicas(1)).sync();
            await().atMost(BOUND)
                    .during(Duration.ofSeconds(6))
                    .until(() -> durable.incr("n") > 0 && cache.isolation() == null);

            replicas.forEach(LocalServer::kill);
            await().atMost(BOUND).until(() -> cache.isolation() != null);

            redis.sentinels().forEach(LocalServer::restart);
            assertThat(cache.primary().within(BOUND).sync().incr("n")).isPositive();
            assertThat(cache.isolation()).isNull();
        }
    }

    @Test
    void aClientThatReachesOneSentinelOutlivesAReplica() {
        try (LocalDeployment redis = LocalRedis.sentinel().links(true).start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            redis.sentinels().stream().skip(1).map(redis::clientLink).forEach(Link::cut);
            redis.replicas().get(0).kill();

            awaitNoIsolation(cache);
        }
    }

    @Test
    void aReplicaThatNoSentinelWouldPromoteDoesNotCount() {
        try (LocalDeployment redis =
                LocalRedis.sentinel().downAfter(Duration.ofMillis(500)).start()) {
            redis.replicas().get(0).kill();
            await().atMost(BOUND)
                    .until(() -> redis.sentinels().stream()
                            .allMatch(sentinel -> String.valueOf(sentinel.command("SENTINEL", "REPLICAS", "mymaster"))
                                    .matches("(?s).*s-down-time, ([89]|\\d\\d)\\d{3}.*")));
            try (Lockstep cache = Lockstep.connect(redis.uri())) {
                redis.sentinels().forEach(LocalServer::kill);

                awaitNoIsolation(cache);
            }
        }
    }

    /** For longer than it takes to notice an isolation. */
    private static void awaitNoIsolation(Lockstep cache) {
        await().atMost(Duration.ofSeconds(40))
                .during(Duration.ofSeconds(15))
                .until(() -> cache.isolation() == null && cache.primary().sync().incr("n") > 0);
    }

    @Test
    void aNearCacheRenewsNoLeaseAtAPrimaryThatIsCutOffFromItsCluster() {
        try (LocalDeployment redis = LocalRedis.cluster().replicas(0).start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            LocalServer owner = redis.primary(KeySlot.of(new byte[] {'b'}));
            List<LocalServer> others =
                    redis.primaries().stream().filter(node -> node != owner).toList();
            cache.primary().sync().set("b", "1");
            var near = cached(cache, "b");

            others.forEach(LocalServer::pause);
            awaitLapse(near, "b");

            // A user without the permission keeps its near cache.
            owner.command("ACL", "SETUSER", "default", "-cluster", "+cluster|nodes");
            await().atMost(BOUND).until(() -> near.current("b") != null);
            others.forEach(LocalServer::resume);
        }
    }
}
