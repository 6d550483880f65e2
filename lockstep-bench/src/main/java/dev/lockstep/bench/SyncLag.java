package dev.lockstep.bench;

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
import org.HdrHistogram.Histogram;

/**
 * Measures how far Lockstep's target and a replica lag behind the same source, while the source takes mixed writes at an even rate.
 *
 * <p>Prints a Markdown table for each rate.
 */
public final class SyncLag {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "counted rounds per rate", 5, 1),
            new Options.Spec("--millis", "how long a round takes, in milliseconds", 10_000, 1),
            new Options.Spec("--warmups", "rounds before, at the first rate, not counted", 1, 0),
            new Options.Spec("--rate", "writes per second; 0 for 10,000 to 100,000", 0, 0),
            new Options.Spec("--heap", "of the process that copies, in MB", 256, 32));

    private static final List<ResultTable.Column> FIGURES = List.of(
            new ResultTable.Column("writes/s applied", 0, false),
            new ResultTable.Column("lag p50, ms", 1, false),
            new ResultTable.Column("p99, ms", 1, false),
            new ResultTable.Column("worst, ms", 0, false),
            new ResultTable.Column("after the last write, ms", 0, false),
            new ResultTable.Column("server's CPU, %", 0, false),
            new ResultTable.Column("copier's CPU, %", 0, false));

    private static final long BOUND_NANOS = TimeUnit.MINUTES.toNanos(2);

    private final LocalDeployment source;
    private final MixedWrites writes;
    private final MarkTimes marks = new MarkTimes();
    private final List<Follower> followers = new ArrayList<>();

    /** A copy of the source, with the process ids of its server and of its copier. A replica has no copier: its id is 0. */
    private record Follower(String name, LagWatch watch, long server, long process) {}

    private SyncLag(LocalDeployment source) throws IOException {
        this.source = source;
        this.writes = new MixedWrites(source.primary().port(), 20_000);
    }

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(SyncLag.class, OPTIONS, arguments);
        Servers servers = new Servers(0, 0);
        try (LocalDeployment source = servers.start();
                LocalDeployment replica = servers.start();
                LocalDeployment target = servers.start()) {
            Results evidence = new Results(
                    "sync-lag",
                    "The copying process has a heap of " + options.number("--heap") + " MB; " + source.serverVersion(),
                    options,
                    out);
            replica.primary()
                    .command(
                            "REPLICAOF",
                            "127.0.0.1",
                            Integer.toString(source.primary().port()));
            SyncProcess.prepare();
            SyncLag lag = new SyncLag(source);
            try (SyncProcess copier = SyncProcess.live(source, target, "-Xmx" + options.number("--heap") + "m")) {
                lag.follow("Lockstep", target.primary(), copier.pid());
                lag.follow("REPLICAOF", replica.dataNodes().get(0), 0);
                int only = options.number("--rate");
                List<Integer> rates = only > 0 ? List.of(only) : List.of(10_000, 25_000, 50_000, 75_000, 100_000);
                for (int i = 0; i < options.number("--warmups"); i++) {
                    lag.round(rates.get(0), options.number("--millis"));
                }
                for (int rate : rates) {
                    evidence.add(lag.measure(rate, options));
                }
                out.printf("%nThe copying process used at most %.0f MB of memory.%n", copier.peakMegabytes());
            } finally {
                lag.writes.close();
                for (Follower follower : lag.followers) {
                    follower.watch().end();
                }
            }
            evidence.write();
            return evidence;
        }
    }

    private void follow(String name, LocalServer server, long process) {
        LagWatch watch = new LagWatch(server.port(), marks);
        followers.add(new Follower(name, watch, server.pid(), process));
    }

    private ResultTable measure(int rate, Options options) throws IOException {
        Map<String, List<double[]>> rounds = new LinkedHashMap<>();
        for (int round = 0; round < options.number("--rounds"); round++) {
            round(rate, options.number("--millis"))
                    .forEach((name, figures) -> rounds.computeIfAbsent(name, any -> new ArrayList<>())
                            .add(figures));
        }
        return new ResultTable(String.format(java.util.Locale.ROOT, "%,d writes/s", rate), FIGURES, rounds);
    }

    private Map<String, double[]> round(int rate, int millis) throws IOException {
        followers.forEach(follower -> follower.watch().take());
        Map<Long, Double> cpu = new LinkedHashMap<>();
        for (Follower follower : followers) {
            cpu.put(follower.server(), Servers.cpuSeconds(follower.server()));
            cpu.put(follower.process(), Servers.cpuSeconds(follower.process()));
        }
        long begun = System.nanoTime();
        long written = writes.run(rate, TimeUnit.MILLISECONDS.toNanos(millis), marks::written);
        long ended = System.nanoTime();
        long last = marks.count();
        long[] held = new long[followers.size()];
        for (int left = held.length; left > 0; ) {
            LockSupport.parkNanos(500_000);
            for (int i = 0; i < held.length; i++) {
                if (held[i] == 0 && followers.get(i).watch().seen() >= last) {
                    held[i] = System.nanoTime();
                    left--;
                }
            }
            if (System.nanoTime() - ended > BOUND_NANOS) {
                throw new IllegalStateException("The last writes have not come: " + source);
            }
        }
        double seconds = (System.nanoTime() - begun) / 1e9;
        Map<String, double[]> figures = new LinkedHashMap<>();
        for (int i = 0; i < held.length; i++) {
            Follower follower = followers.get(i);
            Histogram lags = follower.watch().take();
            figures.put(follower.name(), new double[] {
                written * 1e9 / (held[i] - begun),
                lags.getValueAtPercentile(50) / 1e6,
                lags.getValueAtPercentile(99) / 1e6,
                lags.getMaxValue() / 1e6,
                (held[i] - ended) / 1e6,
                100 * (Servers.cpuSeconds(follower.server()) - cpu.getOrDefault(follower.server(), 0.0)) / seconds,
                100 * (Servers.cpuSeconds(follower.process()) - cpu.getOrDefault(follower.process(), 0.0)) / seconds
            });
        }
        return figures;
    }
}
