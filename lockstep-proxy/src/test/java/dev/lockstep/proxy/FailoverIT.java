package dev.lockstep.proxy;

import static dev.lockstep.proxy.Proxies.deployment;
import static dev.lockstep.proxy.Proxies.settings;
import static dev.lockstep.proxy.Proxies.until;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.NetworkThreads;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A writer that opens a new connection after each error, while the primary changes. */
class FailoverIT {
    private static final class Writer implements AutoCloseable {
        final List<String> acknowledged = new CopyOnWriteArrayList<>();
        final List<String> errors = new CopyOnWriteArrayList<>();
        private final FutureTask<Boolean> task;
        private volatile boolean stopped;
        private int next;

        Writer(Proxy proxy) {
            task = new FutureTask<>(() -> {
                while (!stopped) {
                    try (Wire wire = new Wire(proxy)) {
                        write(wire);
                    } catch (IOException e) {
                        errors.add(e.toString());
                    }
                }
                return true;
            });
            new Thread(task).start();
            until(() -> acknowledged.size() > 10);
        }

        private void write(Wire wire) throws IOException, InterruptedException {
            while (!stopped) {
                String value = Integer.toString(next++);
                String reply = wire.call("RPUSH list " + value);
                if (reply.startsWith(":")) {
                    acknowledged.add(value);
                } else {
                    errors.add(reply);
                }
                Thread.sleep(5);
            }
        }

        /** Stops after some writes on a new connection, and returns the list. */
        List<String> finish(LocalDeployment redis) throws Exception {
            until(() -> !errors.isEmpty());
            int before = acknowledged.size();
            until(() -> acknowledged.size() > before + 50);
            close();
            task.get();
            assertThat(errors).hasSize(1);
            List<?> list = (List<?>) Objects.requireNonNull(redis.primary().command("LRANGE", "list", "0", "-1"));
            assertThat(list).doesNotHaveDuplicates();
            return list.stream().map(String::valueOf).toList();
        }

        @Override
        public void close() {
            stopped = true;
        }
    }

    @Test
    @Tag("long")
    void aKilledPrimaryCostsOneErrorAndGetsNoWriteWhenItReturns() throws Exception {
        try (LocalDeployment redis = LocalRedis.sentinel().start();
                Proxy proxy = Proxy.start(settings(redis));
                Writer writer = new Writer(proxy)) {
            LocalServer old = redis.primary();
            old.kill();
            writer.finish(redis);
            old.restartEmpty();
            try (Wire wire = new Wire(proxy)) {
                wire.send("INFO server\nQUIT");
                assertThat(wire.rest()).contains("redis_mode:standalone").doesNotContain("process_id:" + old.pid());
            }
            assertThat(proxy.status().primaryChanges()).isEqualTo(1);
        }
    }

    @Test
    @Tag("long")
    void aFrozenPrimaryCostsOneError() throws Exception {
        try (LocalDeployment redis = LocalRedis.sentinel().start();
                Proxy proxy = Proxy.start(settings(redis));
                Writer writer = new Writer(proxy)) {
            redis.primary().pause();
            try (Wire late = new Wire(proxy)) {
                assertThat(late.call("INCR late"))
                        .as("the frozen server's kernel accepts this connection")
                        .isEqualTo(":1");
            }
            writer.finish(redis);
        }
    }

    @Test
    @Tag("long")
    void aSwitchoverLosesNoWrite() throws Exception {
        try (LocalDeployment redis = LocalRedis.sentinel().start();
                NetworkThreads threads = NetworkThreads.start(2);
                TopologyWatcher watcher = TopologyWatcher.open(deployment(redis), threads.resources());
                Proxy proxy = Proxy.start(settings(redis));
                Writer writer = new Writer(proxy)) {
            Switchover.run(watcher, null, progress -> {});

            assertThat(writer.finish(redis)).containsAll(writer.acknowledged);
        }
    }

    @Test
    void aDemotionWithoutSentinelsCostsOneError() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().replicas(1).start();
                Proxy proxy = Proxy.start(settings(redis));
                Writer writer = new Writer(proxy)) {
            LocalServer old = redis.primary();
            LocalServer replica = redis.replicas().get(0);
            replica.command("REPLICAOF", "NO", "ONE");
            old.command("REPLICAOF", replica.host(), Integer.toString(replica.port()));

            writer.finish(redis);
        }
    }

    @Test
    void aUriThatNamesAReplicaLeadsToItsPrimary() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().replicas(1).start();
                Proxy proxy = Proxy.start(settings(Proxies.deployment(redis).toBuilder()
                        .seeds(List.of(new NodeAddress(
                                "127.0.0.1", redis.replicas().get(0).port())))
                        .build()));
                Wire wire = new Wire(proxy)) {
            assertThat(wire.call("INCR a")).isEqualTo(":1");
        }
    }

    @Test
    @Tag("long")
    void newConnectionsWaitUntilThePrimaryHasLoadedItsData() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone()
                        .config("key-load-delay", "20000")
                        .config("loading-process-events-interval-bytes", "1024")
                        .config("rdbcompression", "no")
                        .start();
                Proxy proxy = Proxy.start(settings(redis))) {
            LocalServer server = redis.primary();
            server.command("EVAL", "for i = 1, 200 do redis.call('SET', i, string.rep('x', 1024)) end", "0");
            server.command("SAVE");
            server.kill();
            try (Wire wire = new Wire(proxy)) {
                wire.send("DBSIZE");
                server.restart();

                assertThat(wire.line()).isEqualTo(":200");
            }
        }
    }
}
