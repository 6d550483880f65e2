package dev.lockstep.client;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.support.ConnectionPoolSupport;
import io.netty.handler.codec.DecoderException;
import io.netty.util.concurrent.FastThreadLocalThread;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.commons.pool2.impl.GenericObjectPoolConfig;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** A connection means what it means in Lettuce, or says at once that it does not. */
@Execution(ExecutionMode.SAME_THREAD)
@SuppressWarnings("deprecation") // users call reactive()
class ConnectionIT {

    @AutoClose
    private static final LocalDeployment REDIS = LocalRedis.standalone().start();

    @AutoClose
    private final Lockstep cache = Lockstep.connect(REDIS.uri());

    @Test
    void nothingFollowsARefusedCallThatLaterCallsDependOn() {
        List<Consumer<RedisAsyncCommands<String, String>>> refused = List.of(
                RedisAsyncCommands::multi,
                calls -> calls.watch("key"),
                calls -> calls.select(1),
                calls -> calls.auth("other", "password"),
                calls -> byName(calls, "HELLO"),
                calls -> byName(calls, "reset"));
        for (var first : refused) {
            var both = first.andThen(calls -> calls.set("followed", "x"));
            assertThatThrownBy(() -> both.accept(cache.primary().async()))
                    .isInstanceOf(UnsupportedOperationException.class);
            assertThatThrownBy(() -> cache.primary().batch(both)).isInstanceOf(UnsupportedOperationException.class);
        }
        assertThatThrownBy(() -> cache.primary().connection().reactive().multi().block())
                .hasMessageContaining("Lockstep.exclusive()");
        assertThat(cache.primary().sync().get("followed")).isNull();
    }

    @Test
    void anyOtherRefusedCallFailsAlone() throws Exception {
        List<Function<RedisAsyncCommands<String, String>, RedisFuture<?>>> refused = List.of(
                calls -> calls.waitForReplication(0, 10),
                calls -> calls.clientSetname("mine"),
                RedisAsyncCommands::exec,
                RedisAsyncCommands::unwatch,
                RedisAsyncCommands::readOnly,
                RedisAsyncCommands::quit,
                calls -> byName(calls, "MONITOR"));
        View<String, String> view = cache.primary();
        long connection = view.sync().clientId();
        for (var call : refused) {
            List<Object> replies = view.batch(calls -> {
                calls.set("alone", "1");
                call.apply(calls);
                calls.incr("alone");
            });
            assertThat(replies).hasSize(3).startsWith("OK").endsWith(2L);
            assertThat(replies.get(1)).isInstanceOf(UnsupportedOperationException.class);

            RedisFuture<?> failed = call.apply(view.async());
            assertThat(view.async().incr("alone").get(20, SECONDS)).isEqualTo(3);
            assertThatThrownBy(() -> failed.get(20, SECONDS)).hasCauseInstanceOf(UnsupportedOperationException.class);
        }
        try (var own = view.connection()) {
            assertThat(own.reactive()
                            .waitForReplication(0, 10)
                            .onErrorResume(
                                    UnsupportedOperationException.class,
                                    failure -> own.reactive().incr("alone"))
                            .block(Duration.ofSeconds(20)))
                    .isEqualTo(4);
        }
        assertThatThrownBy(() -> view.sync().waitForReplication(0, 10))
                .isInstanceOf(UnsupportedOperationException.class);
        assertThat(view.sync().clientId()).isEqualTo(connection);
    }

    private static RedisFuture<String> byName(RedisAsyncCommands<String, String> calls, String name) {
        return calls.dispatch(new Keyword(name), new StatusOutput<>(StringCodec.UTF8));
    }

    @Test
    void replicaofRunsAndTheLogNamesItsServerOnce() {
        try (LogLines log = new LogLines(ShardRoute.class.getName());
                LocalDeployment retired = LocalRedis.standalone().start();
                LocalDeployment successor = LocalRedis.standalone().start();
                Lockstep client = Lockstep.connect(retired.uri())) {
            // It has no replica, so a call that waited for one would fail.
            View<String, String> view = client.primary().writing(Durability.replicas(1));
            assertThat(view.sync().replicaofNoOne()).isEqualTo("OK");
            assertThat(view.batch(RedisAsyncCommands::slaveofNoOne)).containsExactly("OK");
            assertThat(view.sync()
                            .replicaof(
                                    successor.primary().host(),
                                    successor.primary().port()))
                    .isEqualTo("OK");

            LocalServer server = retired.dataNodes().get(0);
            assertThat(server.command("INFO", "replication")).asString().contains("role:slave");
            assertThat(log.lines())
                    .filteredOn(line -> line.contains(" executed on " + server.host() + ":" + server.port() + ","))
                    .singleElement()
                    .asString()
                    .startsWith("REPLICAOF");
        }
    }

    @Test
    void aReplyOfAnotherTypeThanItsOutputEndsTheCall() {
        assertUnreadableRepliesEndTheirCalls(cache);
    }

    /** Lettuce then wraps each command, as in most applications with Spring Boot. */
    @Test
    void alsoIfLatenciesAreRecorded() {
        ClientResources metered = ClientResources.builder()
                .commandLatencyRecorder((local, remote, type, first, whole) -> {})
                .build();
        try (Lockstep client =
                Lockstep.builder(REDIS.uri()).clientResources(metered).connect()) {
            assertUnreadableRepliesEndTheirCalls(client);
        } finally {
            metered.shutdown(0, 1, SECONDS);
        }
    }

