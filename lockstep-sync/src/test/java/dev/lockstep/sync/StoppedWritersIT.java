package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.sync.RedisCommands;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The cut-over of a source that cannot pause writes. */
@Tag("long")
class StoppedWritersIT {

    private static final String ASKED = "Stop the writers";
    private static final String COMPARING_THE_REST = "The target has all acknowledged";
    private static final int KEYS = 5_000;

    @TempDir
    Path spool;

    private final LocalDeployment source = LocalRedis.standalone().start();
    private final LocalDeployment target = LocalRedis.standalone().start();
    private final LocalServer server = source.primary();
    private final RedisClient redis = RedisClient.create("redis://127.0.0.1:" + server.port());
    private final List<String> reported = new CopyOnWriteArrayList<>();

    @AfterEach
    void stopAll() {
        try (source;
                target) {
            redis.shutdown();
        }
    }

    /** Calls the source every 10 ms, until it is closed. */
    private final class Client implements AutoCloseable {
        private final AtomicBoolean stopped = new AtomicBoolean();
        private final CompletableFuture<Void> done;

        Client(String name, ObjIntConsumer<RedisCommands<String, String>> call) {
            RedisCommands<String, String> commands = redis.connect().sync();
            commands.clientSetname(name);
            Runnable calls = () -> {
                for (int i = 0; !stopped.get(); i++) {
                    try {
                        call.accept(commands, i);
                    } catch (RedisCommandExecutionException e) {
                        assertThat(e).hasMessageContaining("NOREPLICAS"); // the cut-over has closed the source
                    }
                    LockSupport.parkNanos(10_000_000);
                }
            };
            done = CompletableFuture.runAsync(calls, task -> new Thread(task).start());
        }

        void stop() {
            stopped.set(true);
            done.join();
        }

        @Override
        public void close() {
            stop();
        }
    }

    /** Its sessions go on expiring for 20 s. */
    private Client shop() {
        return new Client("shop", (commands, i) -> {
            commands.set("session:" + i, "x", SetArgs.Builder.px(1 + i * 997L % 20_000));
            commands.append("key:" + i % 100, "y");
        });
    }

    private Client poller() {
        return new Client("poller", (commands, i) -> {
            commands.eval("return redis.call('RPOPLPUSH', 'none', 'running')", ScriptOutputType.VALUE);
            commands.publish("news", "nothing");
            commands.brpop(0.05, "jobs");
        });
    }

    private static Deployment at(LocalDeployment deployment) {
        return Deployment.parse(Copies.slow(deployment.uri()));
    }

    /** The cut-over waits while the consumer has a line. */
    private Sync takingOrders(Consumer<String> onLine) {
        Sync sync = Copies.slow(source, target, spool).start();
        sync.acceptOrders(Verify.between(at(source), at(target)), new CutOverListener() {
            @Override
            public void step(String line) {
                reported.add(line);
                onLine.accept(line);
            }

            @Override
            public void stopTheWriters() {
                step(ASKED);
            }
        });
        return sync;
    }

    /** A comparison asks for the type of each key that it reads, and a copy key by key dumps it. */
    private long keysRead() {
        var calls = CommandStats.calls(String.valueOf(server.command("INFO", "commandstats")));
        return calls.getOrDefault("type", 0L) + calls.getOrDefault("dump", 0L);
    }

    @ParameterizedTest
    @ValueSource(strings = {"+psync", "-psync"})
    void itWaitsForTheLastWriteAndReadsOnlyTheRest(String psync) throws InterruptedException {
        server.command("ACL", "SETUSER", "default", psync);
        Copies.fill(source, "key:", KEYS, 20);
        AtomicLong readBefore = new AtomicLong();
        AtomicBoolean wroteLate = new AtomicBoolean();
        try (Client shop = shop();
                Client poller = poller();
                Sync sync = takingOrders(line -> {
                    if (line.equals(ASKED)) {
                        shop.stop();
                        readBefore.set(keysRead());
                    } else if (line.startsWith(COMPARING_THE_REST) && !wroteLate.getAndSet(true)) {
                        server.command("SET", "key:4000", "the last write");
                    }
                })) {
            OrderedCutOver end = CutOverOrder.to(at(target)).pause(false).give();
            assertThat(end.cutOver().done()).as(end.toString()).isTrue();
            assertThat(end.verification().keys()).isGreaterThanOrEqualTo(KEYS);
            assertThat(sync.awaitOrderedCutOver(Duration.ofSeconds(30))).isPresent();
            assertThat(poller.done).isNotDone();
            assertThat(keysRead() - readBefore.get()).isLessThan(KEYS / 2);
        }
        assertThat(reported)
                .containsOnlyOnce(ASKED, "Comparing source and target while writes continue ...")
                .anyMatch(line -> line.contains("(name shop, user default, last command "))
                .anyMatch(line -> line.startsWith("A client has written to"))
                .last()
                .asString()
                .startsWith("No writes on the source for");
        for (String key : List.of("key:7", "key:4000")) {
            assertThat(target.primary().command("GET", key)).isEqualTo(server.command("GET", key));
        }
    }

    @Test
    void aSourceWithoutAFeedIsNamedFirstAndAnInterruptLeavesTheCopyRunning() throws InterruptedException {
        server.command("ACL", "SETUSER", "default", "-psync", "-client", "+client|id", "+client|setname");
        Copies.fill(source, "key:", 100, 20);
        Thread operator = Thread.currentThread();
        try (Sync sync = takingOrders(line -> {
            if (line.equals(ASKED)) {
                operator.interrupt();
            }
        })) {
            assertThatThrownBy(CutOverOrder.to(at(target)).pause(false)::give).isInstanceOf(InterruptedException.class);
            assertThat(reported.get(reported.indexOf(ASKED) - 1))
                    .contains("every key is compared after the writers have");
            server.command("SET", "later", "1");
            assertThat(sync.awaitInStep(Duration.ofSeconds(30))).isTrue();
            assertThat(target.primary().command("GET", "later")).isEqualTo("1");
        }
    }

    @Test
    void aPollerIsNoWriterAfterTheUserHasStoppedTheWrites() throws InterruptedException {
        Copies.fill(source, "key:", 100, 20);
        try (Client poller = poller();
                Sync sync =
                        Copies.slow(source, target, spool).writesStopped(true).start()) {
            Proof proof = Verify.between(at(source), at(target)).liveProof(result -> {});
            CutOver end = sync.cutOver(Duration.ZERO, proof, line -> server.command("LPOP", "jobs"));
            assertThat(end.done()).isTrue();
            assertThat(poller.done).isNotDone();
        }
    }
}
