package dev.lockstep.bench;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.SyncSettings;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.stream.Stream;
import redis.clients.jedis.Jedis;

/**
 * The layout of a benchmark's local servers, with helpers to start them and connect to them.
 *
 * @param shards of a Redis Cluster; 0 for another deployment
 * @param replicas of each primary; 0 without shards means one server without Sentinel
 */
record Servers(int shards, int replicas) {

    static final Servers STANDALONE = new Servers(0, 0);

    boolean isCluster() {
        return shards > 0;
    }

    /** Starts the servers without persistence. */
    LocalDeployment start() {
        return start(Duration.ZERO);
    }

    /** Starts the servers behind proxies that simulate this round-trip time; without proxies if it is zero. */
    LocalDeployment start(Duration roundTrip) {
        LocalRedis plan;
        if (isCluster()) {
            plan = LocalRedis.cluster().shards(shards).replicas(replicas);
        } else if (replicas > 0) {
            plan = LocalRedis.sentinel().replicas(replicas);
        } else {
            plan = LocalRedis.standalone();
        }
        LocalDeployment started =
                plan.links(!roundTrip.isZero()).config("appendonly", "no").start();
        if (!roundTrip.isZero()) {
            started.distance(roundTrip);
        }
        return started;
    }

    /** Has a long connect timeout, because a new JVM on a busy machine may need seconds for its first connection. */
    static Deployment.Builder deployment(LocalDeployment servers) {
        return Deployment.parse(servers.uri()).toBuilder().connectTimeout(Duration.ofSeconds(10));
    }

    /** The local server at a port, with long timeouts for the same reason. */
    static Deployment deployment(String port) {
        return Deployment.parse("redis://127.0.0.1:" + port).toBuilder()
                .connectTimeout(Duration.ofSeconds(10))
                .timeout(Duration.ofSeconds(30))
                .build();
    }

    static void deleteRecursively(Path folder) {
        try (Stream<Path> all = Files.walk(folder)) {
            for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(path);
            }
        } catch (IOException e) {
            System.err.println("Cannot delete " + folder + ": " + e);
        }
    }

    /** The settings of a copy between these servers. */
    static SyncSettings sync(LocalDeployment source, LocalDeployment target) {
        return Sync.from(deployment(source).build()).to(deployment(target).build());
    }

    static void awaitCaughtUp(Sync sync, Duration timeout) throws InterruptedException {
        if (!sync.awaitInStep(timeout)) {
            throw new IllegalStateException(
                    "Timed out waiting for the target to catch up with the source. Progress: " + sync.progress());
        }
    }

    static Lockstep connect(LocalDeployment servers) {
        return Lockstep.builder(deployment(servers).build()).connect();
    }

    /** The CPU time of a process in seconds; 0 if no process has this id. */
    static double cpuSeconds(long pid) {
        return ProcessHandle.of(pid)
                        .flatMap(handle -> handle.info().totalCpuDuration())
                        .orElse(Duration.ZERO)
                        .toMillis()
                / 1e3;
    }

    /** Has a long timeout, because commands on all keys are slow on a busy machine. */
    static Jedis jedis(LocalServer server) {
        return new Jedis(server.host(), server.port(), 60_000);
    }

    OtherClients connectOtherClients(LocalDeployment started) {
        return isCluster() ? OtherClients.onCluster(started) : OtherClients.onOneShard(started);
    }

    /** A short name for file names. */
    String kind() {
        return isCluster() ? "cluster-" + replicas : replicas == 0 ? "one-server" : "sentinel";
    }

    @Override
    public String toString() {
        if (isCluster()) {
            return "a cluster of " + shards + " shards with " + replicas + (replicas == 1 ? " replica" : " replicas")
                    + " each";
        }
        return replicas == 0 ? "one server" : "1 primary, " + replicas + " replicas and 3 sentinels";
    }
}
