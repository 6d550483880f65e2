package dev.lockstep.bench;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Switchover;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Measures planned switchovers under load: how long an application's writes get no reply, and whether any acknowledged write is lost.
 *
 * <p>Arguments: the number of switchovers (default 20), and "cluster" for a Redis Cluster instead of a Sentinel group.
 */
public final class SwitchoverGap {

    private static final int CALLERS = 4;
    private static final String KEY = "{gap}:written"; // one slot, whose shard is switched over
    private static final Duration TIMEOUT = Duration.ofSeconds(40);

    /** Primaries vote for a replica of the same primary only once in twice the node timeout, which is 1 s here. */
    private static final Duration ELECTION_COOLDOWN = Duration.ofMillis(2_500);

    private final LocalDeployment redis;
    private final Lockstep cache;
    private final boolean cluster;
    private final Set<String> acknowledged = ConcurrentHashMap.newKeySet();
    private final AtomicInteger failed = new AtomicInteger();
    private final AtomicLong lastAckNanos = new AtomicLong();
    private final AtomicLong maxGapNanos = new AtomicLong();
    private final List<Long> gapsMillis = new ArrayList<>();
    private volatile boolean stop;

    private SwitchoverGap(LocalDeployment redis, Lockstep cache, boolean cluster) {
        this.redis = redis;
        this.cache = cache;
        this.cluster = cluster;
    }

    /** Runs the measurement and prints a Markdown table. Progress goes to standard error. */
    public static void main(String[] args) throws InterruptedException {
        int switchovers = args.length == 0 ? 20 : Integer.parseInt(args[0]);
        boolean cluster = args.length > 1 && args[1].equals("cluster");
        LocalRedis plan = cluster
                ? LocalRedis.cluster().shards(3).replicas(1)
                : LocalRedis.sentinel().replicas(2).quickDemotion(true);
        try (LocalDeployment redis = plan.password("bench").start();
                Lockstep cache = Lockstep.builder(
                                Servers.deployment(redis).timeout(TIMEOUT).build())
                        .connect()) {
            new SwitchoverGap(redis, cache, cluster).run(switchovers);
        }
    }

    private void run(int switchovers) throws InterruptedException {
        Workers callers = new Workers(CALLERS, caller -> write(caller + ":"));
        try {
            for (int i = 1; i <= switchovers; i++) {
                measureSwitchover(i);
            }
        } finally {
            stop = true;
        }
        callers.join("A caller failed");
        printSummary();
    }

    private void write(String prefix) {
        for (int i = 0; !stop; i++) {
            String value = prefix + i;
            try {
                cache.primary().sync().sadd(KEY, value);
                acknowledged.add(value);
                long nowNanos = System.nanoTime();
                long gapNanos = nowNanos - lastAckNanos.getAndSet(nowNanos);
                maxGapNanos.accumulateAndGet(gapNanos, Math::max);
            } catch (RuntimeException e) {
                System.err.println("  " + e.getMessage());
                failed.incrementAndGet();
            }
        }
    }

    private void measureSwitchover(int number) {
        awaitWrites(1000);
        if (cluster) {
            LockSupport.parkNanos(ELECTION_COOLDOWN.toNanos());
        }
        maxGapNanos.set(0);
        Switchover done;
        if (cluster) {
            LocalServer replica = replica();
            done = cache.switchover(replica.host() + ":" + replica.port());
        } else {
            done = cache.switchover();
        }
        awaitWrites(1000);
        long gapMillis = maxGapNanos.get() / 1_000_000;
        gapsMillis.add(gapMillis);
        System.err.printf(
                Locale.ROOT,
                "switchover %2d: %s -> %s, servers paused writes for %4d ms, clients saw a gap of %4d ms %s%n",
                number,
                done.from(),
                done.to(),
                done.writeGap().toMillis(),
                gapMillis,
                String.join("; ", done.remarks()));
    }

    /** A replica of the key's shard. Waits until the former primary has become one. */
    private LocalServer replica() {
        await("No replica is available", () -> !replicas().isEmpty());
        return replicas().getFirst();
    }

    private List<LocalServer> replicas() {
        return redis.replicas(redis.primary(SlotHash.getSlot(KEY)));
    }

    private void awaitWrites(int more) {
        int enough = acknowledged.size() + more;
        await("Writes did not resume", () -> acknowledged.size() >= enough);
    }

    private void await(String problem, BooleanSupplier done) {
        long deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
        while (!done.getAsBoolean()) {
            if (System.nanoTime() - deadlineNanos > 0) {
                throw new IllegalStateException(problem + ": " + cache.topology());
            }
            LockSupport.parkNanos(5_000_000);
        }
    }

    private void printSummary() {
        Set<String> lost = new HashSet<>(acknowledged);
        lost.removeAll(cache.primary().sync().smembers(KEY));
        System.out.printf(
                Locale.ROOT,
                """
                | Server | Switchovers | Acknowledged writes | Lost | Failed calls | Pause (median) | Longest pause |
                |---|---|---|---|---|---|---|
                | %s | %d | %,d | **%d** | %d | **%,d ms** | %,d ms |
                """,
                redis.serverVersion(),
                gapsMillis.size(),
                acknowledged.size(),
                lost.size(),
                failed.get(),
                Ratios.median(gapsMillis.stream()),
                Collections.max(gapsMillis));
    }
}
