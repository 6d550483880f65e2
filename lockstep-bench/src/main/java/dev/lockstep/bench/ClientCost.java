package dev.lockstep.bench;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.RedisClient;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Benchmarks Lockstep's client against plain Lettuce: the server time that a read from the primary costs, and the CPU time of an idle
 * client process.
 */
public final class ClientCost {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--reads", "reads per round, at 100 per second", 1_000, 1),
            new Options.Spec("--rounds", "rounds per client, interleaved", 5, 1),
            new Options.Spec("--idle", "seconds to wait before measuring idle CPU time", 240, 0),
            new Options.Spec("--count", "seconds over which CPU time is measured", 60, 1));

    private static final long READ_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private ClientCost() {}

    public static void main(String... arguments) throws IOException, InterruptedException {
        run(System.out, arguments);
    }

    static void run(PrintStream out, String... arguments) throws IOException, InterruptedException {
        Options options = Options.parse(ClientCost.class, OPTIONS, arguments);
        // A Sentinel group with 2 replicas, and a cluster of 3 shards with 1 replica each.
        try (LocalDeployment sentinel = new Servers(0, 2).start();
                LocalDeployment cluster = new Servers(3, 1).start()) {
            out.println(sentinel.serverVersion() + ".\n\n| | Lockstep | Lettuce | Ratio |\n|---|---|---|---|");
            measureReads(sentinel, options.number("--reads"), options.number("--rounds"), out);
            measureIdleCpu(List.of(sentinel, cluster), options.number("--idle"), options.number("--count"), out);
        }
    }

    /** The server's average cost per read: INFO calls, and microseconds spent in GET and INFO. */
    private record Cost(double infos, double micros) {}

    private static void measureReads(LocalDeployment redis, int reads, int rounds, PrintStream out) {
        LocalServer primary = redis.primary();
        primary.command("SET", "key", "x".repeat(100));
        Cost[] lockstepCosts = new Cost[rounds];
        Cost[] lettuceCosts = new Cost[rounds];
        try (RedisClient client = RedisClient.create(redis.uri());
                var lettuce = client.connect()) {
            for (int round = 0; round < rounds; round++) {
                lettuceCosts[round] =
                        measure(primary, reads, () -> lettuce.sync().get("key"));
                // Lockstep is connected only during its own measurement, or its background INFO polls would count for
                // Lettuce too.
                try (Lockstep lockstep = Servers.connect(redis)) {
                    lockstep.primary().sync().get("key");
                    lockstepCosts[round] = measure(
                            primary, reads, () -> lockstep.primary().sync().get("key"));
                }
            }
        }
        double infos = Ratios.median(Arrays.stream(lockstepCosts).map(Cost::infos));
        double baselineInfos = Ratios.median(Arrays.stream(lettuceCosts).map(Cost::infos));
        out.printf(Locale.ROOT, "| `INFO` calls per read | %.3f | %.3f | |%n", infos, baselineInfos);
        row(
                out,
                "Server command time per read (µs)",
                Ratios.median(Arrays.stream(lockstepCosts).map(Cost::micros)),
                Ratios.median(Arrays.stream(lettuceCosts).map(Cost::micros)));
    }

    private static Cost measure(LocalServer primary, int reads, Runnable read) {
        primary.command("CONFIG", "RESETSTAT");
        long nextReadNanos = System.nanoTime();
        for (int i = 0; i < reads; i++) {
            read.run();
            nextReadNanos += READ_INTERVAL_NANOS;
            LockSupport.parkNanos(nextReadNanos - System.nanoTime());
        }
        InfoText stats = new InfoText(String.valueOf(primary.command("INFO", "commandstats")));
        return new Cost(stat(stats, "info", 1) / reads, (stat(stats, "get", 3) + stat(stats, "info", 3)) / reads);
    }

    /** Parses a line such as {@code cmdstat_get:calls=12,usec=345}: part 1 is the calls, and part 3 the microseconds. */
    private static double stat(InfoText stats, String command, int part) {
        String line = stats.field("cmdstat_" + command);
        return line == null ? 0 : Double.parseDouble(line.split("[=,]", -1)[part]);
    }

    /** All processes idle at the same time, each in a JVM with its default settings. */
    private static void measureIdleCpu(
            List<LocalDeployment> deployments, int idleSeconds, int measureSeconds, PrintStream out)
            throws IOException, InterruptedException {
        List<Process> processes = new ArrayList<>();
        try {
            for (LocalDeployment redis : deployments) {
                processes.add(start(IdleClient.LOCKSTEP, redis));
                processes.add(start(IdleClient.LETTUCE, redis));
            }
            for (Process process : processes) {
                if (process.getInputStream().read() < 0) {
                    throw new IllegalStateException("An idle client process exited before it connected to Redis");
                }
            }
            TimeUnit.SECONDS.sleep(idleSeconds);
            double[] before = cpuSeconds(processes);
            TimeUnit.SECONDS.sleep(measureSeconds);
            double[] after = cpuSeconds(processes);
            for (int i = 0; i < processes.size(); i += 2) {
                String kind = deployments.get(i / 2).sentinels().isEmpty() ? "cluster of 6 nodes" : "Sentinel";
                row(
                        out,
                        "Idle CPU time, " + kind + " (ms/s)",
                        1e3 * (after[i] - before[i]) / measureSeconds,
                        1e3 * (after[i + 1] - before[i + 1]) / measureSeconds);
            }
        } finally {
            processes.forEach(Process::destroyForcibly);
        }
    }

    private static Process start(String client, LocalDeployment redis) throws IOException {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        String classes = System.getProperty("java.class.path");
        return new ProcessBuilder(java, "-cp", classes, IdleClient.class.getName(), client, redis.uri())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
    }

    private static double[] cpuSeconds(List<Process> processes) {
        return processes.stream()
                .mapToDouble(process -> Servers.cpuSeconds(process.pid()))
                .toArray();
    }

    private static void row(PrintStream out, String label, double lockstep, double lettuce) {
        out.printf(Locale.ROOT, "| %s | %.1f | %.1f | %.2f |%n", label, lockstep, lettuce, lockstep / lettuce);
    }
}
