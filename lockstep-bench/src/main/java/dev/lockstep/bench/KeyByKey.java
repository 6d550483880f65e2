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

/** Measures a copy key by key beside one by PSYNC: its speed, and its load on the source. Prints a Markdown table. */
public final class KeyByKey {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "counted copies for each way", 5, 1),
            new Options.Spec("--warmups", "rounds before, not counted", 1, 0),
            new Options.Spec("--millis", "how long the writes after each full copy take, in milliseconds", 3_000, 1),
            new Options.Spec("--keys", "hashes, lists, sets and sorted sets together", 100_000, 1),
            new Options.Spec("--rate", "writes per second", 2_000, 1));

    private static final List<ResultTable.Column> FIGURES = List.of(
            new ResultTable.Column("keys/s", 0, true),
            new ResultTable.Column("source's CPU for the full copy, s", 2, true),
            new ResultTable.Column("source's CPU under writes, %", 1, true));

    private static final Duration BOUND = Duration.ofMinutes(10);

    /** @param aclRule grants or denies PSYNC to the source's user */
    private record Way(String name, String aclRule) {}

    private KeyByKey() {}

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(KeyByKey.class, OPTIONS, arguments);
        Servers servers = new Servers(0, 0);
        try (LocalDeployment source = servers.start();
                LocalDeployment target = servers.start();
                Jedis jedis = Servers.jedis(source.primary())) {
            source.primary().command("CONFIG", "SET", "repl-diskless-sync-delay", "0");
            CopyData.MIXED.fill(jedis, options.number("--keys"));
            Results evidence = new Results("key-by-key", source.serverVersion(), options, out);
            evidence.compare(
                    CopyData.MIXED.name(options.number("--keys")),
                    FIGURES,
                    List.of(new Way("Key by key, told by tracking", "-psync"), new Way("By PSYNC", "+psync")),
                    Way::name,
                    way -> {
                        source.primary().command("ACL", "SETUSER", "default", way.aclRule());
                        return round(source, target, options);
                    });
            return evidence;
        }
    }

    private static double[] round(LocalDeployment source, LocalDeployment target, Options options)
            throws IOException, InterruptedException {
        target.primary().command("FLUSHALL");
        long keys = (Long) Objects.requireNonNull(source.primary().command("DBSIZE"));
        Path spool = Files.createTempDirectory("lockstep-bench");
        double idle = cpuSeconds(source);
        long begun = System.nanoTime();
        try (MixedWrites writes = new MixedWrites(source.primary().port(), 500);
                Sync sync = Sync.from(Servers.deployment(source).build())
                        .to(Servers.deployment(target).build())
                        .spool(spool)
                        .start()) {
            awaitInStep(sync);
            long copied = System.nanoTime();
            double afterCopy = cpuSeconds(source);
            writes.run(options.number("--rate"), options.number("--millis") * 1_000_000L, () -> {});
            awaitInStep(sync);
            return new double[] {
                keys / ((copied - begun) / 1e9),
                afterCopy - idle,
                100 * (cpuSeconds(source) - afterCopy) / ((System.nanoTime() - copied) / 1e9)
            };
        } finally {
            Servers.remove(spool);
        }
    }

    private static void awaitInStep(Sync sync) throws InterruptedException {
        if (!sync.awaitInStep(BOUND)) {
            throw new IllegalStateException("Not in step: " + sync.progress());
        }
    }

    private static double cpuSeconds(LocalDeployment server) {
        return ServerCounters.of(server.primary()).allCpuSeconds();
    }
}
