package dev.lockstep.bench;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Measures the delay that Lockstep's client adds to a failover. The client holds (queues) calls while there is no primary. The delay runs
 * from the first write that the promoted node accepts to the first held call that succeeds.
 *
 * <p>Arguments: the number of failovers (default 20), and "cluster" for a Redis Cluster instead of a Sentinel group.
 */
public final class FailoverDelay {

    private static final int CALLERS = 4;
    /** Long enough for a second election, if the first one has no winner. */
    private static final Duration TIMEOUT = Duration.ofSeconds(40);

    private final LocalDeployment redis;
    private final Lockstep cache;
    private final boolean cluster;
    private final AtomicInteger failedCalls = new AtomicInteger();
    private final List<Long> delaysMicros = new ArrayList<>();
    private final List<Long> outagesMillis = new ArrayList<>();

    private FailoverDelay(LocalDeployment redis, Lockstep cache, boolean cluster) {
        this.redis = redis;
        this.cache = cache;
        this.cluster = cluster;
    }

    /** Runs the measurement and prints a Markdown table. Progress goes to standard error. */
    public static void main(String[] args) throws InterruptedException {
        int failovers = args.length == 0 ? 20 : Integer.parseInt(args[0]);
        boolean cluster = args.length > 1 && args[1].equals("cluster");
        try (LocalDeployment redis = servers(cluster).password("bench").start()) {
            warmUp(redis);
            try (Lockstep cache = Lockstep.builder(Deployment.parse(redis.uri()).toBuilder()
                            .timeout(TIMEOUT)
                            .build())
                    .connect()) {
                FailoverDelay measurement = new FailoverDelay(redis, cache, cluster);
                for (int i = 1; i <= failovers; i++) {
                    measurement.measureFailover(i);
                }
                measurement.printSummary();
            }
        }
    }

    /** A JVM that has just started on a busy machine may need seconds for its first connection. */
    private static void warmUp(LocalDeployment redis) {
        Servers.connect(redis).close();
    }

    private static LocalRedis servers(boolean cluster) {
        return cluster
                ? LocalRedis.cluster().shards(3).replicas(1)
                : LocalRedis.sentinel()
                        .replicas(2)
                        .downAfter(Duration.ofSeconds(1))
                        .failoverTimeout(Duration.ofSeconds(5))
                        .quickDemotion(true);
    }

    private void measureFailover(int number) throws InterruptedException {
        awaitReplicas();
        String tag = "{" + number + "}"; // puts all keys of one failover into one slot, on any shard
        LocalServer primary = cluster ? redis.primary(SlotHash.getSlot(tag)) : redis.primary();
        List<LocalServer> replicas = redis.replicas(primary);
        AtomicLong writableAtNanos = new AtomicLong();
        AtomicLong successAtNanos = new AtomicLong();
        AtomicBoolean stopped = new AtomicBoolean();
        CountDownLatch callsDone = new CountDownLatch(CALLERS);
        List<Thread> threads = new ArrayList<>();
        for (LocalServer replica : replicas) {
            threads.add(start(() -> probe(replica, tag + ":probe", writableAtNanos, stopped)));
        }
        primary.kill();
        long killedAtNanos = System.nanoTime();
        for (int caller = 0; caller < CALLERS; caller++) {
            String key = tag + ":caller:" + caller;
            threads.add(start(() -> {
                try {
                    cache.primary().sync().set(key, Integer.toString(number));
                    successAtNanos.compareAndSet(0, System.nanoTime());
                } catch (RuntimeException e) {
                    System.err.println("  " + e.getMessage());
                    failedCalls.incrementAndGet();
                }
                callsDone.countDown();
            }));
        }
        callsDone.await();
        for (long deadlineNanos = System.nanoTime() + TIMEOUT.toNanos(); writableAtNanos.get() == 0; ) {
            if (System.nanoTime() - deadlineNanos > 0) {
                throw new IllegalStateException("No replica became writable");
            }
            LockSupport.parkNanos(1_000_000);
        }
        stopped.set(true);
        for (Thread thread : threads) {
            thread.join();
        }
        if (successAtNanos.get() == 0) {
            throw new IllegalStateException("No call succeeded after the failover");
        }
        delaysMicros.add((successAtNanos.get() - writableAtNanos.get()) / 1000);
        outagesMillis.add((successAtNanos.get() - killedAtNanos) / 1_000_000);
        System.err.printf(
                Locale.ROOT,
                "failover %2d: new primary writable after %5d ms; first waiting call succeeded %6.1f ms later%n",
                number,
                (writableAtNanos.get() - killedAtNanos) / 1_000_000,
                (successAtNanos.get() - writableAtNanos.get()) / 1e6);
        primary.restart();
    }

    private static Thread start(Runnable task) {
        return Thread.ofPlatform().daemon().name("failover-delay").start(task);
    }

    /** Writes directly to the replica until it accepts a write, which proves that it was promoted. */
    private static void probe(LocalServer replica, String key, AtomicLong writableAtNanos, AtomicBoolean stopped) {
        while (!stopped.get() && writableAtNanos.get() == 0) {
            try {
                if ("OK".equals(String.valueOf(replica.command("SET", key, "1")))) {
                    writableAtNanos.compareAndSet(0, System.nanoTime());
                }
            } catch (RuntimeException readOnly) {
                // it is not promoted yet
            }
            LockSupport.parkNanos(1_000_000);
        }
    }

    private void awaitReplicas() {
        long deadlineNanos = System.nanoTime() + Duration.ofSeconds(30).toNanos();
        while (!replicasAreInSync()) {
            if (System.nanoTime() - deadlineNanos > 0) {
                throw new IllegalStateException(
                        "Timed out after 30 s waiting for the replicas to be in sync. Topology: " + cache.topology());
            }
            LockSupport.parkNanos(20_000_000);
        }
    }

    private boolean replicasAreInSync() {
        return cache.topology().shards().stream().allMatch(FailoverDelay::isInSync);
    }

    private static boolean isInSync(Shard shard) {
        return shard.primary() != null
                && shard.primary().reachable()
                && !shard.replicas().isEmpty()
                && shard.replicas().stream().allMatch(replica -> isInSync(replica, shard.primary()));
    }

    private static boolean isInSync(Node replica, Node primary) {
        Position atReplica = replica.position();
        Position atPrimary = primary.position();
        return replica.reachable()
                && replica.info() != null
                && replica.info().role() == Role.REPLICA
                && replica.info().linkUp()
                && atReplica != null
                && atPrimary != null
                && atReplica.replicationId().equals(atPrimary.replicationId());
    }

    private void printSummary() {
        System.out.printf(
                Locale.ROOT,
                """
                | Server | Failovers | Outage (median) | Lockstep's delay (median) | Longest delay | Calls that waited | Failed calls |
                |---|---|---|---|---|---|---|
                | %s | %d | %,d ms | **%.1f ms** | %.1f ms | %d | %d |
                """,
                redis.serverVersion(),
                delaysMicros.size(),
                Ratios.median(outagesMillis.stream()),
                Ratios.median(delaysMicros.stream()) / 1e3,
                Collections.max(delaysMicros) / 1e3,
                cache.stats().callsHeld(),
                failedCalls.get());
    }
}
