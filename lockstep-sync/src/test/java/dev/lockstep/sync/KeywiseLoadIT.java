package dev.lockstep.sync;

import static dev.lockstep.sync.KeywiseIT.assertEqual;
import static dev.lockstep.sync.KeywiseIT.run;
import static dev.lockstep.sync.KeywiseIT.withoutPsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a copy key by key costs its source, and the lag that it shows. */
@Tag("long")
class KeywiseLoadIT {

    private static final Duration BOUND = Duration.ofSeconds(120);

    @TempDir
    Path spool;

    private final List<String> hotKeys = new CopyOnWriteArrayList<>();

    private SyncSettings between(LocalDeployment source, LocalDeployment target) {
        return Copies.slow(source, target, spool).listener(new SyncListener() {
            @Override
            public void hotKey(String warning) {
                hotKeys.add(warning);
            }
        });
    }

    private static void script(LocalDeployment at, String lua) {
        at.primary().command("EVAL", lua, "0");
    }

    private static long dumpMicros(LocalDeployment source) {
        return CommandStats.micros(String.valueOf(source.primary().command("INFO", "commandstats")))
                .getOrDefault("dump", 0L);
    }

    @Test
    @SuppressWarnings("try") // the writes only have to go on
    void aHotLargeKeyRestsAndIsNamed() throws Exception {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            createRanking(source);
            script(source, "for i = 1, 100000 do redis.call('SADD', 'still', 'player:' .. i) end");
            try (AutoCloseable writes = KeywiseLimitsIT.repeating(source, "ZINCRBY ranking 1 player:7", "INCR n")) {
                assertThat(between(source, target).preflight().findings())
                        .filteredOn(finding -> finding.message().contains("large and changes often"))
                        .singleElement()
                        .satisfies(finding -> assertThat(finding.message()).contains("'ranking'"))
                        .returns(Preflight.Weight.WARNING, Preflight.Finding::weight);

                try (Sync sync = Copies.inStep(between(source, target), BOUND)) {
                    long began = System.nanoTime();
                    long before = dumpMicros(source);
                    while (hotKeys.isEmpty()) { // a caller who waits must not shorten the rest
                        assertThat(Duration.ofNanos(System.nanoTime() - began)).isLessThan(BOUND);
                        double score = score(source);
                        Copies.awaitInStep(sync, BOUND);
                        assertThat(score(target)).isGreaterThanOrEqualTo(score);
                    }
                    // The latest read is not paid for yet, and the copy may have saved up for another.
                    long work = dumpMicros(source) - before;
                    long unpaid = 2 * longestDumpMicros(source) + 40_000;
                    assertThat(work - unpaid).isLessThan(TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - began) / 20);
                    assertThat(hotKeys).singleElement().asString().contains("'ranking'", "lag by about");
                    Awaitility.await()
                            .atMost(BOUND)
                            .until(() -> sync.progress().lanes().get(0).lagMillis() > 200);
                }
            }
        }
    }

    /** With a distant target, the cooldown after a large read nearly always ends while small keys are being written. */
    @Test
    @SuppressWarnings("try") // the writes only have to go on
    void aHotLargeKeyDoesNotStarveARound() throws Exception {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().links(true).start()) {
            createRanking(source);
            try (AutoCloseable writes = KeywiseLimitsIT.repeating(source, "ZINCRBY ranking 1 player:7", "INCR n");
                    Sync sync = Copies.inStep(between(source, target), BOUND)) {
                target.distance(Duration.ofMillis(100));
                for (int i = 0; i < 3; i++) {
                    double score = score(source);
                    run(source, "SELECT 1", "FLUSHDB"); // a flush starts a round
                    Copies.awaitInStep(sync, BOUND);
                    assertThat(score(target)).isGreaterThanOrEqualTo(score);
                }
            }
        }
    }

    private static void createRanking(LocalDeployment source) {
        // In parts, since one command has only 5 s on a busy machine.
        for (int first = 1; first <= 10; first++) {
            script(source, "for i = " + first + ", 200000, 10 do redis.call('ZADD', 'ranking', i, 'player:' .. i) end");
        }
    }

    private static double score(LocalDeployment at) {
        return Double.parseDouble(String.valueOf(at.primary().command("ZSCORE", "ranking", "player:7")));
    }

    private static long longestDumpMicros(LocalDeployment source) {
        return ((List<?>) source.primary().command("SLOWLOG", "GET", "128"))
                .stream()
                        .map(entry -> (List<?>) entry)
                        .filter(entry -> String.valueOf(entry.get(3)).contains("DUMP"))
                        .mapToLong(entry -> (Long) entry.get(2))
                        .max()
                        .orElse(10_000);
    }

    @Test
    void streamsAreReadOnlyIfTheyHaveChangedAndNoChangeIsMissed() throws InterruptedException {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            script(
                    source,
                    "for s = 1, 20 do for i = 1, 400 do redis.call('XADD', 's' .. s, i .. '-1', 'v', redis.sha1hex(i)) end end");
            run(
                    source,
                    "XGROUP CREATE s1 g 0",
                    "XREADGROUP GROUP g a COUNT 5 STREAMS s1 >",
                    "XGROUP CREATE s2 g $",
                    "XREADGROUP GROUP g a STREAMS s2 0");
            try (Sync sync = Copies.inStep(between(source, target), BOUND)) {
                long dumps = source.primary().calls("dump");
                for (int i = 0; i < 3; i++) {
                    run(source, "XREADGROUP GROUP g a STREAMS s2 >");
                    Copies.awaitInStep(sync, BOUND);
                }
                assertThat(source.primary().calls("dump")).isEqualTo(dumps);

                for (String change : List.of(
                        "XREADGROUP GROUP g a STREAMS s1 2-1",
                        "XCLAIM s1 g a 0 4-1 TIME 1000 JUSTID",
                        "XCLAIM s1 g b 0 5-1 TIME 1000",
                        "XACK s1 g 3-1",
                        "XGROUP SETID s1 g 9-1",
                        "XREADGROUP GROUP g c NOACK COUNT 1 STREAMS s1 >",
                        "XGROUP DELCONSUMER s1 g c",
                        "XSETID s3 999-1",
                        "XGROUP CREATE s4 g 0",
                        "XGROUP DESTROY s4 g")) {
                    run(source, change);
                    assertEqual(sync, source, target, 1);
                    assertThat(source.primary().calls("dump")).as(change).isEqualTo(++dumps);
                }

                // More entries are pending than a summary shows.
                for (String change :
                        List.of("XREADGROUP GROUP g a STREAMS s1 >", "XCLAIM s1 g a 0 399-1 RETRYCOUNT 7")) {
                    run(source, change);
                    assertEqual(sync, source, target, 1);
                }
            }
        }
    }

    @Test
    void aChangedKeyIsWrittenOnlyInItsOwnDatabase() throws InterruptedException {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            run(source, "SET a 0", "SELECT 1", "SET b 1", "SELECT 2", "SET c 2");
            try (Sync sync = Copies.inStep(between(source, target), BOUND)) {
                long unlinks = target.primary().calls("unlink");
                run(source, "SET a 1", "SELECT 1", "SET new 1", "DEL b");
                assertEqual(sync, source, target, 3);
                assertThat(target.primary().calls("unlink") - unlinks).isOne();
            }
        }
    }

    @Test
    void aUserWithoutXinfoStillGetsEveryChange() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            run(source, "ACL SETUSER default -psync -xinfo", "XADD s 1-1 f v");
            try (Sync sync = Copies.inStep(between(source, target), BOUND)) {
                for (String change : List.of("XGROUP CREATE s g 0", "XREADGROUP GROUP g a STREAMS s >")) {
                    run(source, change);
                    Copies.awaitInStep(sync, BOUND);
                }
                assertThat(target.primary().command("XPENDING", "s", "g"))
                        .isEqualTo(source.primary().command("XPENDING", "s", "g"));
            }
        }
    }

    @Test
    void theLagGrowsWhileTheTargetIsSilentAndAfterItIsGivenUp() throws InterruptedException {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = between(source, target).start()) {
            run(source, "SET a 1");
            Copies.awaitInStep(sync, BOUND);
            LocalServer server = target.primary();
            server.pause();
            run(source, "SET a 2");
            Awaitility.await().atMost(BOUND).until(() -> lane(sync).lagMillis() > 500);
            assertThat(lane(sync).problem()).isEmpty();
            assertThat(sync.progress().isInStep()).isFalse();

            server.kill();
            Awaitility.await().atMost(BOUND).until(() -> !lane(sync).problem().isEmpty());
            long lag = lane(sync).lagMillis();
            assertThat(lag).isGreaterThan(500);
            Awaitility.await().atMost(BOUND).until(() -> lane(sync).lagMillis() > lag + 500);

            server.restart();
            assertEqual(sync, source, target, 1);
            Awaitility.await().atMost(BOUND).until(() -> lane(sync).lagMillis() == 0);
        }
    }

    private static SyncProgress.Lane lane(Sync sync) {
        return sync.progress().lanes().get(0);
    }
}
