package dev.lockstep.bench;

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
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.FlushMode;

/** Measures how long a backup takes to come back: by Lockstep into a running server, and by a server that starts from its files. */
public final class RestoreSpeed {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "counted restores per way", 5, 1),
            new Options.Spec("--warmups", "rounds before, not counted", 0, 0),
            new Options.Spec("--keys", "in the snapshot", 2_000_000, 4),
            new Options.Spec("--writes", "after the snapshot", 0, 0),
            new Options.Spec("--heap", "of the process that restores, in MB", 256, 32));

    private static final List<ResultTable.Column> FIGURES = List.of(
            new ResultTable.Column("seconds", 2, true),
            new ResultTable.Column("Lockstep's CPU, s", 2, false),
            new ResultTable.Column("Lockstep's peak memory, MB", 0, false),
            new ResultTable.Column("server's CPU, s", 2, false));

    private static final int RATE = 50_000;

    /** Who reads the backup. */
    private enum Way {
        LOCKSTEP("Lockstep, into a running server"),
        SERVER("The server, at its start");

        private final String title;

        Way(String title) {
            this.title = title;
        }
    }

    private final Path folder;
    private final int keys;
    private final int heap;
    private String marks = "";

    private RestoreSpeed(Path folder, Options options) {
        this.folder = folder;
        this.keys = options.number("--keys");
        this.heap = options.number("--heap");
    }

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(RestoreSpeed.class, OPTIONS, arguments);
        try (LocalDeployment target = new Servers(0, 0).start();
                LocalDeployment starting =
                        LocalRedis.standalone().config("appendonly", "yes").start()) {
            RestoreSpeed speed = new RestoreSpeed(target.primary().directory().resolve("backup"), options);
            int writes = options.number("--writes");
            speed.backUp(writes);
            LocalServer restarted = starting.primary();
            speed.handFilesTo(restarted);
            Results evidence = new Results(
                    "restore", "Lockstep has a heap of " + speed.heap + " MB; " + target.serverVersion(), options, out);
            evidence.compare(
                    String.format(Locale.ROOT, "%,d keys, and %,d later writes", speed.keys, writes),
                    FIGURES,
                    List.of(Way.values()),
                    way -> way.title,
                    way -> way == Way.LOCKSTEP ? speed.restore(target.primary()) : speed.start(restarted));
            evidence.write();
            return evidence;
        }
    }

    private void backUp(int writes) throws IOException, InterruptedException {
        try (LocalDeployment source = new Servers(0, 0).start();
                Jedis jedis = Servers.jedis(source.primary());
                MixedWrites mixed = new MixedWrites(source.primary().port(), 20_000)) {
            CopyData.TOGETHER.fill(jedis, keys);
            try (BackupProcess backup = BackupProcess.backUp(source.primary().port(), folder, heap)) {
                backup.awaitMoment();
                mixed.run(RATE, TimeUnit.SECONDS.toNanos(writes) / RATE, () -> {});
                backup.awaitMoment();
                marks = Objects.toString(jedis.get(MixedWrites.MARK), "");
                backup.awaitMoment();
                backup.end();
            }
        }
    }

    private void handFilesTo(LocalServer server) throws IOException, InterruptedException {
        Path directory = server.directory();
        server.kill();
        Servers.remove(directory.resolve("appendonlydir"));
        Path shard = Restore.latest(folder)
                .into(directory.resolve("restored"), LoadListener.NONE)
                .get(0)
                .path();
        Files.move(shard.resolve("appendonlydir"), directory.resolve("appendonlydir"));
    }

    private double[] restore(LocalServer target) throws IOException {
        double before = Servers.cpuSeconds(target.pid());
        try (Jedis jedis = Servers.jedis(target);
                BackupProcess restore = BackupProcess.restore(folder, target.port(), heap)) {
            CopyMethod.Cost cost = restore.end().cost();
            double cpu = Servers.cpuSeconds(target.pid()) - before;
            requireAll(jedis);
            jedis.flushAll(FlushMode.SYNC);
            return new double[] {cost.seconds(), cost.cpuSeconds(), cost.peakMegabytes(), cpu};
        }
    }

    private double[] start(LocalServer server) throws InterruptedException {
        long began = System.nanoTime();
        server.restart();
        try (Jedis jedis = Servers.jedis(server)) {
            while (jedis.info("persistence").contains("\nloading:1")) {
                Thread.sleep(10);
            }
            double[] figures = {(System.nanoTime() - began) / 1e9, 0, 0, Servers.cpuSeconds(server.pid())};
            requireAll(jedis);
            return figures;
        } finally {
            server.kill();
        }
    }

    private void requireAll(Jedis server) {
        if (server.dbSize() < keys || !marks.equals(Objects.toString(server.get(MixedWrites.MARK), ""))) {
            throw new IllegalStateException("A server lacks keys or writes of the backup");
        }
    }
}
