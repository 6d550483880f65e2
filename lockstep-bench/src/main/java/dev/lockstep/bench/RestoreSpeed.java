package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.Restore;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.FlushMode;

/** Benchmarks restoring a backup: by Lockstep into a running server, and by a server that starts from the backup's files. */
public final class RestoreSpeed {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "measured restores per method", 5, 1),
            new Options.Spec("--warmups", "warm-up rounds, not measured", 0, 0),
            new Options.Spec("--keys", "number of keys in the snapshot", 2_000_000, 4),
            new Options.Spec("--writes", "number of writes after the snapshot", 0, 0),
            new Options.Spec("--heap", "heap size of the restore process, in MB", 256, 32));

    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("Duration (s)", 2, true),
            new ResultTable.Column("Lockstep CPU time (s)", 2, false),
            new ResultTable.Column("Lockstep peak memory (MB)", 0, false),
            new ResultTable.Column("Server CPU time (s)", 2, false));

    private static final int RATE = 50_000;

    /** Who reads the backup. */
    private enum RestoreMethod {
        LOCKSTEP("Lockstep, into a running server"),
        SERVER("Server loading the files at startup");

        private final String title;

        RestoreMethod(String title) {
            this.title = title;
        }
    }

    private final Path folder;
    private final int keys;
    private final int heapMegabytes;
    /** The final value of the counter key that the writes increment. A complete restore must have it. */
    private String expectedMarker = "";

    private RestoreSpeed(Path folder, Options options) {
        this.folder = folder;
        this.keys = options.number("--keys");
        this.heapMegabytes = options.number("--heap");
    }

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(RestoreSpeed.class, OPTIONS, arguments);
        try (LocalDeployment target = Servers.STANDALONE.start();
                LocalDeployment starting =
                        LocalRedis.standalone().config("appendonly", "yes").start()) {
            RestoreSpeed speed = new RestoreSpeed(target.primary().directory().resolve("backup"), options);
            int writes = options.number("--writes");
            speed.backUp(writes);
            LocalServer restarted = starting.primary();
            speed.installFiles(restarted);
            Results results = new Results(
                    "restore",
                    "Lockstep has a heap of " + speed.heapMegabytes + " MB; " + target.serverVersion(),
                    options,
                    out);
            results.compare(
                    format("%,d keys, and %,d later writes", speed.keys, writes),
                    COLUMNS,
                    List.of(RestoreMethod.values()),
                    method -> method.title,
                    method -> method == RestoreMethod.LOCKSTEP
                            ? speed.measureRestore(target.primary())
                            : speed.measureServerStart(restarted));
            results.write();
            return results;
        }
    }

    private void backUp(int writes) throws IOException, InterruptedException {
        try (LocalDeployment source = Servers.STANDALONE.start();
                Jedis jedis = Servers.jedis(source.primary());
                MixedWrites mixed = new MixedWrites(source.primary().port(), 20_000)) {
            CopyData.TOGETHER.fill(jedis, keys);
            try (BackupProcess backup = BackupProcess.backUp(source.primary().port(), folder, heapMegabytes)) {
                backup.awaitRestorePoint();
                mixed.run(RATE, TimeUnit.SECONDS.toNanos(writes) / RATE, () -> {});
                backup.awaitRestorePoint();
                expectedMarker = Objects.toString(jedis.get(MixedWrites.MARKER_KEY), "");
                backup.awaitRestorePoint();
                backup.finish();
            }
        }
    }

    /** Stops the server, and replaces its AOF directory with files restored from the backup. */
    private void installFiles(LocalServer server) throws IOException, InterruptedException {
        Path directory = server.directory();
        server.kill();
        Servers.deleteRecursively(directory.resolve("appendonlydir"));
        Path shard = Restore.latest(folder)
                .into(directory.resolve("restored"), LoadListener.NONE)
                .getFirst()
                .path();
        Files.move(shard.resolve("appendonlydir"), directory.resolve("appendonlydir"));
    }

    private double[] measureRestore(LocalServer target) throws IOException {
        double cpuBeforeSeconds = Servers.cpuSeconds(target.pid());
        try (Jedis jedis = Servers.jedis(target);
                BackupProcess restore = BackupProcess.restore(folder, target.port(), heapMegabytes)) {
            CopyMethod.Cost cost = restore.finish().cost();
            double cpuSeconds = Servers.cpuSeconds(target.pid()) - cpuBeforeSeconds;
            verifyComplete(jedis);
            jedis.flushAll(FlushMode.SYNC);
            return new double[] {cost.seconds(), cost.cpuSeconds(), cost.peakMegabytes(), cpuSeconds};
        }
    }

    private double[] measureServerStart(LocalServer server) throws InterruptedException {
        long startNanos = System.nanoTime();
        server.restart();
        try (Jedis jedis = Servers.jedis(server)) {
            while (jedis.info("persistence").contains("\nloading:1")) {
                Thread.sleep(10);
            }
            double[] figures = {(System.nanoTime() - startNanos) / 1e9, 0, 0, Servers.cpuSeconds(server.pid())};
            verifyComplete(jedis);
            return figures;
        } finally {
            server.kill();
        }
    }

    private void verifyComplete(Jedis server) {
        if (server.dbSize() < keys
                || !expectedMarker.equals(Objects.toString(server.get(MixedWrites.MARKER_KEY), ""))) {
            throw new IllegalStateException("The restored server is missing keys or writes from the backup");
        }
    }
}
