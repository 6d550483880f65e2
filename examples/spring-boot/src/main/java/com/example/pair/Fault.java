package com.example.pair;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.localdatabase.LocalDatabase;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.function.BooleanSupplier;

/** What happens to the servers. In a cluster, a single fault strikes the shard that has the stream and the queue. */
enum Fault {
    PRIMARY_KILLED,
    PRIMARY_FROZEN,
    REPLICA_KILLED,
    ROLLING_RESTART,
    REDIS_DOWN,
    DATABASE_DOWN;

    private static final Duration BEFORE = Duration.ofSeconds(2);
    private static final Duration AFTER = Duration.ofSeconds(10);
    private static final Duration REPLICA_DOWNTIME = Duration.ofSeconds(10);
    private static final Duration REDIS_DOWNTIME = Duration.ofMinutes(1);
    /** Ends between two of the pool's attempts to reconnect, which come every 5 s, so that all applications recover at the same one. */
    private static final Duration DATABASE_DOWNTIME = Duration.ofSeconds(18);

    private static final Duration STEP_INTERVAL = Duration.ofSeconds(2);
    private static final Duration RECOVERY_TIMEOUT = Duration.ofSeconds(90);

    /** Whether the data of every read stays on some running server. */
    boolean leavesReadsPossible() {
        return this != REDIS_DOWN && this != DATABASE_DOWN;
    }

    /** Returns a while after the deployment has recovered, so that a client which is late to notice is charged with that. */
    void inject(LocalDeployment redis, LocalDatabase database) {
        LocalServer primary = redis.sentinels().isEmpty() ? redis.primary(SlotHash.getSlot("{0}")) : redis.primary();
        List<LocalServer> replicas = redis.replicas(primary);
        sleep(BEFORE);
        switch (this) {
            case PRIMARY_KILLED -> {
                primary.kill();
                awaitPromotion(replicas);
            }
            case PRIMARY_FROZEN -> {
                primary.pause();
                awaitPromotion(replicas);
                sleep(STEP_INTERVAL);
                primary.resume();
            }
            case REPLICA_KILLED -> {
                // Lettuce keeps to one replica. The busiest one is used by all applications.
                LocalServer replica = replicas.stream()
                        .max(Comparator.comparingLong(server -> server.calls("get")))
                        .orElseThrow();
                replica.kill();
                sleep(REPLICA_DOWNTIME);
                replica.restart();
            }
            case ROLLING_RESTART -> redis.primaries().forEach(each -> restartShard(redis, each));
            case REDIS_DOWN -> {
                List<LocalServer> primaries = redis.primaries();
                List<LocalServer> allReplicas = redis.replicas();
                primaries.forEach(server -> server.command("SAVE"));
                redis.dataNodes().forEach(LocalServer::kill);
                sleep(REDIS_DOWNTIME);
                primaries.forEach(LocalServer::restart);
                allReplicas.forEach(LocalServer::restart);
            }
            case DATABASE_DOWN -> {
                database.stop();
                sleep(DATABASE_DOWNTIME);
                database.start();
            }
        }
        sleep(AFTER);
    }

    /** Restarts the replicas, orders a failover with Redis' own command, and restarts the former primary. */
    private static void restartShard(LocalDeployment redis, LocalServer primary) {
        List<LocalServer> replicas = redis.replicas(primary);
        replicas.forEach(Fault::restart);
        await("the failover to be accepted", () -> orderFailover(redis, replicas.getFirst()));
        awaitPromotion(replicas);
        awaitInSync(primary);
        restart(primary);
    }

    private static boolean orderFailover(LocalDeployment redis, LocalServer replica) {
        Object reply = redis.sentinels().isEmpty()
                ? replica.command("CLUSTER", "FAILOVER")
                : redis.sentinels().getFirst().command("SENTINEL", "FAILOVER", "mymaster");
        return "OK".equals(reply);
    }

    private static void restart(LocalServer replica) {
        ProcessHandle.of(replica.pid()).ifPresent(ProcessHandle::destroy);
        await(replica.name() + " to shut down", () -> !replica.isAlive());
        replica.restart();
        awaitInSync(replica);
    }

    private static void awaitInSync(LocalServer replica) {
        await(replica.name() + " to follow a primary", () -> reports(replica, "master_link_status:up"));
        sleep(STEP_INTERVAL);
    }

    private static void awaitPromotion(List<LocalServer> replicas) {
        await("a replica's promotion", () -> replicas.stream().anyMatch(replica -> reports(replica, "role:master")));
    }

    private static boolean reports(LocalServer server, String line) {
        return String.valueOf(server.command("INFO", "replication")).contains(line);
    }

    private static void await(String what, BooleanSupplier condition) {
        long deadline = System.nanoTime() + RECOVERY_TIMEOUT.toNanos();
        LocalRedisException lastError = null;
        while (System.nanoTime() - deadline < 0) {
            try {
                if (condition.getAsBoolean()) {
                    return;
                }
            } catch (LocalRedisException e) {
                lastError = e;
            }
            sleep(Duration.ofMillis(100));
        }
        throw new IllegalStateException(
                "Timed out after " + RECOVERY_TIMEOUT.toSeconds() + " s waiting for " + what, lastError);
    }

    static void sleep(Duration time) {
        try {
            Thread.sleep(time);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }
}
