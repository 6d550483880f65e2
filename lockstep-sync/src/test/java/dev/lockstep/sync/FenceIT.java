package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Writes that the network delivers late, to targets with and without CLIENT KILL. */
@Tag("long")
class FenceIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    /** A proxy that holds back the first request with the word "late" until the test releases it. */
    private static final class Hang implements AutoCloseable {
        private final CompletableFuture<Void> holds = new CompletableFuture<>();
        private final CompletableFuture<Void> delivers = new CompletableFuture<>();
        private final LocalServer server;
        private final Between proxy;
        private List<String> connections = List.of();

        Hang(LocalServer server) throws IOException {
            this.server = server;
            this.proxy = new Between(server.port(), () -> this::pass, () -> Between.AS_IT_IS);
        }

        private String pass(StringBuilder arrived) {
            String all = Between.AS_IT_IS.take(arrived);
            if (all.contains("late") && holds.complete(null)) {
                delivers.join();
                return all + "LASTSAVE\r\n";
            }
            return all;
        }

        Deployment target() {
            return Deployment.parse("redis://127.0.0.1:" + proxy.port() + Copies.SLOW + "&timeout=3s");
        }

        void awaitHold() {
            await().atMost(BOUND).until(holds::isDone);
            connections = writers();
        }

        private List<String> writers() {
            return String.valueOf(server.command("CLIENT", "LIST"))
                    .lines()
                    .filter(line -> line.contains(" name=lockstep-sync-"))
                    .map(line -> line.split(" ", -1)[0])
                    .toList();
        }

        /** Returns when the server has read the request, or has no connection for it any more. */
        void deliver() {
            delivers.complete(null);
            await().atMost(BOUND)
                    .until(() -> server.calls("lastsave") > 0 || Collections.disjoint(connections, writers()));
        }

        @Override
        public void close() throws IOException {
            delivers.complete(null);
            proxy.close();
        }
    }

    private static LocalDeployment target(LocalRedis plan, String... rights) {
        LocalDeployment target = plan.start();
        for (String right : rights) {
            Releases.setRight(target, right);
        }
        return target;
    }

    private static LocalDeployment withoutPsync() {
        return target(LocalRedis.standalone(), "-psync");
    }

    private SyncSettings through(LocalDeployment source, Hang hang) {
        return Sync.from(Deployment.parse(Copies.slow(source.uri())))
                .to(hang.target())
                .spool(spool);
    }

    @ParameterizedTest
    @ValueSource(strings = {"+client|kill", "-client|kill"})
    void aTransactionOfALostConnectionIsNotAppliedTwice(String right) throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = target(LocalRedis.standalone(), right);
                Hang hang = new Hang(target.primary());
                Sync sync = Copies.inStep(through(source, hang), BOUND)) {
            source.primary().command("RPUSH", "jobs", "late");
            hang.awaitHold();
            await().atMost(BOUND)
                    .until(() -> target.primary().command("LLEN", "jobs").equals(1L));
            hang.deliver();

            assertThat(target.primary().command("LLEN", "jobs")).isEqualTo(1L);
            assertThat(target.primary().calls("watch") > 0).isEqualTo(right.startsWith("-"));
            Copies.awaitInStep(sync, BOUND);
        }
    }

    @Test
    void aValueThatArrivesAfterTheCutOverOverwritesNothing() throws Exception {
        try (LocalDeployment source = withoutPsync();
                LocalDeployment target = target(LocalRedis.standalone(), "-client|kill");
                Hang hang = new Hang(target.primary())) {
            try (Sync sync = Copies.inStep(through(source, hang), BOUND)) {
                source.primary().command("SET", "key", "late");
                hang.awaitHold();
                assertThat(sync.cutOver(Duration.ofSeconds(1), () -> true, step -> {})
                                .done())
                        .isTrue();
            }
            target.primary().command("SET", "key", "the application's");
            hang.deliver();

            assertThat(target.primary().command("GET", "key")).isEqualTo("the application's");
            assertThat(target.primary().command("KEYS", "*"))
                    .asInstanceOf(InstanceOfAssertFactories.LIST)
                    .containsOnly("key", MetadataKeys.cutOverMarksKey());
        }
    }

    @Test
    void aFencedCopyWipesAndSwapsDatabasesWithoutASetback() throws Exception {
        List<String> troubles = new CopyOnWriteArrayList<>();
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = target(LocalRedis.standalone(), "-client|kill")) {
            target.primary().command("SET", "old", "1");
            source.primary().command("EVAL", "redis.call('SELECT', 1) redis.call('SETEX', 'a', 9999, 1)", "0");
            SyncSettings settings =
                    Copies.slow(source, target, spool).existing(Existing.WIPE).listener(into(troubles));
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                source.primary().command("SWAPDB", "0", "1");
                await().atMost(BOUND).until(() -> target.primary().command("GET", "a") != null);
                source.primary().command("INCR", "a");
                await().atMost(BOUND).until(() -> "2".equals(target.primary().command("GET", "a")));
                Copies.awaitInStep(sync, BOUND);
            }
            assertThat(troubles).isEmpty();
            assertThat(Contents.of(target, 2, 0).keySet())
                    .filteredOn(key -> !key.startsWith("0 lockstep:ck:"))
                    .containsExactlyInAnyOrderElementsOf(
                            Contents.of(source, 2, 0).keySet());
            assertThat(Copies.count(target, "*permit")).isZero();
        }
    }

    private static SyncListener into(List<String> texts) {
        return new SyncListener() {
            @Override
            public void hindered(String shard, String why) {
                texts.add(why);
            }

            @Override
            public void leftOut(String what) {
                texts.add(what);
            }
        };
    }
}
