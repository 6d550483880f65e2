package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import redis.clients.jedis.Jedis;

/**
 * Benchmarks the CPU time and forks that a continuous Lockstep backup costs a primary and its replica, compared with {@code BGSAVE} and
 * with no backup.
 */
public final class BackupCost {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "measured rounds per method", 5, 1),
            new Options.Spec("--warmups", "warm-up rounds, not measured", 1, 0),
            new Options.Spec("--millis", "duration of the writes in each round, in milliseconds", 20_000, 1),
            new Options.Spec("--keys", "initial number of keys", 500_000, 4),
            new Options.Spec("--rate", "writes per second", 25_000, 1),
            new Options.Spec("--heap", "heap size of the backup process, in MB", 256, 32));

    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("Primary CPU time (s)", 2, true),
            new ResultTable.Column("Primary forks", 0, false),
            new ResultTable.Column("Replica CPU time (s)", 2, false),
            new ResultTable.Column("Replica forks", 0, false),
            new ResultTable.Column("writes/s", 0, false),
            new ResultTable.Column("Lockstep CPU time (s)", 2, false),
            new ResultTable.Column("Lockstep peak memory (MB)", 0, false));

    /** The kind of backup that runs during a round's writes. */
    private enum BackupMethod {
        LOCKSTEP("Lockstep"),
        BGSAVE("BGSAVE on the primary"),
        NO_BACKUP("No backup");

        private final String title;

        BackupMethod(String title) {
            this.title = title;
        }
    }

    private final LocalServer primary;
    private final LocalServer replica;
    private final MixedWrites writes;
    private final Options options;

    private BackupCost(LocalDeployment source, MixedWrites writes, Options options) {
        this.primary = source.primary();
        this.replica = source.replicas().getFirst();
        this.writes = writes;
        this.options = options;
    }

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(BackupCost.class, OPTIONS, arguments);
        try (LocalDeployment source = LocalRedis.standalone()
                        .replicas(1)
                        .config("appendonly", "no")
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                Jedis jedis = Servers.jedis(source.primary());
                MixedWrites writes = new MixedWrites(source.primary().port(), 20_000)) {
            CopyData.TOGETHER.fill(jedis, options.number("--keys"));
            jedis.waitReplicas(1, 0);
            Results results = new Results(
                    "backup-cost",
                    "Lockstep has a heap of " + options.number("--heap") + " MB; " + source.serverVersion(),
                    options,
                    out);
            results.compare(
                    format(
                            "%,d keys, %,d writes/s for %,d s",
                            options.number("--keys"), options.number("--rate"), options.number("--millis") / 1000),
                    COLUMNS,
                    List.of(BackupMethod.values()),
                    method -> method.title,
                    new BackupCost(source, writes, options)::round);
            results.write();
            return results;
        }
    }

    /** Runs one round, and returns one value for each of the {@link #COLUMNS}. */
    private double[] round(BackupMethod method) throws InterruptedException, IOException {
        Path folder = primary.directory().resolve("backup");
        ServerCounters primaryBefore = ServerCounters.of(primary);
        ServerCounters replicaBefore = ServerCounters.of(replica);
        CopyMethod.Cost backupCost = new CopyMethod.Cost(0, 0, 0);
        double rate;
        if (method == BackupMethod.LOCKSTEP) {
            try (BackupProcess backup = BackupProcess.backUp(primary.port(), folder, options.number("--heap"))) {
                rate = write();
                backup.awaitRestorePoint();
                backupCost = backup.finish().cost();
            }
            Servers.deleteRecursively(folder);
        } else {
            if (method == BackupMethod.BGSAVE) {
                primary.command("BGSAVE");
            }
            rate = write();
        }

        while (String.valueOf(primary.command("INFO", "persistence")).contains("rdb_bgsave_in_progress:1")) {
            Thread.sleep(50);
        }
        ServerCounters primaryAfter = ServerCounters.of(primary);
        ServerCounters replicaAfter = ServerCounters.of(replica);
        return new double[] {
            primaryAfter.allCpuSeconds() - primaryBefore.allCpuSeconds(),
            (double) (primaryAfter.forks() - primaryBefore.forks()),
            replicaAfter.allCpuSeconds() - replicaBefore.allCpuSeconds(),
            (double) (replicaAfter.forks() - replicaBefore.forks()),
            rate,
            backupCost.cpuSeconds(),
            backupCost.peakMegabytes()
        };
    }

    /** Returns the writes per second. */
    private double write() throws IOException {
        int millis = options.number("--millis");
        return writes.run(options.number("--rate"), TimeUnit.MILLISECONDS.toNanos(millis), () -> {}) * 1e3 / millis;
    }
}
