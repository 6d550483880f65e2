package dev.lockstep.sync;

import static dev.lockstep.sync.KeywiseIT.assertEqual;
import static dev.lockstep.sync.KeywiseIT.run;
import static dev.lockstep.sync.KeywiseIT.withoutPsync;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The copy key by key with large values, slow links, frequent flushes, and feeds that fail it. */
@Tag("long")
class KeywiseLimitsIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final MetadataKeys OWN = KeySelection.ALL.metadataKeys();

    @TempDir
    Path spool;

    private static LocalDeployment uncompressed() {
        return withoutPsync().config("rdbcompression", "no").start();
    }

    private static Deployment through(Between proxy, String options) {
        return Deployment.parse("redis://127.0.0.1:" + proxy.port() + Copies.SLOW + options);
    }

    private static void script(LocalDeployment at, String lua) {
        at.primary().command("EVAL", lua, "0");
    }

    @Test
    void aValueBeyondTheTargetsLimitIsBuiltByCommands() throws InterruptedException {
        try (LocalDeployment source = uncompressed();
                LocalDeployment target = LocalRedis.standalone()
                        .config("proto-max-bulk-len", "1mb")
                        .start()) {
            script(
                    source,
                    "redis.call('SELECT', 1) for i = 1, 300 do redis.call('RPUSH', 'list', string.rep(i, 2000)) end");
            run(source, "SET small 0", "SELECT 1", "EXPIRE list 1000", "SET small 1");
            try (Sync sync = Copies.slow(source, target, spool).start()) {
                assertEqual(sync, source, target, 2);
                run(source, "SELECT 1", "LPOP list", "SET small 2");
                assertEqual(sync, source, target, 2);
            }

            // What a crash leaves of a value. No round looks at the copy's own keys in database 0.
            run(target, "RPUSH " + OWN.largeValueTempKey(5) + " a");
            target.primary().command("HSET", OWN.largeValueRegistryKey(), "0 5 5", "");
            target.primary().command("HDEL", OWN.checkpointKey(0), "STOP_CALLS");
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                assertThat(target.primary().command("EXISTS", OWN.largeValueTempKey(5), OWN.largeValueRegistryKey()))
                        .isEqualTo(0L);
                run(source, "SETRANGE text 2000000 x");
                assertThatThrownBy(() -> sync.awaitInStep(BOUND)).hasMessageContainingAll("text", "proto-max-bulk-len");
            }
        }
    }

    /** About 12 MB a second. */
    private static String slowly(StringBuilder arrived) {
        LockSupport.parkNanos(80L * arrived.length());
        return Between.AS_IT_IS.take(arrived);
    }

    @Test
    void aValueMayTakeLongerThanTheTimeoutWhileItMoves() throws InterruptedException, IOException {
        try (LocalDeployment source = uncompressed();
                LocalDeployment target = LocalRedis.standalone().start();
                Between from =
                        new Between(source.primary().port(), () -> Between.AS_IT_IS, () -> KeywiseLimitsIT::slowly);
                Between to =
                        new Between(target.primary().port(), () -> KeywiseLimitsIT::slowly, () -> Between.AS_IT_IS)) {
            run(source, "SETRANGE large 39999999 x");
            Copies.inStep(
                            Sync.from(through(from, "&timeout=3s"))
                                    .to(through(to, "&timeout=3s"))
                                    .spool(spool),
                            BOUND)
                    .close();
            assertThat(target.primary().command("STRLEN", "large")).isEqualTo(40_000_000L);
        }
    }

    @Test
    void aValueThatNeverArrivesEndsTheCopyByName() {
        try (LocalDeployment source = uncompressed();
                LocalDeployment target = LocalRedis.standalone()
                        .config("client-query-buffer-limit", "1mb")
                        .start()) {
            run(source, "SETRANGE large 3000000 x");
            Releases.setRight(target, "-config|get");
            try (Sync sync = Copies.slow(source, target, spool).start()) {
                assertThatThrownBy(() -> sync.awaitInStep(BOUND))
                        .hasMessageContainingAll("3 attempts", "large", "client-query-buffer-limit", "--exclude");
            }
        }
    }

    /** Runs these commands every 20 ms until it is closed. */
    static AutoCloseable repeating(LocalDeployment at, String... commands) {
        ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
        var runs = thread.scheduleWithFixedDelay(() -> run(at, commands), 0, 20, TimeUnit.MILLISECONDS);
        return () -> {
            boolean failed = runs.isDone();
            thread.shutdown();
            assertThat(thread.awaitTermination(10, TimeUnit.SECONDS)).isTrue();
            assertThat(failed).isFalse();
        };
    }

    @Test
    @SuppressWarnings("try") // the flushes only have to go on
    void frequentFlushesDoNotHoldTheCopyUp() throws Exception {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 200, 5);
            run(source, "SELECT 1", "SET old 1");
            SyncSettings settings =
                    Copies.slow(source, target, spool).databases(Set.of(0, 1)).keysPerSecond(500);
            try (AutoCloseable elsewhere = repeating(source, "SELECT 2", "SET scratch 1", "FLUSHDB");
                    Sync sync = Copies.inStep(settings, BOUND)) {
                long dumps = source.primary().calls("dump");
                run(source, "SET key:1 new", "SELECT 1", "MSET a 1 b 1");
                assertEqual(sync, source, target, 2);
                assertThat(source.primary().calls("dump") - dumps).as("reads").isLessThan(200);
                // Not isInStep: the name of the scratch key may wait at any moment.
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() -> sync.progress().lanes().get(0).phase() == SyncProgress.Phase.LIVE);

                // A key that was written again does not show that its database was spared.
                run(source, "SELECT 1", "MULTI", "FLUSHDB", "SET a 1", "EXEC");
                assertEqual(sync, source, target, 2);

                run(source, "SELECT 1", "SET c 1");
                assertEqual(sync, source, target, 2);
                try (AutoCloseable here = repeating(source, "SELECT 1", "FLUSHDB")) {
                    run(source, "SET key:2 new", "SELECT 1", "FLUSHDB");
                    assertEqual(sync, source, target, 2);
                }
            }
        }
    }

    @Test
    void aSlowRoundFindsWhatTheFeedsDidNotTell() throws InterruptedException, IOException {
        List<String> warnings = new CopyOnWriteArrayList<>();
        SyncListener listener = new SyncListener() {
            @Override
            public void keyByKey(String how) {
                warnings.add(how);
            }
        };
        // The proxy gives one key another name in the news.
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between proxy = new Between(
                        source.primary().port(),
                        () -> Between.AS_IT_IS,
                        () -> Between.exchange("invalidate\r\n*1\r\n$5\r\nquiet", "invalidate\r\n*1\r\n$5\r\nother"))) {
            run(source, "MSET quiet 1 told 1");
            SyncSettings settings = Sync.from(through(proxy, ""))
                    .to(Deployment.parse(target.uri() + Copies.SLOW))
                    .spool(spool)
                    .listener(listener)
                    .checkInterval(Duration.ofMillis(50));
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                long scans = source.primary().calls("scan");
                Awaitility.await()
                        .pollInterval(Duration.ofMillis(5))
                        .atMost(BOUND)
                        .until(() -> {
                            run(source, "INCR told");
                            return source.primary().calls("scan") > scans + 4;
                        });
                assertThat(warnings)
                        .as("after rounds that met only what was told")
                        .hasSize(1);

                run(source, "SET quiet 2");
                Awaitility.await().atMost(BOUND).until(() -> warnings.size() > 1);
                assertThat(warnings.get(1)).contains("quiet", "without a notification");
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() -> "2".equals(target.primary().command("GET", "quiet")));
                run(source, "SET quiet 3");
                assertEqual(sync, source, target, 1);
            }
        }
    }

    /** As when a key with a new, short TTL expires during the last round of a cut-over. Without a feed, nothing reports that. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aKeyThatVanishesDuringARoundIsDeletedInThatRound(boolean afterFlush) throws InterruptedException, IOException {
        AtomicBoolean vanishes = new AtomicBoolean();
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between proxy = new Between(
                        source.primary().port(),
                        () -> arrived -> {
                            if (arrived.indexOf("\r\nSCAN\r\n") >= 0 && vanishes.getAndSet(false)) {
                                run(source, "DEL session");
                            }
                            return Between.AS_IT_IS.take(arrived);
                        },
                        () -> Between.AS_IT_IS)) {
            KeywiseIT.allowAllBut(source, "-psync", KeywiseIT.NO_TRACKING);
            run(source, "MSET session 1 other 1");
            SyncSettings settings = Sync.from(
                            Deployment.parse(KeywiseIT.asCopier("redis://127.0.0.1:" + proxy.port() + Copies.SLOW)))
                    .to(Deployment.parse(target.uri() + Copies.SLOW))
                    .spool(spool);
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                if (afterFlush) { // the next round then begins with the target
                    run(source, "SELECT 1", "FLUSHDB");
                }
                vanishes.set(true);

                assertEqual(sync, source, target, 1);
                assertThat(target.primary().command("EXISTS", "session")).isEqualTo(0L);
            }
        }
    }

    @Test
    void aSourceThatWasAReplicaBetweenTwoLooksIsReadAgain() throws InterruptedException {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 50, 1);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                long dumps = source.primary().calls("dump");
                run(source, "MULTI", "REPLICAOF 127.0.0.1 " + source.primary().port(), "REPLICAOF NO ONE", "EXEC");
                assertEqual(sync, source, target, 1);
                assertThat(source.primary().calls("dump")).isGreaterThanOrEqualTo(dumps + 50);
            }
        }
    }

    private static LocalDeployment encrypted(LocalRedis plan) {
        try {
            return plan.tls(true).password("secret").start();
        } catch (LocalRedisException e) {
            assumeFalse(String.valueOf(e.getMessage()).contains("without TLS"), e.getMessage());
            throw e;
        }
    }

    @Test
    void bothSidesMayAskForTls() throws InterruptedException {
        try (LocalDeployment source = encrypted(withoutPsync().config("rdbcompression", "no"));
                LocalDeployment target = encrypted(LocalRedis.standalone())) {
            source.primary().command("SET", "a", "1");
            SyncSettings settings = Sync.from(Deployment.parse(source.uri() + "&connectTimeout=10s"))
                    .to(Deployment.parse(target.uri() + "&connectTimeout=10s"))
                    .spool(spool);
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                long scans = source.primary().calls("scan");
                source.primary().command("SETRANGE", "large", "999999", "x");
                source.primary().command("DEL", "a");
                Copies.awaitInStep(sync, BOUND);
                assertThat(target.primary().command("STRLEN", "large")).isEqualTo(1_000_000L);
                assertThat(target.primary().command("EXISTS", "a")).isEqualTo(0L);
                assertThat(source.primary().calls("scan")).as("a feed has told").isEqualTo(scans);
            }
        }
    }
}
