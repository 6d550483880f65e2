package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import io.lettuce.core.RedisException;
import io.lettuce.core.XReadArgs;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledForJreRange;
import org.junit.jupiter.api.condition.JRE;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** How long calls wait for an unavailable shard, and how many threads may do so. */
@Tag("long")
@Timeout(120)
class WaitingCallsIT {

    private static final Duration BOUND = Duration.ofSeconds(40);

    private static Lockstep.Builder builder(LocalDeployment redis, int timeoutSeconds) {
        return Lockstep.builder(Deployment.parse(redis.uri()).toBuilder()
                .timeout(Duration.ofSeconds(timeoutSeconds))
                .build());
    }

    private static List<CompletableFuture<Object>> onThreads(int count, IntFunction<Object> call) {
        return IntStream.range(0, count)
                .mapToObj(i -> CompletableFuture.supplyAsync(() -> call.apply(i), task -> new Thread(task).start()))
                .toList();
    }

    /** Waits until all but two of the calls are rejected, and returns these two. */
    private static List<CompletableFuture<Object>> admitted(
            List<CompletableFuture<Object>> calls, Class<? extends Exception> rejection) {
        await().atMost(BOUND)
                .until(() -> calls.stream().filter(call -> !call.isDone()).count() == 2);
        calls.stream()
                .filter(CompletableFuture::isDone)
                .forEach(call -> assertThatThrownBy(call::join)
                        .hasCauseInstanceOf(rejection)
                        .hasMessageContaining("maxWaitingThreads"));
        return calls.stream().filter(call -> !call.isDone()).toList();
    }

    @Test
    void callsWaitOutAFailoverUnlessATimeoutIsSet() {
        try (LocalDeployment redis =
                        LocalRedis.sentinel().downAfter(Duration.ofSeconds(4)).start();
                Lockstep unset = Lockstep.builder(redis.uri()).connect();
                Lockstep optedOut =
                        Lockstep.builder(redis.uri()).waitForFailover(false).connect();
                Lockstep fixed = builder(redis, 1).connectLater();
                Lockstep waiting = builder(redis, 1).waitForFailover(true).connectLater()) {
            await().atMost(BOUND).until(() -> fixed.problem() == null && waiting.problem() == null);
            assertThat(unset.primary().timeout()).hasSeconds(16);
            assertThat(waiting.primary().timeout()).hasSeconds(16);
            assertThat(optedOut.primary().timeout()).hasSeconds(15);
            redis.primary().kill();
            await().atMost(BOUND).until(() -> fixed.problem() != null && waiting.problem() != null);

            var plain = fixed.primary().async().get("n").toCompletableFuture();
            var explicit = waiting.primary()
                    .within(Duration.ofSeconds(1))
                    .async()
                    .get("n")
                    .toCompletableFuture();
            assertThat(waiting.primary().sync().set("n", "1")).isEqualTo("OK");

            assertThatThrownBy(plain::join).hasMessageContaining("timeout of 1 s");
            assertThatThrownBy(explicit::join).hasMessageContaining("timeout of 1 s");
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aShortTimeoutEndsCallsOnlyOnceNoReplicaCanBePromoted(boolean cluster) {
        Duration detection = Duration.ofSeconds(3);
        LocalRedis servers = cluster
                ? LocalRedis.cluster().nodeTimeout(detection)
                : LocalRedis.sentinel().replicas(1).downAfter(detection);
        try (LocalDeployment redis = servers.start();
                Lockstep cache = Lockstep.builder(redis.uri())
                        .timeoutWithoutFailover(Duration.ofSeconds(1))
                        .connect()) {
            int slot = SlotHash.getSlot("n");
            LocalServer first = cluster ? redis.primary(slot) : redis.primary();
            LocalServer second = redis.replicas(first).get(0);
            cache.primary().writing(Durability.allReplicas()).sync().incr("n");

            first.kill();
            await().atMost(BOUND).until(() -> cache.problem() != null);
            assertThat(cache.isDown()).isFalse();
            assertThat(cache.primary().sync().incr("n")).isEqualTo(2);

            second.kill();
            await().atMost(BOUND).until(() -> cache.problem() != null);
            assertThatThrownBy(() -> cache.primary().sync().incr("n")).hasMessageContaining("timeout of 1 s");
            assertThatThrownBy(() -> cache.exclusive("n")).hasMessageContaining("timeout of 1 s");
        }
    }

    @Test
    void aShortTimeoutOutlastsABriefLossOfTheReplicas() {
        try (LocalDeployment redis =
                        LocalRedis.sentinel().downAfter(Duration.ofSeconds(5)).start();
                Lockstep cache = Lockstep.builder(redis.uri())
                        .timeoutWithoutFailover(Duration.ofMillis(100))
                        .connect()) {
            List<LocalServer> replicas = redis.replicas();
            redis.primary().kill();
            await().atMost(BOUND).until(() -> cache.problem() != null);
            assertThat(cache.isDown()).isFalse();
            var waiting = cache.primary().async().incr("n").toCompletableFuture();

            replicas.forEach(LocalServer::pause);
            await().atMost(BOUND)
                    .during(Duration.ofMillis(400))
                    .until(() -> cache.topology().shards().get(0).nodes().noneMatch(Node::reachable));
            boolean wasDown = cache.isDown();
            replicas.forEach(LocalServer::resume);

            assertThat(waiting.join()).isEqualTo(1);
            assertThat(wasDown).isFalse();
        }
    }

    @Test
    @SuppressWarnings("unchecked") // the varargs of xread
    void aBlockingCommandGetsItsOwnTimeOnTop() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Lockstep cache = builder(redis, 1).connectLater();
                Lockstep other = builder(redis, 30).connect()) {
            await().atMost(BOUND).until(() -> cache.problem() == null);
            var commands = cache.primary().sync();
            var forever =
                    onThreads(1, i -> commands.blpop(0, "jobs").getValue()).get(0);
            var stream = onThreads(
                    1, i -> commands.xread(XReadArgs.Builder.block(3000), XReadArgs.StreamOffset.latest("events")));
            try (var exclusive = cache.exclusive()) {
                assertThat(exclusive.sync().bzpopmin(3, "scores")).isNull();
            }

            other.primary().sync().rpush("jobs", "job");

            assertThat(stream.get(0).join()).isEqualTo(List.of());
            assertThat(forever.join()).isEqualTo("job");
        }
    }

