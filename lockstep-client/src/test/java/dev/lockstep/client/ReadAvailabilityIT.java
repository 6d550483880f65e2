package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.client.internal.route.SlotLabels;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.RedisException;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.cluster.SlotHash;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.CommandArgs;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Promise 21. No failover comes within these tests, so a read that waits for a primary fails. */
@Timeout(120)
class ReadAvailabilityIT {

    private static final Duration NEVER = Duration.ofHours(1);
    private static final Duration BOUND = Duration.ofSeconds(30);
    private static final Duration SHORT = Duration.ofMillis(700);

    private static LocalDeployment startLinkedPair() {
        return LocalRedis.sentinel().replicas(1).links(true).downAfter(NEVER).start();
    }

    private static void replicate(View<String, String> view, String key, String value) {
        view.writing(Durability.allReplicas()).sync().set(key, value);
    }

    private static List<View<String, String>> views(Lockstep cache) {
        return List.of(
                cache.primaryPreferred(),
                cache.replica(),
                cache.session(),
                cache.session().reading(Consistency.any()));
    }

    private static void onAnotherThread(Runnable calls) {
        CompletableFuture.runAsync(calls, task -> new Thread(task).start()).join();
    }

    private static void assertWaits(View<String, String> view, String key) {
        assertThatThrownBy(() -> view.within(SHORT).sync().get(key))
                .isInstanceOf(RedisException.class)
                .hasMessageContaining("timeout");
    }

    @ParameterizedTest(name = "frozen: {0}")
    @ValueSource(booleans = {false, true})
    void readsWaitOnlyForTheWritesOfTheirOwnThread(boolean frozen) {
        try (LocalDeployment redis = LocalRedis.sentinel().downAfter(NEVER).start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            replicate(cache.session(), "price", "1");
            SessionToken unknown = SessionToken.parse("1~mymaster~" + "a".repeat(40) + "~100");
            assertThat(cache.newSession(unknown).replica().sync().get("price")).isEqualTo("1");
            replicate(cache.session(), "price", "1");
            long primaryReads = cache.stats().primaryReads();
            if (frozen) {
                redis.primary().pause();
            } else {
                redis.primary().kill();
            }
            onAnotherThread(() -> views(cache).forEach(view -> {
                var calls = view.async();
                calls.set("price", "2");
                calls.del("a", "b");
                calls.eval("return 1", ScriptOutputType.INTEGER);
                calls.blpop(0, "jobs");
                calls.dispatch(
                        new Keyword("MODULE.WRITE"),
                        new StatusOutput<>(StringCodec.UTF8),
                        new CommandArgs<>(StringCodec.UTF8).addKey("a"));
            }));
            cache.session().within(BOUND).async().del("mine", "too");

            for (View<String, String> view : views(cache)) {
                assertThat(view.sync().get("price")).isEqualTo("1");
                assertThat(view.sync().exists("price", "absent")).isOne();
            }
            assertWaits(cache.session(), "mine");
            var onEventLoop = cache.session().within(BOUND).async();
            Mono<String> besideScript = Mono.fromCompletionStage(() -> {
                onEventLoop.eval("return 1", ScriptOutputType.INTEGER, "limit");
                return onEventLoop.get("price");
            });
            assertThat(besideScript.subscribeOn(Schedulers.parallel()).block()).isEqualTo("1");
            assertThat(cache.stats().primaryReads()).isEqualTo(primaryReads);
            assertThat(cache.newSession(unknown).session().sync().get("price")).isEqualTo("1");
        }
    }

    @Tag("long")
    @Test
    void writesThatTheReplicasLackHoldBackOnlyTheirOwnKeys() {
        try (LocalDeployment redis = startLinkedPair();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            LocalServer primary = redis.primary();
            replicate(cache.session(), "price", "1");
            redis.link(primary, redis.replicas().get(0)).cut();
            var calls = cache.session().sync();
            calls.mset(Map.of("a", "1", "b", "2"));
            calls.publish("news", "hello");
            calls.blpop(0.01, "jobs");
            try (Exclusive<String, String> transaction = cache.session().exclusive()) {
                transaction.sync().multi();
                transaction.sync().set("c", "3");
                transaction.sync().exec();
            }
            assertThat(cache.primaryPreferred().sync().get("b")).isEqualTo("2");
            primary.kill();

            assertThat(calls.get("price")).isEqualTo("1");
            assertWaits(cache.session(), "a");
            assertWaits(cache.primaryPreferred(), "b");
            assertWaits(cache.replica(), "c");
        }
    }

