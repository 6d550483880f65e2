package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.FollowStatus;
import dev.lockstep.readthrough.ReadThrough;
import java.io.PrintStream;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * Measures the effect of one large UPDATE on a cache that is invalidated from the database's log: how long it returns a stale value, how
 * long it is cold, and how much heap it needs.
 */
public final class LargeUpdate {

    private static final List<Options.Spec> OPTIONS = List.of(new Options.Spec(
            "--rows", "rows in the larger update; the smaller one has a tenth as many", 1_000_000, 1_000));

    private static final long SAMPLE_NANOS = 200_000_000;

    private LargeUpdate() {}

    public static void main(String... arguments) throws Exception {
        run(System.out, arguments);
    }

    static void run(PrintStream out, String... arguments) throws SQLException, InterruptedException {
        int rows = Options.parse(LargeUpdate.class, OPTIONS, arguments).number("--rows");
        try (LocalDeployment redis = Servers.STANDALONE.start();
                PriceTable table = new PriceTable(rows + 100);
                Lockstep lockstep = Servers.connect(redis);
                CachedDatabase database = CachedDatabase.of(lockstep, table.pool())) {
            ReadThrough<Integer, String> cache = PriceTable.cache(database);
            out.println("| " + table.version()
                    + ": rows updated | Update time (s) | Time until the last row is fresh (s) |"
                    + " Cache bypass time for other rows (s) | Cache cleared by | Peak live heap (MB) |");
            out.println("|---|---|---|---|---|---|");
            for (int count : new int[] {rows / 10, rows}) {
                // Waits until the cache has confirmed that it is current with the log ("proven"), and holds the last
                // row to be updated and an unaffected row.
                FollowSpeed.await(() ->
                        status(cache).isProven() && checkHitAndLoad(cache, count - 1) && checkHitAndLoad(cache, rows));
                out.println(measure(table, cache, count, rows));
            }
        }
    }

    private static FollowStatus status(ReadThrough<?, ?> cache) {
        return cache.followStatus().orElseThrow();
    }

    private static boolean checkHitAndLoad(ReadThrough<Integer, String> cache, int id) {
        boolean found = cache.peek(id).isFound();
        cache.get(id);
        return found;
    }

    /** Runs the update, and reads until the cache has confirmed that it has processed the log past the commit. */
    private static String measure(PriceTable table, ReadThrough<Integer, String> cache, int count, int unchangedId)
            throws InterruptedException {
        // How often the whole cache was cleared, by cause.
        Map<String, Long> emptiedBefore = status(cache).emptyings();
        String old = cache.get(count - 1);
        long startNanos = System.nanoTime();
        CompletableFuture<Long> commit = CompletableFuture.supplyAsync(() -> {
            table.updateRows(0, count);
            return System.nanoTime();
        });
        long lastStaleAtNanos = startNanos;
        long missNanos = 0;
        long maxHeapBytes = 0;
        long sampledAtNanos = startNanos - SAMPLE_NANOS;
        // Wait until the cache has processed the log up to a point after the commit.
        while (!commit.isDone() || status(cache).proofAge().toNanos() > System.nanoTime() - commit.join()) {
            long nowNanos = System.nanoTime();
            lastStaleAtNanos = Objects.equals(cache.get(count - 1), old) ? nowNanos : lastStaleAtNanos;
            boolean isHit = checkHitAndLoad(cache, unchangedId);
            Thread.sleep(5);
            missNanos += isHit ? 0 : System.nanoTime() - nowNanos;
            if (nowNanos - sampledAtNanos >= SAMPLE_NANOS) {
                System.gc();
                maxHeapBytes = Math.max(
                        maxHeapBytes,
                        Runtime.getRuntime().totalMemory()
                                - Runtime.getRuntime().freeMemory());
                sampledAtNanos = System.nanoTime();
            }
        }
        List<String> causes = new ArrayList<>();
        status(cache).emptyings().forEach((cause, times) -> {
            long more = times - emptiedBefore.getOrDefault(cause, 0L);
            if (more > 0) {
                causes.add(more + " × " + cause);
            }
        });
        return format(
                "| %,d | %.1f | %.2f | %.2f | %s | %d |",
                count,
                (commit.join() - startNanos) / 1e9,
                Math.max(0, lastStaleAtNanos - commit.join()) / 1e9,
                missNanos / 1e9,
                causes.isEmpty() ? "nothing" : String.join(", ", causes),
                maxHeapBytes >> 20);
    }
}
