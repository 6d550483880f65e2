package dev.lockstep.bench;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.FlushMode;

/**
 * Benchmarks full copies of the same data from one server to another: by {@code lockstep sync}, by {@code REPLICAOF}, and by a copier built
 * on redis-replicator. Prints a Markdown table for each data set.
 */
public final class FullCopy {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "measured copies per data set and method", 5, 1),
            new Options.Spec("--warmups", "warm-up rounds, not measured", 0, 0),
            new Options.Spec("--strings", "number of strings", 1_500_000, 1),
            new Options.Spec("--others", "total number of hashes, lists, sets and sorted sets", 500_000, 1),
            new Options.Spec("--data", "run only the Nth data set; 0 runs all", 0, 0),
            new Options.Spec("--ways", "run only the first N copy methods", 4, 1),
            new Options.Spec("--heap", "heap size of each copy process, in MB", 256, 32));

    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("keys/s", 0, false),
            new ResultTable.Column("Duration (s)", 2, true),
            new ResultTable.Column("Copying process CPU time (s)", 2, false),
            new ResultTable.Column("Copying process peak memory (MB)", 0, false),
            new ResultTable.Column("Target CPU time (s)", 2, false));

    /** The most bookkeeping keys that a copy stores in a target that is not a cluster. */
    private static final int MAX_BOOKKEEPING_KEYS = 8;

    private FullCopy() {}

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(FullCopy.class, OPTIONS, arguments);
        SyncProcess.prepare();
        int heapMegabytes = options.number("--heap");
        List<CopyMethod> methods = List.<CopyMethod>of(
                        LockstepCopy.fullCopy(heapMegabytes),
                        new NativeCopy("REPLICAOF, default settings", "disabled"),
                        new NativeCopy("REPLICAOF, repl-diskless-load swapdb", "swapdb"),
                        new ProcessCopy("redis-replicator", ReplicatorCopier.class, heapMegabytes))
                .subList(0, Math.min(4, options.number("--ways")));
        try (LocalDeployment source = Servers.STANDALONE.start();
                LocalDeployment target = Servers.STANDALONE.start()) {
            Results results = new Results(
                    "full-copy",
                    "Each copy process has a heap of " + heapMegabytes + " MB; " + source.serverVersion(),
                    options,
                    out);
            int only = options.number("--data");
            for (CopyData data : CopyData.values()) {
                int keys = switch (data) {
                    case INCOMPRESSIBLE, COMPRESSIBLE -> options.number("--strings");
                    case MIXED -> options.number("--others");
                    case TOGETHER -> 4 * options.number("--others");
                };
                if (only == 0 || only == data.number()) {
                    flush(source.primary());
                    try (Jedis jedis = Servers.jedis(source.primary())) {
                        data.fill(jedis, keys);
                    }
                    results.compare(
                            data.name(keys),
                            COLUMNS,
                            methods,
                            CopyMethod::name,
                            method -> measureCopy(method, keys, source.primary(), target.primary()));
                }
            }
            results.write();
            return results;
        }
    }

    private static double[] measureCopy(CopyMethod method, int keys, LocalServer source, LocalServer target)
            throws InterruptedException, IOException {
        flush(target); // before the measurement, so that it is not counted
        double cpuBeforeSeconds = Servers.cpuSeconds(target.pid());
        CopyMethod.Cost cost = copy(method, keys, source, target);
        double cpuSeconds = Servers.cpuSeconds(target.pid()) - cpuBeforeSeconds;
        return new double[] {keys / cost.seconds(), cost.seconds(), cost.cpuSeconds(), cost.peakMegabytes(), cpuSeconds
        };
    }

    /** Empties the target, copies, and fails unless the target then has the expected number of keys. */
    static CopyMethod.Cost copy(CopyMethod method, int keys, LocalServer source, LocalServer target)
            throws InterruptedException, IOException {
        flush(target);
        CopyMethod.Cost cost = method.copy(source, target);
        long targetKeys = target.command("DBSIZE") instanceof Long number ? number : 0;
        if (targetKeys < keys || targetKeys > keys + MAX_BOOKKEEPING_KEYS) {
            throw new IllegalStateException(method.name() + " copied " + targetKeys + " of " + keys + " keys");
        }
        return cost;
    }

    private static void flush(LocalServer server) {
        try (Jedis jedis = Servers.jedis(server)) {
            jedis.flushAll(FlushMode.SYNC);
        }
    }
}
