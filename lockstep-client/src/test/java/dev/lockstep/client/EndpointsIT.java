package dev.lockstep.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Promise;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.ScriptOutputType;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The client asks what an endpoint can do, and requires nothing. */
@Execution(ExecutionMode.SAME_THREAD) // they share a server and its keys
class EndpointsIT {

    private static final Set<Promise> OF_HISTORY = EnumSet.of(
            Promise.LOSSES_REPORTED,
            Promise.NO_OLD_PRIMARY,
            Promise.DURABLE_WRITES,
            Promise.REPLICA_READS,
            Promise.DATABASE_CACHE);

    private static Service shared;

    @BeforeAll
    static void start() {
        shared = new Service(0);
    }

    @AfterAll
    static void stop() {
        shared.close();
    }

    @ParameterizedTest
    @EnumSource
    void callsWorkOnEveryEndpointAndTheClientNamesWhatItCannotPromise(EndpointKind kind) {
        try (LocalEndpoint endpoint = LocalEndpoint.like(kind).start(shared.first);
                Lockstep cache = Lockstep.connect(endpoint.uri())) {
            Session session = cache.newSession();
            session.primary().sync().set("key", kind.name());

            assertThat(cache.newSession(session.token()).replica().sync().get("key"))
                    .isEqualTo(kind.name());
            assertThat(cache.replica()
                            .reading(Consistency.boundedStaleness(Duration.ofMillis(1)))
                            .sync()
                            .get("key"))
                    .isEqualTo(kind.name());
            assertThat(cache.unkeptPromises().keySet()).isEqualTo(unkeptAt(kind));
            assertThat(cache.problem()).isNull();
            assertThat(cache.stats().rollbacks()).isZero();
        }
    }

    private static Set<Promise> unkeptAt(EndpointKind kind) {
        Set<Promise> unkept = EnumSet.noneOf(Promise.class);
        if ("azure redis-cloud dragonfly keydb garnet kvrocks envoy predixy twemproxy".contains(kind.label())) {
            unkept.addAll(OF_HISTORY);
        }
        boolean bare = "serverless memorystore-5 tair-proxy tencent envoy predixy twemproxy".contains(kind.label());
        if (bare) {
            unkept.add(Promise.NEAR_CACHE);
        }
        if (bare || "upstash dragonfly kvrocks".contains(kind.label())) {
            unkept.add(Promise.NO_LATE_WRITE);
        }
        return unkept;
    }

    @Test
    void withoutAHistoryADurableWriteIsRefusedBeforeItIsSent() {
        View<String, String> durable = shared.connect(shared.endpoint(EndpointKind.AZURE, shared.first))
                .primary()
                .writing(Durability.replicas(1));

        assertThatThrownBy(() -> durable.sync().set("order", "paid"))
                .isInstanceOf(RefusedException.class)
                .hasMessageContaining("reports no replication ID or offset");
        try (var own = durable.exclusive()) {
            own.async().multi();
            own.async().set("order", "paid");
            assertThatThrownBy(() -> own.async().exec().get(15, TimeUnit.SECONDS))
                    .hasCauseInstanceOf(RefusedException.class);
        }
        assertThat(durable.sync().get("order")).isNull();
    }

    @Test
    void callsWorkWithoutPing() {
        Lockstep cache = shared.connect(
                shared.endpoint(LocalEndpoint.like(EndpointKind.PLAIN).refuse("PING"), shared.first));

        assertThat(cache.problem()).isNull();
        assertThat(cache.primary().sync().set("key", "1")).isEqualTo("OK");
    }

    @Test
    void aProxyThatClosesTheConnectionAtACommandFailsOnlyThatCall() {
        LocalEndpoint proxy =
                shared.endpoint(LocalEndpoint.like(EndpointKind.TWEMPROXY).closeAt("DBSIZE"), shared.first);
        var calls = shared.connect(proxy).primary().sync();

        assertThatThrownBy(calls::dbsize)
                .isInstanceOf(RefusedException.class)
                .hasMessageContaining("a proxy that does not support this command");
        assertThat(calls.set("key", "1")).isEqualTo("OK");
    }

