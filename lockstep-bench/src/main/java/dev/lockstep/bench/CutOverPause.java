package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverOrder;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Benchmarks how long a cut-over (the switch from a migration's source to its target) pauses the source's writes: with the incremental
 * comparison, and with a full comparison during the pause. Prints a Markdown table.
 */
public final class CutOverPause {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "cut-overs to measure per data set size, without --compare-paused", 15, 1),
            new Options.Spec("--every", "also run a cut-over with --compare-paused every N rounds", 5, 1),
            new Options.Spec("--keys", "smallest key count", 6_000, 1),
            new Options.Spec(
                    "--sizes", "number of data set sizes, each with ten times as many keys as the previous one", 3, 1),
            new Options.Spec("--shards", "number of target shards; 0 for a single server", 0, 0),
            new Options.Spec("--rate", "writes per second", 2_000, 1));

    /** The number of kinds of keys that {@link MixedWrites} writes. */
    private static final int TYPES_WRITTEN = 6;

    private static final String FILL_SCRIPT =
            "for i = ARGV[1], ARGV[2] do redis.call('SET', 'key:' .. i, string.rep('x', 100)) end";

    private final LocalDeployment source;
    private final LocalDeployment target;
    private final Options options;

    private CutOverPause(LocalDeployment source, LocalDeployment target, Options options) {
        this.source = source;
        this.target = target;
        this.options = options;
    }

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static void run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(CutOverPause.class, OPTIONS, arguments);
        try (LocalDeployment source = Servers.STANDALONE.start();
                LocalDeployment target = new Servers(options.number("--shards"), 0).start()) {
            source.primary().command("CONFIG", "SET", "repl-diskless-sync-delay", "0");
            out.printf(Locale.ROOT, "%s; %,d writes per second.%n%n", source.serverVersion(), options.number("--rate"));
            out.println("| Keys | Cut-overs | Median pause (ms) | Longest pause (ms) |"
                    + " Cut-overs with `--compare-paused` | Median pause with `--compare-paused` (ms) |"
                    + " Ratio |");
            out.println("|---|---|---|---|---|---|---|");
            CutOverPause bench = new CutOverPause(source, target, options);
            int keys = options.number("--keys");
            for (int size = 0; size < options.number("--sizes"); size++, keys *= 10) {
                out.println(bench.row(keys));
            }
        }
    }

    /** Replaces all data with the given number of string keys. */
    static void fill(LocalDeployment source, int keys) {
        source.primary().command("FLUSHALL");
        for (int first = 1; first <= keys; first += 50_000) {
            source.primary().command("EVAL", FILL_SCRIPT, "0", "" + first, "" + Math.min(keys, first + 49_999));
        }
    }

    private String row(int keys) throws InterruptedException, IOException {
        int keysPerType = Math.max(1, options.number("--keys") / 2 / TYPES_WRITTEN);
        fill(source, keys - keysPerType * TYPES_WRITTEN);
        List<Double> incrementalMillis = new ArrayList<>();
        List<Double> fullMillis = new ArrayList<>();
        for (int round = 0; round < options.number("--rounds"); round++) {
            incrementalMillis.add(pauseMillis(true, keysPerType));
            if (round % options.number("--every") == 0) {
                fullMillis.add(pauseMillis(false, keysPerType));
            }
        }
        return format(
                "| %,d | %d | **%,.0f** | %,.0f | %d | %,.0f | %.4f |",
                keys,
                incrementalMillis.size(),
                Ratios.median(incrementalMillis.stream()),
                Collections.max(incrementalMillis),
                fullMillis.size(),
                Ratios.median(fullMillis.stream()),
                Ratios.median(incrementalMillis.stream()) / Ratios.median(fullMillis.stream()));
    }

    /** Copies everything to the emptied target, and cuts over. */
    private double pauseMillis(boolean incremental, int keysPerType) throws InterruptedException, IOException {
        target.flushAll();
        Deployment from = Servers.deployment(source).build();
        Deployment to = Servers.deployment(target).build();
        Path spool = Files.createTempDirectory("lockstep-bench");
        AtomicBoolean stopped = new AtomicBoolean();
        CompletableFuture<Void> load = CompletableFuture.runAsync(
                () -> write(keysPerType, stopped),
                task -> Thread.ofPlatform().name("bench-writes").start(task));
        try (Sync sync = Sync.from(from).to(to).spool(spool).start()) {
            List<VerifyResult> results = new ArrayList<>();
            Proof live = Verify.between(from, to).liveProof(results::add);
            // A Proof is the check that both sides are equal. cutOver() recognizes the object from liveProof(), and
            // compares incrementally. Wrapping it in a lambda prevents that, and so forces a full comparison during
            // the pause.
            CutOver result = sync.cutOver(Duration.ofSeconds(10), incremental ? live : () -> live.holds(), _ -> {});
            if (!result.done()) {
                throw new IllegalStateException("The cut-over was aborted, so its write pause cannot be measured"
                        + (results.isEmpty() ? "" : ". Results of comparing source and target: " + results));
            }
            return result.paused().toNanos() / 1e6;
        } finally {
            stopped.set(true);
            CutOverOrder.reopenSource(from, System.err::println);
            source.primary().command("CLIENT", "UNPAUSE");
            load.join();
            Servers.deleteRecursively(spool);
        }
    }

    private void write(int keysOfEachType, AtomicBoolean stopped) {
        try (MixedWrites writes = new MixedWrites(source.primary().port(), keysOfEachType)) {
            while (!stopped.get()) {
                writes.run(options.number("--rate"), Duration.ofMillis(100).toNanos(), () -> {});
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
