package dev.lockstep.bench;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.Promotion;
import dev.lockstep.sync.PromotionResult;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Benchmarks the promotion of a live standby with few and with many keys, by turns. Prints a Markdown table. */
public final class PromotionTime {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "promotions per data set size", 5, 1),
            new Options.Spec("--keys", "number of keys in the large data set; the small one has 1,000", 1_000_000, 1),
            new Options.Spec("--shards", "shards in the target cluster; 0 uses Sentinel instead", 3, 0));

    private static final int FEW_KEYS = 1_000;
    private static final String FILL_SCRIPT =
            "for i = ARGV[1], ARGV[2] do redis.call('SET', 'key:' .. i, string.rep('x', 100), 'EX', 86400) end";

    private PromotionTime() {}

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static void run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(PromotionTime.class, OPTIONS, arguments);
        try (LocalDeployment target = new Servers(options.number("--shards"), 1).start()) {
            out.printf(Locale.ROOT, "%s; medians of %d.%n%n", target.serverVersion(), options.number("--rounds"));
            out.printf(
                    Locale.ROOT,
                    "| `sync` | Promotion time with %,d keys (s) | Promotion time with %,d keys (s) | Ratio |%n",
                    FEW_KEYS,
                    options.number("--keys"));
            out.println("|---|---|---|---|");
            for (boolean isRunning : List.of(true, false)) {
                List<Double> few = new ArrayList<>();
                List<Double> many = new ArrayList<>();
                for (int round = 0; round < options.number("--rounds"); round++) {
                    few.add(seconds(target, FEW_KEYS, isRunning));
                    many.add(seconds(target, options.number("--keys"), isRunning));
                }
                double fewSeconds = Ratios.median(few.stream());
                double manySeconds = Ratios.median(many.stream());
                out.printf(
                        Locale.ROOT,
                        "| %s | %.2f | %.2f | **%.2f** |%n",
                        isRunning ? "Running" : "Stopped",
                        fewSeconds,
                        manySeconds,
                        manySeconds / fewSeconds);
            }
        }
    }

    /** Copies a new source to the emptied target, kills the source, and promotes the target. */
    private static double seconds(LocalDeployment target, int keys, boolean isRunning)
            throws InterruptedException, IOException {
        target.flushAll();
        Path spool = Files.createTempDirectory("lockstep-bench");
        try (LocalDeployment source = Servers.STANDALONE.start()) {
            LocalServer primary = source.primary();
            primary.command("CONFIG", "SET", "repl-diskless-sync-delay", "0");
            for (int first = 1; first <= keys; first += 50_000) {
                primary.command("EVAL", FILL_SCRIPT, "0", "" + first, "" + Math.min(keys, first + 49_999));
            }
            Deployment from = Servers.deployment(source).build();
            Deployment to = Servers.deployment(target).build();
            try (Sync sync = Sync.from(from).to(to).spool(spool).start()) {
                sync.acceptOrders(Verify.between(from, to), CutOverListener.NONE);
                Servers.awaitCaughtUp(sync, Duration.ofMinutes(10));
                primary.kill();
                if (isRunning) {
                    return promote(to);
                }
            }
            return promote(to);
        } finally {
            Servers.deleteRecursively(spool);
        }
    }

    private static double promote(Deployment target) throws InterruptedException {
        long startNanos = System.nanoTime();
        PromotionResult result = Promotion.of(target).run(_ -> {});
        if (!result.isPromoted()) {
            throw new IllegalStateException("The promotion was rejected: " + result.refusals());
        }
        return (System.nanoTime() - startNanos) / 1e9;
    }
}