    @Tag("long")
    @Test
    void aScriptMayHaveWrittenAnyKey() {
        try (LocalDeployment redis = startLinkedPair();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            replicate(cache.session(), "price", "1");
            redis.link(redis.primary(), redis.replicas().get(0)).cut();
            cache.session().sync().eval("return redis.call('incr', 'price')", ScriptOutputType.INTEGER, "declared");

            assertThat(cache.session().sync().get("price")).isEqualTo("2");

            LocalServer primary = redis.primary();
            long infos = primary.calls("info");
            for (int i = 0; i < 2000; i++) {
                cache.session().sync().eval("return 1", ScriptOutputType.INTEGER);
            }
            assertThat(primary.calls("info") - infos)
                    .as("each reply comes with its position")
                    .isGreaterThanOrEqualTo(2000);
        }
    }

    @Tag("long")
    @Test
    void aNearCacheHitsBesideOtherThreadsCalls() {
        try (LocalDeployment redis =
                        LocalRedis.sentinel().replicas(1).downAfter(NEVER).start();
                Lockstep cache = Lockstep.connect(redis.uri());
                var near = TrackedReads.over(cache.session(), new ConcurrentHashMap<>(), NEVER, NEVER)) {
            replicate(cache.session(), "price", "1");
            await().atMost(BOUND)
                    .until(() ->
                            near.read("price").toCompletableFuture().join() != null && near.current("price") != null);
            cache.session().sync().blpop(0.01, "jobs");
            cache.session().sync().del("a", "b");
            cache.session().async().blpop(0, "jobs");
            redis.primary().pause();
            onAnotherThread(() -> cache.session().async().eval("return 1", ScriptOutputType.INTEGER));

            assertThat(near.current("price")).isNotNull();
            cache.session().async().set("price", "2");
            assertThat(near.current("price")).isNull();
        }
    }

    @Tag("long")
    @ParameterizedTest(name = "cluster: {0}")
    @ValueSource(booleans = {false, true})
    void aClientThatStartsDuringTheOutageReadsWhatItsTokenAllows(boolean cluster) {
        LocalRedis plan = cluster
                ? LocalRedis.cluster().nodeTimeout(NEVER)
                : LocalRedis.sentinel().downAfter(NEVER);
        try (LocalDeployment redis = plan.replicas(1).links(true).start();
                Lockstep first = Lockstep.connect(redis.uri())) {
            LocalServer primary = cluster ? redis.primary(SlotHash.getSlot("price")) : redis.primary();
            Session user = first.newSession();
            replicate(user.primary(), "price", "1");
            SessionToken replicated = user.token();
            redis.link(primary, redis.replicas(primary).get(0)).cut();
            user.primary().sync().set("price", "2");
            SessionToken ahead = user.token();
            primary.kill();

            try (Lockstep late = Lockstep.builder(redis.uri()).connectLater()) {
                // The token may be the client's first call.
                assertThat(late.newSession(replicated).session().sync().get("price"))
                        .isEqualTo("1");
                for (View<String, String> view : views(late)) {
                    assertThat(view.sync().get("price")).isEqualTo("1");
                    assertThat(view.sync().get("{price}absent")).isNull();
                    assertThat(view.sync().pfcount("{price}absent")).isZero();
                    assertThat(view.sync().dbsize()).isOne();
                }
                assertWaits(late.newSession(ahead).session(), "price");
                assertThat(late.stats().rollbacks()).isZero();
            }
        }
    }

    /** The replica still reports its link as up, so nothing shows the client that the primary has restarted. */
    @Tag("long")
    @Test
    void aSlotThatLeavesAnUnreachedPrimaryIsReportedAsARollback() {
        try (LocalDeployment redis = LocalRedis.cluster()
                        .replicas(1)
                        .links(true)
                        .nodeTimeout(NEVER)
                        .start();
                Lockstep first = Lockstep.connect(redis.uri())) {
            int slot = SlotHash.getSlot("b");
            LocalServer source = redis.primary(slot);
            LocalServer target = redis.primary(SlotHash.getSlot("a"));
            replicate(first.primary(), "b", "1");
            redis.link(source, redis.replicas(source).get(0)).cut();
            source.restartEmpty();
            await().atMost(BOUND)
                    .ignoreExceptions()
                    .until(() -> first.primary().sync().exists("b") == 0);
            redis.clientLink(source).cut();

            try (Lockstep late = Lockstep.builder(redis.uri()).connectLater()) {
                assertThat(late.replica().sync().get("b")).isEqualTo("1");
                redis.moveSlots(source, target, List.of(slot)).run();

                assertThat(late.primary().sync().get("b")).isNull();
                assertThat(late.stats().rollbacks()).isOne();
            }
        }
    }