    @Test
    @EnabledForJreRange(min = JRE.JAVA_21)
    void virtualThreadsAreLimitedOnlyByMemory() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Lockstep cache = builder(redis, 90).maxWaitingThreads(2).connect()) {
            LocalServer server = redis.primary();
            server.kill();
            await().atMost(BOUND).until(() -> cache.problem() != null);
            var threads = (Executor)
                    Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null);
            var calls = IntStream.range(0, 70_000)
                    .mapToObj(i -> CompletableFuture.supplyAsync(
                            () -> cache.primary().sync().incr("n"), threads))
                    .toList();
            await().atMost(BOUND)
                    .until(() -> cache.stats().callsHeld() == calls.size()
                            || calls.stream().anyMatch(CompletableFuture::isDone));
            var platform = admitted(onThreads(3, i -> cache.primary().sync().incr("n")), NoPrimaryException.class);

            server.restart();

            calls.forEach(CompletableFuture::join);
            platform.forEach(CompletableFuture::join);
            assertThat(cache.primary().sync().get("n")).isEqualTo("70002");
        }
    }

    @Test
    void aClusterTellsItsNodeTimeoutOnlyWithThePermission() {
        try (LocalDeployment redis = LocalRedis.cluster()
                .replicas(0)
                .nodeTimeout(Duration.ofSeconds(8))
                .start()) {
            try (Lockstep cache = builder(redis, 15).waitForFailover(true).connect()) {
                assertThat(cache.primary().timeout()).hasSeconds(24);
            }
            redis.dataNodes().forEach(node -> node.command("ACL", "SETUSER", "default", "-config"));
            try (Lockstep cache = builder(redis, 15).waitForFailover(true).connect()) {
                assertThat(cache.primary().timeout()).hasSeconds(42);
            }
        }
    }

    @Tag(VirtualCallers.NOT_FOR_THEM)
    @Test
    void aFrozenPrimaryKeepsNoMoreThreadsThanAllowed() {
        try (LocalDeployment redis = LocalRedis.standalone().replicas(1).start();
                Lockstep cache = builder(redis, 90).maxWaitingThreads(2).connect()) {
            LocalServer primary = redis.primary();
            var commands = cache.primary().sync();
            cache.primary().writing(Durability.allReplicas()).sync().set("key", "value");
            var workers = onThreads(3, i -> commands.blpop(0, "jobs"));
            await().atMost(BOUND)
                    .until(() ->
                            String.valueOf(primary.command("INFO", "clients")).contains("blocked_clients:3"));
            onThreads(
                            8,
                            i -> IntStream.range(0, 200)
                                    .mapToLong(n -> commands.incr("busy"))
                                    .sum())
                    .forEach(CompletableFuture::join);

            primary.pause();
            var waiting = admitted(onThreads(6, i -> commands.incr("n")), RedisException.class);

            assertThatThrownBy(() -> commands.incr("rejected")).isInstanceOf(NoPrimaryException.class);
            assertThatThrownBy(cache::exclusive).hasMessageContaining("maxWaitingThreads");
            assertThat(cache.primary().batch(calls -> calls.incr("rejected")))
                    .singleElement()
                    .isInstanceOf(NoPrimaryException.class);
            var replica =
                    cache.newSession().replica().reading(Consistency.any()).sync();
            for (int i = 0; i < 500; i++) {
                assertThat(replica.get("key")).isEqualTo("value");
            }
            var ofEventLoop = Mono.fromCompletionStage(
                            () -> cache.primary().async().incr("reactive"))
                    .subscribeOn(Schedulers.parallel())
                    .toFuture();
            await().atMost(BOUND).until(() -> cache.stats().callsRejected() == 7);

            primary.resume();
            waiting.forEach(CompletableFuture::join);
            assertThat(ofEventLoop.join()).isOne();
            assertThat(commands.get("rejected")).isNull();
            commands.rpush("jobs", "1", "2", "3");
            workers.forEach(CompletableFuture::join);
        }
    }

    @Test
    @SuppressWarnings("unchecked") // the varargs of xread
    void readsThatAProxyHasDisconnectedDoNotCountWhileThePrimaryAnswers() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                LocalEndpoint proxy =
                        LocalEndpoint.like(EndpointKind.PLAIN).closeAt("HELLO").start(redis.primary());
                Lockstep admin = builder(redis, 90).connect();
                Lockstep cache = Lockstep.builder(Deployment.parse(proxy.uri() + "?timeout=90s"))
                        .maxWaitingThreads(1)
                        .connect()) {
            var server = admin.primary().sync();
            var readers = onThreads(
                    3,
                    i -> cache.primary()
                            .sync()
                            .xread(XReadArgs.Builder.block(0), XReadArgs.StreamOffset.from("events", "0")));
            await().atMost(BOUND).until(() -> server.info("clients").contains("blocked_clients:3"));

            server.configSet("maxclients", "1"); // the readers get no new connection
            server.clientList()
                    .lines()
                    .filter(client -> client.contains("cmd=xread"))
                    .forEach(client -> server.clientKill(client.replaceFirst(".* addr=(\\S+).*", "$1")));

            await().during(Duration.ofSeconds(3))
                    .atMost(BOUND)
                    .until(() -> readers.stream().noneMatch(CompletableFuture::isDone));
            server.configSet("maxclients", "100");
            server.xadd("events", "field", "value");
            readers.forEach(reader -> assertThat((List<?>) reader.join()).hasSize(1));
        }
    }

    @Tag(VirtualCallers.NOT_FOR_THEM)
    @Test
    void allShardsOfAClusterThatIsDownShareOneLimit() {
        try (LocalDeployment redis = LocalRedis.cluster().fullCoverage(true).start();
                Lockstep cache = builder(redis, 90).maxWaitingThreads(2).connect()) {
            LocalServer frozen = redis.primary(16383);
            List<LocalServer> others =
                    redis.primaries().stream().filter(node -> node != frozen).toList();
            redis.replicas(frozen).forEach(LocalServer::kill);
            LocalServer replica = redis.replicas(redis.primary(0)).get(0);
            cache.primary().writing(Durability.allReplicas()).sync().set("b", "0");
            frozen.pause();
            await().atMost(BOUND)
                    .until(() -> Stream.concat(others.stream(), Stream.of(replica))
                            .allMatch(node -> String.valueOf(node.command("CLUSTER", "INFO"))
                                    .contains("cluster_state:fail")));

            // The keys belong to the first and the second shard.
            var waiting = admitted(
                    onThreads(8, i -> cache.primary().sync().incr(i % 2 == 0 ? "b" : "c")), NoPrimaryException.class);

            // A replica read gets the time of an election. A slow machine cannot break this lower bound.
            long began = System.nanoTime();
            assertThatThrownBy(() -> cache.newSession().replica().sync().get("b"))
                    .hasMessageContaining("maxWaitingThreads");
            assertThat(Duration.ofNanos(System.nanoTime() - began)).isGreaterThanOrEqualTo(Duration.ofSeconds(1));

            frozen.resume();
            waiting.forEach(CompletableFuture::join);
        }
    }

    @Test
    void deadShardsShareOneLimitOnRequest() {
        try (LocalDeployment redis = LocalRedis.cluster()
                        .replicas(0)
                        .nodeTimeout(Duration.ofHours(1))
                        .start();
                Lockstep cache = builder(redis, 90)
                        .maxWaitingThreads(2)
                        .shareWaitingLimit(true)
                        .connect()) {
            redis.primaries().forEach(LocalServer::kill);
            await().atMost(BOUND)
                    .until(() -> cache.topology().shards().stream()
                            .noneMatch(shard ->
                                    shard.primary() != null && shard.primary().reachable()));

            // Each key belongs to another shard.
            admitted(
                    onThreads(
                            9,
                            i -> cache.primary()
                                    .sync()
                                    .incr(List.of("a", "b", "c").get(i % 3))),
                    NoPrimaryException.class);
        }
    }

    @Test
    void aStartThatEndsEarlyNamesOnlyTheNodesThatFail() {
        try (LocalDeployment redis =
                LocalRedis.cluster().nodeTimeout(Duration.ofHours(1)).start()) {
            LocalServer dead = redis.primary(16383);
            dead.kill();
            Deployment deployment = Deployment.parse(redis.uri()).toBuilder()
                    .timeout(Duration.ofSeconds(4))
                    .connectTimeout(BOUND)
                    .build();

            assertThatThrownBy(() -> Lockstep.builder(deployment).connect().close())
                    .hasMessageContaining("server 127.0.0.1:" + dead.port())
                    .hasMessageNotContainingAny(
                            "no primary of the cluster is reachable", "not yet confirmed", "Check that the addresses");
        }
    }
}