    @Test
    void anEndpointThatAnswersHelloWithNoauthGetsAuth() {
        try (LocalDeployment proxy = LocalRedis.standalone()
                        .password("secret")
                        .config("rename-command", "HELLO \"\"")
                        .config("rename-command", "TOUCH HELLO") // any command that needs a login
                        .start();
                Lockstep cache = Lockstep.connect(proxy.uri())) {
            assertThat(cache.primary().sync().set("key", "1")).isEqualTo("OK");
        }
    }

    @Test
    void anAddressThatClosedConnectionsForAWhileIsNoSuchProxy() {
        try (Service service = new Service(0)) {
            LocalEndpoint balancer = service.endpoint(EndpointKind.PLAIN, service.first);
            service.first.kill();
            Lockstep cache = service.closing(Service.builder(balancer).connectLater());
            await().until(() -> balancer.acceptedConnections() > 5);

            service.first.restart();

            assertThat(cache.unkeptPromises()).isEmpty();
        }
    }

    @Test
    void callsWaitInOrderWhileAProxyHasNoServer() throws Exception {
        try (Service service = new Service(1)) {
            LocalEndpoint proxy =
                    service.endpoint(LocalEndpoint.like(EndpointKind.ENVOY).keepConnections(true), service.first);
            Lockstep cache = service.connect(proxy);
            var calls = cache.primary().async();
            calls.set("key", "0").get(15, TimeUnit.SECONDS);
            LocalServer next = service.promote();

            service.first.kill();
            RedisFuture<String> read = calls.get("key");
            await().until(() -> String.valueOf(cache.problem()).contains("upstream"));
            List<RedisFuture<Long>> writes = new ArrayList<>();
            for (int i = 0; i < 50; i++) {
                writes.add(calls.rpush("list", String.valueOf(i)));
            }
            // The server stays dead through many tries of the client.
            var hasty = cache.primary().within(Duration.ofSeconds(1)).sync();
            assertThatThrownBy(() -> hasty.get("key")).isInstanceOf(NoPrimaryException.class);
            assertThat(writes).noneMatch(RedisFuture::isDone);
            proxy.moveTo(next);

            assertThat(read.get(15, TimeUnit.SECONDS)).isEqualTo("0");
            for (int i = 0; i < writes.size(); i++) {
                assertThat(writes.get(i).get(15, TimeUnit.SECONDS)).isEqualTo(i + 1);
            }
        }
    }

    /** The scripts answer as twemproxy does for the keys of a dead server. */
    @Test
    void aProxyWithOneDeadServerHoldsOnlyItsKeysAndRepeatsNoScript() {
        Lockstep cache = shared.connect(shared.endpoint(EndpointKind.ENVOY, shared.first));
        String refuses = "return redis.error_reply('ERR Connection refused')";
        assumeThat(shared.first.command("COMMAND", "INFO", "EVAL_RO")).isNotEqualTo(Collections.singletonList(null));
        RedisFuture<Object> waiting = cache.primary()
                .async()
                .evalReadOnly(refuses.getBytes(UTF_8), ScriptOutputType.VALUE, new String[] {"dead"});
        await().until(() -> cache.problem() != null);
        long held = cache.stats().callsHeld();

        for (int i = 0; i < 200; i++) {
            cache.primary().sync().set("alive", "1");
        }

        assertThat(cache.stats().callsHeld()).isEqualTo(held);
        assertThatThrownBy(() -> cache.primary()
                        .sync()
                        .eval("redis.call('INCR', KEYS[1]) " + refuses, ScriptOutputType.VALUE, "runs"))
                .isInstanceOf(OutcomeUnknownException.class);
        assertThat(shared.first.command("GET", "runs")).isEqualTo("1");
        waiting.cancel(false);
    }

