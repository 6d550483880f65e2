package dev.lockstep.bench;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.sync.Sync;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import redis.clients.jedis.Jedis;

/**
 * Benchmarks the two modes of {@code lockstep sync}, reading key by key and replicating by PSYNC: their speed, and their load on the
 * source. Prints a Markdown table.
 */
public final class KeyByKey {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "measured copies per method", 5, 1),
            new Options.Spec("--warmups", "warm-up rounds, not measured", 1, 0),
            new Options.Spec("--millis", "duration of the writes after each full copy, in milliseconds", 3_000, 1),
            new Options.Spec("--keys", "total number of hashes, lists, sets and sorted sets", 100_000, 1),
            new Options.Spec("--rate", "writes per second", 2_000, 1));

    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("keys/s", 0, true),
            new ResultTable.Column("Source CPU time for the full copy (s)", 2, true),
            new ResultTable.Column("Source CPU under writes (%)", 1, true));

    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    /** @param aclRule grants or denies PSYNC to the source's user */
    private record CopyMode(String name, String aclRule) {}

    private KeyByKey() {}

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(KeyByKey.class, OPTIONS, arguments);
        try (LocalDeployment source = Servers.STANDALONE.start();
                LocalDeployment target = Servers.STANDALONE.start();
                Jedis jedis = Servers.jedis(source.primary())) {
            source.primary().command("CONFIG", "SET", "repl-diskless-sync-delay", "0");
            CopyData.MIXED.fill(jedis, options.number("--keys"));
            Results results = new Results("key-by-key", source.serverVersion(), options, out);
            results.compare(
                    CopyData.MIXED.name(options.number("--keys")),
                    COLUMNS,
                    List.of(
                            new CopyMode("Key by key, with CLIENT TRACKING", "-psync"),
                            new CopyMode("By PSYNC", "+psync")),
                    CopyMode::name,
                    mode -> {
                        source.primary().command("ACL", "SETUSER", "default", mode.aclRule());
                        return round(source, target, options);
                    });
            results.write();
            return results;
        }
    }

    private static double[] round(LocalDeployment source, LocalDeployment target, Options options)
            throws IOException, InterruptedException {
        target.primary().command("FLUSHALL");
        long keys = (Long) Objects.requireNonNull(source.primary().command("DBSIZE"));
        Path spool = Files.createTempDirectory("lockstep-bench");
        double initialCpuSeconds = cpuSeconds(source);
        long startNanos = System.nanoTime();
        try (MixedWrites writes = new MixedWrites(source.primary().port(), 500);
                Sync sync = Servers.sync(source, target).spool(spool).start()) {
            Servers.awaitCaughtUp(sync, TIMEOUT);
            long copiedAtNanos = System.nanoTime();
            double cpuAfterCopySeconds = cpuSeconds(source);
            writes.run(options.number("--rate"), options.number("--millis") * 1_000_000L, () -> {});
            Servers.awaitCaughtUp(sync, TIMEOUT);
            return new double[] {
                keys / ((copiedAtNanos - startNanos) / 1e9),
                cpuAfterCopySeconds - initialCpuSeconds,
                100 * (cpuSeconds(source) - cpuAfterCopySeconds) / ((System.nanoTime() - copiedAtNanos) / 1e9)
            };
        } finally {
            Servers.deleteRecursively(spool);
        }
    }

    private static double cpuSeconds(LocalDeployment server) {
        return ServerCounters.of(server.primary()).allCpuSeconds();
    }
}
