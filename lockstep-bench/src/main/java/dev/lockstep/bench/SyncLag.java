package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongToDoubleFunction;
import org.HdrHistogram.Histogram;

/**
 * Measures how far the target of {@code lockstep sync} and a native replica lag behind the same source, while the source takes mixed writes
 * at an even rate. The lag is the time until a marker (an increment of a counter key) becomes visible in the copy.
 *
 * <p>Prints a Markdown table for each rate.
 */
public final class SyncLag {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "measured rounds per rate", 5, 1),
            new Options.Spec("--millis", "duration of each round, in milliseconds", 10_000, 1),
            new Options.Spec("--warmups", "warm-up rounds at the first rate, not measured", 1, 0),
            new Options.Spec("--rate", "writes per second; 0 runs five rates from 10,000 to 100,000", 0, 0),
            new Options.Spec("--heap", "heap size of the sync process, in MB", 256, 32));

    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("Applied writes/s", 0, false),
            new ResultTable.Column("p50 lag (ms)", 1, false),
            new ResultTable.Column("p99 lag (ms)", 1, false),
            new ResultTable.Column("Max lag (ms)", 0, false),
            new ResultTable.Column("Catch-up time after last write (ms)", 0, false),
            new ResultTable.Column("Receiving server CPU (%)", 0, false),
            new ResultTable.Column("Sync CPU (%)", 0, false));

    private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(2);

    private final MixedWrites writes;
    private final MarkerTimes markers = new MarkerTimes();
    private final List<Follower> followers = new ArrayList<>();

    /**
     * A server that receives the source's writes: the sync target or the native replica.
     *
     * @param monitor polls the marker key on this server, and records the lag of each value
     * @param copierPid the process ID of {@code lockstep sync}; 0 for the native replica
     */
    private record Follower(String name, LagMonitor monitor, long serverPid, long copierPid) {}

    private SyncLag(LocalDeployment source) throws IOException {
        this.writes = new MixedWrites(source.primary().port(), 20_000);
    }

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(SyncLag.class, OPTIONS, arguments);
        try (LocalDeployment source = Servers.STANDALONE.start();
                LocalDeployment replica = Servers.STANDALONE.start();
                LocalDeployment target = Servers.STANDALONE.start()) {
            Results results = new Results(
                    "sync-lag",
                    "The sync process has a heap of " + options.number("--heap") + " MB; " + source.serverVersion(),
                    options,
                    out);
            replica.primary()
                    .command(
                            "REPLICAOF",
                            "127.0.0.1",
                            Integer.toString(source.primary().port()));
            SyncProcess.prepare();
            SyncLag lag = new SyncLag(source);
            try (SyncProcess copier =
                    SyncProcess.startAndAwaitLive(source, target, "-Xmx" + options.number("--heap") + "m")) {
                lag.addFollower("Lockstep", target.primary(), copier.pid());
                lag.addFollower("REPLICAOF", replica.dataNodes().getFirst(), 0);
                int only = options.number("--rate");
                List<Integer> rates = only > 0 ? List.of(only) : List.of(10_000, 25_000, 50_000, 75_000, 100_000);
                for (int i = 0; i < options.number("--warmups"); i++) {
                    lag.round(rates.getFirst(), options.number("--millis"));
                }
                for (int rate : rates) {
                    results.add(lag.measure(rate, options));
                }
                out.printf("%nThe sync process used at most %.0f MB of memory.%n", copier.peakMegabytes());
            } finally {
                lag.writes.close();
                for (Follower follower : lag.followers) {
                    follower.monitor().stop();
                }
            }
            results.write();
            return results;
        }
    }

    private void addFollower(String name, LocalServer server, long copierPid) {
        LagMonitor monitor = new LagMonitor(server.port(), markers);
        followers.add(new Follower(name, monitor, server.pid(), copierPid));
    }

    private ResultTable measure(int rate, Options options) throws IOException {
        Map<String, List<double[]>> rounds = new LinkedHashMap<>();
        for (int round = 0; round < options.number("--rounds"); round++) {
            round(rate, options.number("--millis"))
                    .forEach((name, figures) -> rounds.computeIfAbsent(name, any -> new ArrayList<>())
                            .add(figures));
        }
        return new ResultTable(format("%,d writes/s", rate), COLUMNS, rounds);
    }

    private Map<String, double[]> round(int rate, int millis) throws IOException {
        followers.forEach(follower -> follower.monitor().getAndReset());
        Map<Long, Double> initialCpuSeconds = new LinkedHashMap<>();
        for (Follower follower : followers) {
            initialCpuSeconds.put(follower.serverPid(), Servers.cpuSeconds(follower.serverPid()));
            initialCpuSeconds.put(follower.copierPid(), Servers.cpuSeconds(follower.copierPid()));
        }
        long startNanos = System.nanoTime();
        long written = writes.run(rate, TimeUnit.MILLISECONDS.toNanos(millis), markers::recordWrite);
        long writesEndedAtNanos = System.nanoTime();
        long lastMarker = markers.count();
        long[] caughtUpAtNanos = new long[followers.size()];
        for (int remaining = caughtUpAtNanos.length; remaining > 0; ) {
            LockSupport.parkNanos(500_000);
            for (int i = 0; i < caughtUpAtNanos.length; i++) {
                if (caughtUpAtNanos[i] == 0 && followers.get(i).monitor().lastSeenMarker() >= lastMarker) {
                    caughtUpAtNanos[i] = System.nanoTime();
                    remaining--;
                }
            }
            if (System.nanoTime() - writesEndedAtNanos > TIMEOUT_NANOS) {
                throw new IllegalStateException(
                        "Timed out waiting for the sync target and the replica to catch up with the source");
            }
        }
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        LongToDoubleFunction cpuPercent =
                pid -> 100 * (Servers.cpuSeconds(pid) - initialCpuSeconds.getOrDefault(pid, 0.0)) / seconds;
        Map<String, double[]> figures = new LinkedHashMap<>();
        for (int i = 0; i < caughtUpAtNanos.length; i++) {
            Follower follower = followers.get(i);
            Histogram lags = follower.monitor().getAndReset();
            figures.put(follower.name(), new double[] {
                written * 1e9 / (caughtUpAtNanos[i] - startNanos),
                lags.getValueAtPercentile(50) / 1e6,
                lags.getValueAtPercentile(99) / 1e6,
                lags.getMaxValue() / 1e6,
                (caughtUpAtNanos[i] - writesEndedAtNanos) / 1e6,
                cpuPercent.applyAsDouble(follower.serverPid()),
                cpuPercent.applyAsDouble(follower.copierPid())
            });
        }
        return figures;
    }
}