    private static void assertUnreadableRepliesEndTheirCalls(Lockstep cache) {
        var calls = cache.primary().sync();
        long connection = calls.clientId();
        for (String script : List.of("return 1", "return {1, 'two', {3}}")) {
            assertThatThrownBy(() -> calls.eval(script, ScriptOutputType.VALUE))
                    .isInstanceOf(DecoderException.class)
                    .hasMessageContaining("its CommandOutput does not support this reply type");
        }
        assertThatThrownBy(() -> calls.eval("return 'text'", ScriptOutputType.INTEGER))
                .isInstanceOf(DecoderException.class);
        assertThat(calls.clientId()).isEqualTo(connection);
    }

    @Test
    void anErrorOfACodecEndsTheCall() {
        View<String, String> broken = cache.primary().codec(new StringCodec() {
            @Override
            public String decodeValue(ByteBuffer bytes) {
                throw new NoClassDefFoundError("Gone");
            }
        });
        broken.sync().set("value", "x");
        try (var own = broken.exclusive()) {
            for (var calls : List.of(broken.async(), own.async())) {
                assertThatThrownBy(() -> calls.get("value").get(20, SECONDS))
                        .hasRootCauseInstanceOf(NoClassDefFoundError.class);
            }
            own.sync().multi();
            own.sync().get("value");
            assertThat(own.sync().exec().<Object>get(0)).asString().contains("NoClassDefFoundError");
        }
    }

    @Test
    void lettucesPoolTakesConnectionsOfViewsAndForMessages() throws Exception {
        try (var views = ConnectionPoolSupport.createGenericObjectPool(
                        cache.primary()::connection, new GenericObjectPoolConfig<>());
                var messages = ConnectionPoolSupport.createGenericObjectPool(
                        () -> cache.pubSub(), new GenericObjectPoolConfig<>())) {
            for (int i = 0; i < 2; i++) {
                try (var view = views.borrowObject();
                        var listener = messages.borrowObject()) {
                    listener.sync().subscribe("news");
                    assertThat(view.async().publish("news", "x").get(20, SECONDS))
                            .isEqualTo(1);
                    assertThat(view.reactive().ping().block())
                            .isEqualTo(view.sync().ping());
                }
            }
            assertThat(views.getCreatedCount()).isEqualTo(1);
        }
    }

    @Test
    void aPoolReplacesAnExclusiveConnectionThatWasLost() throws Exception {
        var config = new GenericObjectPoolConfig<StatefulRedisConnection<String, String>>();
        config.setTestOnBorrow(true);
        try (var pool = ConnectionPoolSupport.createGenericObjectPool(
                () -> cache.exclusive().connection(), config)) {
            for (long round = 1; round <= 2; round++) {
                try (var own = pool.borrowObject()) {
                    own.sync().multi();
                    own.sync().incr("pooled");
                    assertThat(own.sync().exec()).containsExactly(round);
                    REDIS.primary()
                            .command("CLIENT", "KILL", "ID", "" + own.sync().clientId());
                    await().atMost(Duration.ofSeconds(20)).until(() -> !own.isOpen());
                }
            }
        }
    }

    @Test
    void theTimeoutOfAConnectionCountsForItAlone() {
        View<String, String> hasty = cache.primary().within(Duration.ofMillis(50));
        try (var connection = hasty.connection()) {
            assertThat(connection.getTimeout()).isEqualTo(Duration.ofMillis(50));
            for (Duration longer : List.of(Duration.ofSeconds(20), Duration.ZERO)) {
                connection.setTimeout(longer);
                assertThat(connection.sync().blpop(0.2, "empty")).isNull();
            }
            assertThatThrownBy(() -> hasty.sync().blpop(0, "empty")).hasMessageContaining("its timeout of 50 ms");
        }
        try (var own = cache.exclusive().connection()) {
            own.setTimeout(Duration.ofMillis(60));
            assertThatThrownBy(() -> own.sync().blpop(0, "empty")).hasMessageContaining("its timeout of 60 ms");
        }
    }

    @Test
    void aClosedConnectionSendsNothing() {
        var connection = cache.primary().connection();
        connection.close();

        assertThatThrownBy(() -> connection.sync().set("closed", "x"))
                .isInstanceOf(RedisException.class)
                .hasMessageStartingWith("Connection is closed");
        assertThat(cache.primary().sync().get("closed")).isNull();
    }

    @Tag("long")
    @Test
    void aCallerThatBlocksTheEventLoopIsToldSo() throws Exception {
        var hasty = cache.primary().within(Duration.ofMillis(100)).async();
        CompletableFuture<Throwable> reported = new CompletableFuture<>();
        await().atMost(Duration.ofSeconds(20)).until(() -> {
            cache.primary().async().ping().thenRun(() -> {
                if (Thread.currentThread() instanceof FastThreadLocalThread) { // else the answer was there before
                    reported.complete(catchThrowable(() -> hasty.get("any").get()));
                }
            });
            return reported.isDone();
        });
        assertThat(reported.get()).hasMessageContainingAll("is blocking the I/O thread", "publishOn");
    }

    @Test
    void keysWithATimeoutOfTheirOwnFailFastWhileOthersWait() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Lockstep client = Lockstep.builder(redis.uri())
                        .keyTimeout("limit", Duration.ofMillis(50))
                        .keyTimeout("limit:paid", Duration.ofHours(1))
                        .connect()) {
            LocalServer server = redis.primary();
            server.pause();
            var patient = client.primary().async().get("limit:paid:1");

            assertThatThrownBy(() -> client.primary().sync().eval("return 1", ScriptOutputType.INTEGER, "limit:ann"))
                    .hasMessageContaining("its timeout of 50 ms");

            server.resume();
            assertThat(patient.get(20, SECONDS)).isNull();
        }
    }
}
