package dev.lockstep.sync.internal.verify.scan;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.key.KeyFilter;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.server.RateLimiter;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.verify.side.Side;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NetworkThreads;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Events that hide keys from a scan, or make it return them twice. */
@Tag("long")
class ScanCoverageIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final int KEYS_PER_SCRIPT = 5_000;

    private final Set<String> seen = new HashSet<>();

    private static Deployment deployment(LocalDeployment servers) {
        return Deployment.parse(servers.uri() + "?connectTimeout=5s");
    }

    /**
     * Returns the scan's count of keys.
     *
     * @param beforeBatch receives the number of keys seen so far. The scan gets only a few pages further until it returns
     */
    private long scan(LocalDeployment servers, IntConsumer beforeBatch) throws InterruptedException {
        ExecutorService threads = Executors.newCachedThreadPool();
        try (NetworkThreads network = NetworkThreads.start(1);
                Side side = Side.open("source", deployment(servers), network.resources(), System::nanoTime)) {
            KeyScan scan = new KeyScan(
                    side, 0, KeyFilter.ALL, SlotSets.all(), BOUND, new RateLimiter(0, System::nanoTime), threads);
            assertThat(scan
                            .run(RoundTripTime.ZERO, batch -> {
                                synchronized (seen) {
                                    beforeBatch.accept(seen.size());
                                    batch.forEach(key -> seen.add(KeyText.of(key)));
                                }
                            })
                            .stream())
                    .isEmpty();
            return scan.keyCount();
        } finally {
            threads.shutdownNow();
        }
    }

    private static void fill(LocalServer server, String prefix, int count) {
        for (int first = 1; first <= count; first += KEYS_PER_SCRIPT) {
            String range = first + ", " + Math.min(count, first + KEYS_PER_SCRIPT - 1);
            server.command("EVAL", "for i = " + range + " do redis.call('SET', KEYS[1] .. i, i) end", "1", prefix);
        }
    }

    private static void deleteAllButFirstPages(LocalServer server, int keptPages) {
        String script = """
                local page = redis.call('SCAN', ARGV[1], 'COUNT', 1024)
                if ARGV[2] == 'true' and #page[2] > 0 then redis.call('DEL', unpack(page[2])) end
                return page[1]
                """;
        String cursor = "0";
        int pages = 0;
        do {
            cursor = String.valueOf(server.command("EVAL", script, "0", cursor, String.valueOf(++pages > keptPages)));
        } while (!cursor.equals("0"));
    }

    @Test
    void aKeyThatAShrinkingTableRepeatsCountsOnce() throws InterruptedException {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            LocalServer server = servers.primary();
            fill(server, "key:", 270_000);

            long count = scan(servers, seenCount -> {
                if (seenCount == 0) {
                    deleteAllButFirstPages(server, 8);
                    await().atMost(BOUND).until(() -> tableBytes(server) < 1_000_000);
                }
            });

            assertThat(count).isEqualTo(seen.size());
        }
    }

    private static long tableBytes(LocalServer server) {
        List<?> stats = (List<?>) server.command("MEMORY", "STATS");
        return (Long) ((List<?>) stats.get(stats.indexOf("db.0") + 1)).get(1);
    }

    @Test
    void aSlotThatLeavesAndReturnsIsScannedAgain() throws InterruptedException {
        try (LocalDeployment servers = LocalRedis.cluster().replicas(0).start()) {
            int slot = 12_182; // of {foo}
            LocalServer home = servers.primary(slot);
            LocalServer other = servers.primary(0);
            fill(home, "{foo}", 300);
            fill(home, "{a}", 40_000);
            AtomicBoolean hasReturned = new AtomicBoolean();

            long count = scan(servers, seenCount -> {
                if (seenCount == 0) {
                    servers.moveSlots(home, other, slot, slot).run();
                } else if (seenCount > 20_000 && !hasReturned.getAndSet(true)) {
                    servers.moveSlots(other, home, slot, slot).run();
                }
            });

            assertThat(seen.size()).isEqualTo(40_300);
            assertThat(count).isEqualTo(40_300);
        }
    }

    @Test
    void swappedDatabasesLeaveTheVerdictOpen() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            fill(source.primary(), "key:", 3_000);
            fill(target.primary(), "key:", 3_000);
            AtomicBoolean swapped = new AtomicBoolean();

            VerifyResult result = Verify.between(deployment(source), deployment(target))
                    .rate(1_000)
                    .listener(progress -> {
                        if (progress.keys() > 0 && !swapped.getAndSet(true)) {
                            source.primary().command("SWAPDB", "0", "1");
                            target.primary().command("FLUSHALL");
                        }
                    })
                    .run();

            assertThat(result.doubts()).singleElement().asString().contains("SWAPDB");
            assertThat(result.verdict()).isEqualTo(VerifyResult.Verdict.UNSETTLED);
        }
    }
}