    /** The script answers as twemproxy does for a command that takes longer than its own timeout. */
    @Test
    void aReadThatIsTooSlowForAProxyIsRepeatedOnlyOnce() {
        Lockstep cache = shared.connect(shared.endpoint(EndpointKind.ENVOY, shared.first));
        assumeThat(shared.first.command("COMMAND", "INFO", "EVAL_RO")).isNotEqualTo(Collections.singletonList(null));
        shared.first.command("CONFIG", "RESETSTAT");

        assertThatThrownBy(() -> cache.primary()
                        .sync()
                        .evalReadOnly(
                                "return redis.error_reply('ERR Connection timed out')".getBytes(UTF_8),
                                ScriptOutputType.VALUE,
                                new String[] {"large"}))
                .isInstanceOf(RedisCommandTimeoutException.class)
                .hasMessageContaining("too slow");

        assertThat(shared.first.calls("eval_ro")).isEqualTo(2);
    }

    @ParameterizedTest
    @EnumSource(names = {"MEMORYSTORE_5", "TWEMPROXY"})
    void aPasswordGoesWithoutAUserToAnEndpointThatKnowsNoUsers(EndpointKind kind) {
        try (LocalDeployment server = LocalRedis.standalone().password("secret").start();
                LocalEndpoint endpoint =
                        LocalEndpoint.like(kind).closeAt("AUTH default").start(server.primary());
                Lockstep cache = Lockstep.connect(endpoint.uri())) {
            assertThat(cache.primary().sync().set("key", "1")).isEqualTo("OK");
            assertThatThrownBy(() -> Lockstep.connect("redis://:wrong@" + endpoint))
                    .hasMessageContaining("authentication failed");
        }
    }

    @Test
    void aWriteThatAProxyPassedOnInVainHasAnUnknownOutcome() {
        try (Service service = new Service(1)) {
            LocalEndpoint proxy =
                    service.endpoint(LocalEndpoint.like(EndpointKind.ENVOY).keepConnections(true), service.first);
            Lockstep cache = service.connect(proxy);
            cache.primary().sync().set("counter", "0");
            LocalServer next = service.promote();
            service.first.command("CLIENT", "PAUSE", "60000", "WRITE");
            RedisFuture<Long> write = cache.primary().async().incr("counter");
            await().until(() ->
                    String.valueOf(service.first.command("INFO", "clients")).contains("blocked_clients:1"));

            proxy.moveTo(next);

            assertThatThrownBy(() -> write.get(15, TimeUnit.SECONDS)).hasCauseInstanceOf(OutcomeUnknownException.class);
            assertThat(cache.primary().sync().get("counter")).isEqualTo("0");
        }
    }

    @Test
    void withoutAHistoryAKeptValueShowsOwnWritesAndLivesForOneLease() throws Exception {
        Lockstep cache = shared.connect(shared.endpoint(EndpointKind.AZURE, shared.first));
        cache.primary().sync().set("near", "1");
        Duration lease = Duration.ofSeconds(2);
        try (TrackedReads<String, String> reads =
                TrackedReads.over(cache.session(), new ConcurrentHashMap<>(), lease, Duration.ofHours(1))) {
            await().until(() ->
                    reads.read("near").toCompletableFuture().join() != null && reads.current("near") != null);

            cache.primary().sync().set("near", "2");
            assertThat(reads.current("near")).isNull();
            assertThat(reads.read("near").toCompletableFuture().join()).isEqualTo("2");

            await("a value that nothing invalidates ends").until(() -> reads.current("near") == null);
        }
    }

    @Test
    void withoutResp3NoValueIsKept() {
        Lockstep cache = shared.connect(shared.endpoint(EndpointKind.TAIR_PROXY, shared.first));
        cache.primary().sync().set("near", "1");
        try (TrackedReads<String, String> reads = TrackedReads.over(
                cache.session(), new ConcurrentHashMap<>(), Duration.ofHours(1), Duration.ofHours(1))) {
            for (int i = 0; i < 200; i++) {
                assertThat(reads.read("near").toCompletableFuture().join()).isEqualTo("1");
                assertThat(reads.current("near")).isNull();
            }
        }
    }
}
