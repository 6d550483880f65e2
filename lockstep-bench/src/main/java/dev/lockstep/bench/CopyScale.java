package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import dev.lockstep.bench.ResultTable.Column;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.InfoText;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import redis.clients.jedis.Jedis;

/**
 * Benchmarks the cost per write of {@code lockstep sync}, which continuously copies one Redis deployment to another, and how it scales with
 * shards and keys. Prints a Markdown table for each of five measurements, which {@code --part} selects.
 */
public final class CopyScale {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec(
                    "--part",
                    "benchmark to run: 1 = cost per write, 2 = shards, 3 = threads, 4 = keys, 5 = stalled target,"
                            + " 0 = all",
                    0,
                    0),
            new Options.Spec("--rounds", "measured rounds", 3, 1),
            new Options.Spec("--warmups", "warm-up rounds, not measured", 0, 0),
            new Options.Spec("--percent", "percentage of the default shard, write and key counts to use", 100, 1),
            new Options.Spec("--heap", "heap size of the sync process, in MB", 256, 32));

    private static final int KEYS = 100_000;
    private static final int VALUE_BYTES = 100;
    private static final int RATE = 75_000;
    private static final int PIPELINE = 16;

    private final Options options;
    private final Results results;
    private final String heapOption;

    /** A running {@code lockstep sync} process (the copier), with its source, its target and a load generator. */
    private final class Copy implements AutoCloseable {
        final LocalDeployment source;
        final LocalDeployment target;
        final SyncProcess sync;
        final SetLoad load;
        private final List<AutoCloseable> opened = new ArrayList<>();

        /** Starts the servers and the copier. A shard count of 1 means a standalone server. */
        Copy(int sourceShards, int targetShards, int pipeline, String jvmOptions)
                throws IOException, InterruptedException {
            try {
                source = register(startServers(sourceShards));
                target = register(startServers(targetShards));
                sync = register(SyncProcess.startAndAwaitLive(source, target, heapOption + jvmOptions));
                load = register(new SetLoad(source, target, scaled(KEYS), VALUE_BYTES, pipeline));
            } catch (IOException | InterruptedException | RuntimeException e) {
                close();
                throw e;
            }
        }

        private <T extends AutoCloseable> T register(T resource) {
            opened.add(0, resource);
            return resource;
        }

        /**
         * Writes to the source, and waits until the target has caught up.
         *
         * @param perSecond the write rate; 0 for unlimited
         * @return the CPU microseconds per write of the copier (index 0) and of the target (index 1)
         */
        double[] write(int writes, int perSecond) throws IOException, InterruptedException {
            double copierCpuSeconds = sync.cpuSeconds();
            double targetCpuSeconds = totalTargetCpuSeconds();
            load.write(writes, perSecond);
            load.awaitCopied(sync);
            return new double[] {
                (sync.cpuSeconds() - copierCpuSeconds) * 1e6 / writes,
                (totalTargetCpuSeconds() - targetCpuSeconds) * 1e6 / writes
            };
        }

        private double totalTargetCpuSeconds() {
            return target.dataNodes().stream()
                    .mapToDouble(node -> Servers.cpuSeconds(node.pid()))
                    .sum();
        }

        @Override
        public void close() {
            for (AutoCloseable resource : opened) {
                try {
                    resource.close();
                } catch (Exception e) {
                    System.err.println("Cannot clean up " + resource + ": " + e);
                }
            }
        }

        @Override
        public String toString() {
            return source.dataNodes().size() + " shards to "
                    + target.dataNodes().size();
        }
    }

    private CopyScale(Options options, PrintStream out) {
        this.options = options;
        this.heapOption = "-Xmx" + options.number("--heap") + "m";
        try (LocalDeployment any = startServers(1)) {
            this.results = new Results(
                    "sync-scale",
                    "The sync process has a heap of " + options.number("--heap") + " MB; " + any.serverVersion(),
                    options,
                    out);
        }
    }

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(CopyScale.class, OPTIONS, arguments);
        SyncProcess.prepare();
        CopyScale scale = new CopyScale(options, out);
        int only = options.number("--part");
        for (int part = 1; part <= 5; part++) {
            if (only == 0 || only == part) {
                switch (part) {
                    case 1 -> scale.measureCostPerWrite();
                    case 2 -> scale.measureShardScaling();
                    case 3 -> scale.measureThreadShares();
                    case 4 -> scale.measureKeyScaling();
                    default -> scale.measureStalledTarget();
                }
            }
        }
        scale.results.write();
        return scale.results;
    }

    /** Starts servers with unlimited replica output buffers, since a round may write faster than the copier reads. */
    private static LocalDeployment startServers(int shards) {
        // A short node timeout forms the cluster sooner. Afterwards it would only add gossip, and cause failures under
        // load.
        LocalRedis plan = shards == 1
                ? LocalRedis.standalone()
                : LocalRedis.cluster().shards(shards).replicas(0).nodeTimeout(Duration.ofMillis(1_000 + 100L * shards));
        LocalDeployment servers = plan.config("appendonly", "no")
                .config("client-output-buffer-limit", "replica 0 0 0")
                .startWithin(Duration.ofMinutes(3))
                .start();
        servers.dataNodes().forEach(node -> node.command("CONFIG", "SET", "cluster-node-timeout", "60000"));
        return servers;
    }

    /** Scales a size by {@code --percent}, to at least 2. */
    private int scaled(int defaultValue) {
        return (int) Math.max(2, (long) defaultValue * options.number("--percent") / 100);
    }

    /** Compares the CPU time per write of the copier and of the target server, for the same writes. */
    private void measureCostPerWrite() throws IOException, InterruptedException {
        int writes = scaled(2_000_000);
        List<double[]> copier = new ArrayList<>();
        List<double[]> target = new ArrayList<>();
        try (Copy copy = new Copy(1, 1, 64, "")) {
            copy.write(writes, 0);
            for (int round = 0; round < options.number("--rounds"); round++) {
                double[] micros = copy.write(writes, 0);
                copier.add(new double[] {micros[0]});
                target.add(new double[] {micros[1]});
            }
        }
        Map<String, List<double[]>> rounds = new LinkedHashMap<>();
        rounds.put("Lockstep", copier);
        rounds.put("The target", target);
        results.add(new ResultTable(
                format("%,d SETs of %d bytes", writes, VALUE_BYTES),
                List.of(new Column("CPU time per write (µs)", 2, true)),
                rounds));
    }

    private void measureShardScaling() throws IOException, InterruptedException {
        try (Copy many = new Copy(scaled(24), scaled(6), PIPELINE, "");
                Copy few = new Copy(scaled(3), scaled(3), PIPELINE, "")) {
            warmUp(many);
            warmUp(few);
            results.compare(
                    format("%,d SETs/s in pipelines of %d", RATE, PIPELINE),
                    List.of(
                            new Column("Sync CPU time per write (µs)", 2, true),
                            new Column("Target CPU time per write (µs)", 2, false)),
                    List.of(many, few),
                    Copy::toString,
                    copy -> copy.write(scaled(4 * RATE), RATE));
        }
    }

    /** Writes long enough for the JIT compiler to compile the copier's hot paths. */
    private void warmUp(Copy copy) throws IOException, InterruptedException {
        copy.write(scaled(20 * RATE), RATE);
    }

    /** Measures the busiest threads' shares of the copier's CPU time, which show whether one thread is a bottleneck. */
    private void measureThreadShares() throws IOException, InterruptedException {
        List<double[]> rounds = new ArrayList<>();
        try (Copy copy = new Copy(scaled(12), scaled(3), PIPELINE, " -XX:ActiveProcessorCount=8")) {
            warmUp(copy);
            for (int round = 0; round < options.number("--rounds"); round++) {
                Map<String, Double> before = copy.sync.threadSeconds();
                copy.write(scaled(4 * RATE), RATE);
                Map<String, Double> spent = new HashMap<>(copy.sync.threadSeconds());
                spent.replaceAll((thread, seconds) -> seconds - before.getOrDefault(thread, 0.0));
                rounds.add(new double[] {
                    largestShare(spent, ""),
                    largestShare(spent, "lockstep-copy"),
                    largestShare(spent, "lockstep-source"),
                    largestShare(spent, "lockstep-target")
                });
            }
            results.add(new ResultTable(
                    format("%,d SETs/s; JVM processor count set to 8", RATE),
                    List.of(
                            new Column("Busiest thread (% of sync CPU)", 0, false),
                            new Column("Busiest shard thread (%)", 0, false),
                            new Column("Busiest source reader (%)", 0, false),
                            new Column("Busiest target I/O thread (%)", 0, false)),
                    Map.of(copy.toString(), rounds)));
        }
    }

    /** The percentage of all CPU time used by the busiest thread whose name contains {@code name}. */
    private static double largestShare(Map<String, Double> threads, String name) {
        double all = threads.values().stream().mapToDouble(Double::doubleValue).sum();
        return 100
                * threads.entrySet().stream()
                        .filter(thread -> thread.getKey().contains(name))
                        .mapToDouble(Map.Entry::getValue)
                        .max()
                        .orElse(0)
                / all;
    }

    private void measureKeyScaling() throws IOException, InterruptedException {
        record Scenario(CopyMethod method, LocalServer source, int keys) {}
        int keys = scaled(500_000);
        CopyMethod lockstep = LockstepCopy.fullCopy(options.number("--heap"));
        try (LocalDeployment large = startServers(1);
                LocalDeployment small = startServers(1);
                LocalDeployment target = startServers(1)) {
            try (Jedis many = Servers.jedis(large.primary());
                    Jedis few = Servers.jedis(small.primary())) {
                CopyData.INCOMPRESSIBLE.fill(many, 10 * keys);
                CopyData.INCOMPRESSIBLE.fill(few, keys);
            }
            results.compare(
                    "Full copy of strings",
                    List.of(
                            new Column("Duration (s)", 2, true),
                            new Column("Copying process CPU time (s)", 2, false),
                            new Column("Copying process peak memory (MB)", 0, false)),
                    List.of(
                            new Scenario(lockstep, large.primary(), 10 * keys),
                            new Scenario(lockstep, small.primary(), keys),
                            new Scenario(new NativeCopy("REPLICAOF", "disabled"), large.primary(), 10 * keys)),
                    scenario -> format("%s, %,d keys", scenario.method().name(), scenario.keys()),
                    scenario -> {
                        CopyMethod.Cost cost =
                                FullCopy.copy(scenario.method(), scenario.keys(), scenario.source(), target.primary());
                        return new double[] {cost.seconds(), cost.cpuSeconds(), cost.peakMegabytes()};
                    });
        }
    }

    /** Pauses the target's writes while the source is written, then measures the copier's memory and its time to catch up. */
    private void measureStalledTarget() throws IOException, InterruptedException {
        Map<String, List<double[]>> rounds = new LinkedHashMap<>();
        for (int shards : List.of(scaled(100), scaled(20))) {
            try (Copy copy = new Copy(shards, scaled(3), PIPELINE, "");
                    SetLoad large = new SetLoad(copy.source, copy.target, 20 * shards, 10_000, 10)) {
                List<LocalServer> targets = copy.target.primaries();
                targets.forEach(node -> node.command("CLIENT", "PAUSE", "600000", "WRITE"));
                copy.load.write((long) shards * scaled(5_000), 0);
                large.write((long) shards * scaled(2_000), 0);
                Thread.sleep(scaled(5_000));
                targets.forEach(node -> node.command("CLIENT", "UNPAUSE"));
                long startNanos = System.nanoTime();
                large.awaitCopied(copy.sync);
                copy.load.awaitCopied(copy.sync);
                double seconds = (System.nanoTime() - startNanos) / 1e9;
                copy.sync.awaitLive(shards);
                double extraFullCopies = copy.source.primaries().stream()
                                .mapToLong(CopyScale::fullCopies)
                                .sum()
                        - shards;
                rounds.put(
                        copy.toString(), List.of(new double[] {copy.sync.peakMegabytes(), seconds, extraFullCopies}));
            }
        }
        results.add(new ResultTable(
                format(
                        "%,d SETs of %d bytes and %,d of 10 KB for each shard",
                        scaled(5_000), VALUE_BYTES, scaled(2_000)),
                List.of(
                        new Column("Copying process peak memory (MB)", 0, true),
                        new Column("Catch-up time (s)", 1, false),
                        new Column("New full copies", 0, false)),
                rounds));
    }

    private static long fullCopies(LocalServer primary) {
        return new InfoText(String.valueOf(primary.command("INFO", "stats"))).number("sync_full", -1);
    }
}