    @Tag("long")
    @Test
    void aReplicasNilCountsOnlyIfNoOtherPrimaryImportsTheSlot() {
        try (LocalDeployment redis = LocalRedis.cluster().nodeTimeout(NEVER).start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            int slot = SlotHash.getSlot("b");
            LocalServer source = redis.primary(slot);
            LocalServer target = redis.primary(SlotHash.getSlot("a"));
            replicate(cache.session(), "{b}stays", "1");
            target.command(
                    "CLUSTER", "SETSLOT", "" + slot, "IMPORTING", String.valueOf(source.command("CLUSTER", "MYID")));
            source.kill();

            assertThat(cache.session().sync().get("{b}stays")).isEqualTo("1");
            var held = cache.session().async().get("{b}absent").toCompletableFuture();
            assertWaits(cache.session(), "{b}absent");
            assertThat(held).isNotDone();

            target.command("CLUSTER", "SETSLOT", "" + slot, "STABLE");
            assertThat(held.join()).isNull();
            assertThat(cache.session().sync().exists("{b}stays", "{b}absent")).isOne();
            assertThat(cache.session().sync().hgetall("{b}absent")).isEmpty();

            target.pause();
            assertWaits(cache.session(), "{b}absent");
        }
    }

    @Tag("long")
    @ParameterizedTest(name = "the client reaches the primary during the move: {0}")
    @ValueSource(booleans = {false, true})
    void anUnconfirmedImportHoldsBackOnlyItsOwnSlot(boolean reachable) {
        try (LocalDeployment redis =
                        LocalRedis.cluster().links(true).nodeTimeout(NEVER).start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            int slot = SlotHash.getSlot("b");
            LocalServer target = redis.primary(SlotHash.getSlot("a"));
            replicate(cache.session(), "a", "1");
            replicate(cache.session(), "b", "2");
            if (reachable) {
                assumeFalse(redis.serverVersion().startsWith("Valkey"), "Valkey moves no slot without its replicas");
                redis.link(target, redis.replicas(target).get(0)).cut();
            } else {
                redis.clientLink(target).cut();
            }
            assertThat(redis.moveSlots(redis.primary(slot), target, List.of(slot))
                            .run())
                    .isTrue();
            if (reachable) {
                assertThat(cache.primary().sync().get("b")).isEqualTo("2");
                target.kill();
            }

            assertWaits(cache.session(), "b");
            for (View<String, String> view : views(cache)) {
                assertThat(view.sync().get("a")).isEqualTo("1");
            }
        }
    }

    @Tag("long")
    @Test
    void aTokenCostsOnlyTheShardsThatItsSessionUses() {
        try (LocalDeployment redis = LocalRedis.cluster().nodeTimeout(NEVER).start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            LocalServer unused = redis.primary(SlotHash.getSlot("b"));
            replicate(cache.primary(), "b", "1");
            Session first = cache.newSession();
            first.primary().sync().set("a", "0");
            SessionToken token = first.token();
            SessionToken ofEarlierRelease = SessionToken.parse(token.toString().replaceFirst("~slots-f{16}.*", ""));
            assertThat(ofEarlierRelease.positionsByShard()).hasSize(1);
            assertThat(first.floors())
                    .extracting("byShard.plain", InstanceOfAssertFactories.MAP)
                    .hasSize(1);

            long infos = unused.calls("info");
            for (int i = 0; i < 500; i++) {
                cache.newSession(first.token()).session().sync().get("a");
                token = write(cache, token);
                ofEarlierRelease = write(cache, ofEarlierRelease);
            }
            assertThat(unused.calls("info") - infos)
                    .as("only the topology's probes")
                    .isLessThan(250);

            unused.kill();
            token = write(cache, token);
            ofEarlierRelease = write(cache, ofEarlierRelease);
            assertThat(token.positionsByShard()).hasSize(2);
            assertThat(cache.newSession(token).session().sync().get("b")).isEqualTo("1");
            // It does not say that no slot has moved there.
            assertWaits(cache.newSession(ofEarlierRelease).session(), "b");
            assertThat(cache.stats().rollbacks()).isZero();
        }
    }

    @Tag("long")
    @Test
    void aTokenCoversAHitOfANearCacheAndASlotThatHasMoved() {
        try (LocalDeployment redis = LocalRedis.cluster().start();
                Lockstep cache = Lockstep.connect(redis.uri());
                var near = TrackedReads.over(cache.session(), new ConcurrentHashMap<>(), NEVER, NEVER)) {
            cache.primary().sync().set("b", "1");
            Session user = cache.newSession();
            assertThat(user.token().positionsByShard()).containsOnlyKeys(SlotLabels.OTHERS_UNSEEN);
            await().atMost(BOUND)
                    .until(() ->
                            near.read("b").toCompletableFuture().join() != null && near.current("b", user) != null);
            assertThat(user.token().positionsByShard()).hasSize(2);

            int slot = SlotHash.getSlot("b");
            assertThat(redis.moveSlots(redis.primary(slot), redis.primary(SlotHash.getSlot("a")), List.of(slot))
                            .run())
                    .isTrue();
            assertThat(cache.primary().sync().get("b")).isEqualTo("1");
            assertThat(user.token().positionsByShard()).doesNotContainKey(SlotLabels.OTHERS_UNSEEN);
        }
    }

    private static SessionToken write(Lockstep cache, SessionToken token) {
        Session request = cache.newSession(token);
        request.session().sync().incr("a");
        return request.token();
    }
}
