package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.CutOverOrder;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.SyncSettings;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * Benchmarks an application's downtime in a cut-over (the switch from a migration's source to its target) when the source cannot pause
 * writes. Prints a Markdown table.
 */
public final class CutOverDowntime {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "times to run 'lockstep cut-over' for each data set size", 3, 1),
            new Options.Spec(
                    "--restarts",
                    "times to cut over by restarting 'lockstep sync' with --writes-stopped (smallest data set only)",
                    1,
                    0),
            new Options.Spec("--keys", "smallest key count", 300_000, 1),
            new Options.Spec(
                    "--sizes", "number of data set sizes, each with ten times as many keys as the previous one", 2, 1),
            new Options.Spec("--distance", "round-trip time to the source and the target, in milliseconds", 30, 0),
            new Options.Spec("--rate", "writes per second", 2_000, 1));

    private static final int KEYS_OF_EACH_TYPE = 500;
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofHours(1);

    private final LocalDeployment source;
    private final LocalDeployment target;
    private final Deployment from;
    private final Deployment to;
    private final Options options;

    private CutOverDowntime(LocalDeployment source, LocalDeployment target, Options options) {
        this.source = source;
        this.target = target;
        this.from = Servers.deployment(source).build();
        this.to = Servers.deployment(target).build();
        this.options = options;
    }

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static void run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(CutOverDowntime.class, OPTIONS, arguments);
        try (LocalDeployment source = start(options);
                LocalDeployment target = start(options)) {
            // Without PSYNC, sync copies key by key.
            source.primary().command("ACL", "SETUSER", "default", "-psync", "-sync");
            out.printf(
                    Locale.ROOT,
                    "%s; %,d writes per second; %d ms round trip to source and target.%n%n",
                    source.serverVersion(),
                    options.number("--rate"),
                    options.number("--distance"));
            out.println("| Keys | Method | Cut-overs | Median downtime (s) | Longest downtime (s) |");
            out.println("|---|---|---|---|---|");
            CutOverDowntime bench = new CutOverDowntime(source, target, options);
            int keys = options.number("--keys");
            for (int size = 0; size < options.number("--sizes"); size++, keys *= 10) {
                CutOverPause.fill(source, keys);
                out.println(bench.row(keys, true, options.number("--rounds")));
                if (size == 0 && options.number("--restarts") > 0) {
                    out.println(bench.row(keys, false, options.number("--restarts")));
                }
            }
        }
    }

    private static LocalDeployment start(Options options) {
        LocalDeployment server =
                LocalRedis.standalone().links(true).config("appendonly", "no").start();
        server.distance(Duration.ofMillis(options.number("--distance")));
        return server;
    }

    private String row(int keys, boolean byRequest, int rounds) throws InterruptedException, IOException {
        List<Double> seconds = new ArrayList<>();
        for (int round = 0; round < rounds; round++) {
            seconds.add(downtimeSeconds(byRequest));
        }
        return format(
                "| %,d | %s | %d | **%,.2f** | %,.2f |",
                keys,
                byRequest ? "`lockstep cut-over`" : "Restart with `--cut-over --writes-stopped`",
                rounds,
                Ratios.median(seconds.stream()),
                Collections.max(seconds));
    }

    /** Copies everything to the emptied target, and cuts over. */
    private double downtimeSeconds(boolean byRequest) throws InterruptedException, IOException {
        target.primary().command("FLUSHALL", "ASYNC");
        Path spool = Files.createTempDirectory("lockstep-bench");
        SyncSettings settings = Sync.from(from).to(to).spool(spool);
        try (Application application = new Application()) {
            return byRequest ? cutOverByRequest(settings, application) : cutOverByRestart(settings, application);
        } finally {
            CutOverOrder.reopenSource(from, System.err::println);
            Servers.deleteRecursively(spool);
        }
    }

    /** Requests the cut-over from the running sync, as {@code lockstep cut-over} does. The API calls such a request an order. */
    private double cutOverByRequest(SyncSettings settings, Application application) throws InterruptedException {
        try (Sync sync = settings.start()) {
            Servers.awaitCaughtUp(sync, CATCH_UP_TIMEOUT);
            sync.acceptOrders(Verify.between(from, to), CutOverListener.NONE);
            CutOverListener operator = new CutOverListener() {
                @Override
                public void stopTheWriters() {
                    application.close();
                }
            };
            return verifyAndGetDowntimeSeconds(
                    CutOverOrder.to(to).pause(false).listener(operator).give().cutOver(), application);
        }
    }

    /** Stops sync and the application, then restarts sync to compare both sides and cut over. */
    private double cutOverByRestart(SyncSettings settings, Application application) throws InterruptedException {
        try (Sync sync = settings.start()) {
            Servers.awaitCaughtUp(sync, CATCH_UP_TIMEOUT);
        }
        application.close();
        try (Sync sync = settings.writesStopped(true).start()) {
            return verifyAndGetDowntimeSeconds(
                    sync.cutOver(Duration.ZERO, Verify.between(from, to).liveProof(_ -> {}), _ -> {}), application);
        }
    }

    /** Returns the time since the application's last write. Fails unless the counter that the load increments is equal on both sides. */
    private double verifyAndGetDowntimeSeconds(CutOver result, Application application) {
        double seconds = (System.nanoTime() - application.lastWriteAtNanos) / 1e9;
        Object lastWrite = source.primary().command("GET", MixedWrites.MARKER_KEY);
        if (!result.done() || !Objects.equals(lastWrite, target.primary().command("GET", MixedWrites.MARKER_KEY))) {
            throw new IllegalStateException(
                    result.done()
                            ? "The cut-over completed, but the target is missing the last write to the source"
                            : "The cut-over was aborted, so its downtime cannot be measured");
        }
        return seconds;
    }

    /** Writes to the source without the simulated latency, until it is closed. */
    private final class Application implements AutoCloseable {
        private volatile boolean stopped;
        private volatile long lastWriteAtNanos;
        private final CompletableFuture<Void> done = CompletableFuture.runAsync(
                this::write, task -> Thread.ofPlatform().name("bench-writes").start(task));

        private void write() {
            try (MixedWrites writes = new MixedWrites(source.primary().directPort(), KEYS_OF_EACH_TYPE)) {
                while (!stopped) {
                    writes.run(options.number("--rate"), Duration.ofMillis(100).toNanos(), () -> {});
                    lastWriteAtNanos = System.nanoTime();
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        @Override
        public void close() {
            stopped = true;
            done.join();
        }
    }
}
