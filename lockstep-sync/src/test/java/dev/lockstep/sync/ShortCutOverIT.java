package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A cut-over that compares while writes go on. */
@Tag("long")
class ShortCutOverIT {

    private static final Duration HOLD = Duration.ofSeconds(30);
    private static final String COMPARING = "Comparing source and target while writes continue";
    private static final String PAUSING = "Pausing writes";

    @TempDir
    Path spool;

    private final List<String> reported = new CopyOnWriteArrayList<>();
    private final List<VerifyResult> results = new ArrayList<>();

    /** Runs the action each time the cut-over tells a line that begins with these words. */
    private CutOver cutOver(Sync sync, LocalDeployment source, LocalDeployment target, String at, Runnable action)
            throws InterruptedException {
        Consumer<String> steps = line -> {
            reported.add(line);
            if (line.startsWith(at)) {
                action.run();
            }
        };
        Verify verify = Verify.between(
                Deployment.parse(source.uri() + Copies.SLOW), Deployment.parse(target.uri() + Copies.SLOW));
        return sync.cutOver(HOLD, verify.liveProof(results::add), steps);
    }

    /** Each key that a comparison reads costs one TYPE. */
    private static long keysRead(LocalDeployment deployment) {
        long calls = 0;
        for (LocalServer primary : deployment.primaries()) {
            Matcher line = Pattern.compile("cmdstat_type:calls=(\\d+)")
                    .matcher(String.valueOf(primary.command("INFO", "commandstats")));
            calls += line.find() ? Long.parseLong(line.group(1)) : 0;
        }
        return calls;
    }

    /** A cut-over first asks whether it may pause, with a CLIENT PAUSE that fails. */
    private static void assertNeverPaused(LocalDeployment source) {
        assertThat(String.valueOf(source.primary().command("INFO", "commandstats"))
                        .lines())
                .filteredOn(line -> line.contains("pause"))
                .allMatch(line -> line.matches(".*:calls=(\\d+),.*failed_calls=\\1"));
    }

    private static LocalDeployment start(String kind) {
        return kind.equals("cluster")
                ? LocalRedis.cluster().shards(2).replicas(0).start()
                : LocalRedis.standalone().start();
    }

    @ParameterizedTest
    @ValueSource(strings = {"cluster"})
    void thePauseReadsOnlyTheKeysThatChangedLast(String kind) throws InterruptedException {
        try (LocalDeployment source = start(kind);
                LocalDeployment target = start(kind)) {
            Copies.fill(source, "key:", 5_000, 20);
            AtomicBoolean over = new AtomicBoolean();
            CompletableFuture<Void> load = CompletableFuture.runAsync(
                    () -> {
                        try (Writer writer = new Writer(source)) {
                            for (int i = 0; !over.get(); i++) {
                                writer.send("INCR", "hot");
                                writer.send("APPEND", "key:" + i % 100, "y");
                                writer.flush();
                            }
                        }
                    },
                    task -> new Thread(task).start());
            AtomicLong readBefore = new AtomicLong();
            try {
                try (Sync sync =
                        Copies.slow(source, target, spool).leaveSourceOpen(true).start()) {
                    CutOver end = cutOver(sync, source, target, PAUSING, () -> readBefore.set(keysRead(source)));
                    assertThat(end.done()).as(results.toString()).isTrue();
                    assertThat(readBefore.get()).isGreaterThan(5_000);
                    assertThat(keysRead(source) - readBefore.get()).isLessThan(500);
                    assertThat(results).singleElement().matches(result -> result.keys() >= 5_000);
                }
                assertThat(Contents.of(target, 1, 0)).isEqualTo(Contents.of(source, 1, 0));
                assertThat(Copies.count(target, MetadataKeys.PREFIX))
                        .as("the mark")
                        .isOne();
            } finally {
                over.set(true);
                source.primaries().forEach(primary -> primary.command("CLIENT", "UNPAUSE"));
                load.join();
            }
        }
    }

    @Tag("full")
    @ParameterizedTest
    @ValueSource(strings = {"standalone"})
    void pauseVariants(String kind) throws InterruptedException {
        thePauseReadsOnlyTheKeysThatChangedLast(kind);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            Comparing source| redis.call('SET', 'key:7', 'other')                       | 0 | key:7 | VALUE
            Pausing writes  | redis.call('SET', 'key:7', 'other')                       | 0 | key:7 | VALUE
            Pausing writes  | redis.call('DEL', 'key:7')                                | 0 | key:7 | MISSING
            Pausing writes  | redis.call('EXPIRE', 'key:7', 1000)                       | 0 | key:7 | EXPIRY
            Pausing writes  | redis.call('SELECT', 5); redis.call('SET', 'key:7', 'x')  | 5 | key:7 | EXTRA
            """)
    void aWriteOfAnotherClientAtTheTargetCallsItOff(
            String at, String script, int database, String key, Difference.Kind kind) throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone")) {
            Copies.fill(source, "key:", 100, 5);
            try (Sync sync = Copies.slow(source, target, spool).start()) {
                CutOver end =
                        cutOver(sync, source, target, at, () -> target.primary().command("EVAL", script, "0"));
                assertThat(end.done()).isFalse();
                assertThat(results.get(0).differences()).singleElement().satisfies(found -> {
                    assertThat(found.database()).isEqualTo(database);
                    assertThat(found.key()).isEqualTo(key);
                    assertThat(found.findings().get(0).kind()).isEqualTo(kind);
                });
                Releases.endPauseOfRedis6(source);
                assertThat(source.primary().command("SET", "after", "1")).isEqualTo("OK");
                assertThat(target.primary().command("EXISTS", MetadataKeys.UNNAMED.recordsKey()))
                        .isEqualTo(1L);
            }
        }
    }

    /** The target does not report an XACK, so only the source's stream can name this key. */
    @Test
    void aKeyThatOnlyTheStreamNamesIsComparedAgain() throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone")) {
            source.primary().command("XADD", "orders", "1-1", "a", "b");
            source.primary().command("XGROUP", "CREATE", "orders", "group", "0");
            try (Sync sync = Copies.slow(source, target, spool).start()) {
                CutOver end = cutOver(sync, source, target, PAUSING, () -> {
                    target.primary().command("XGROUP", "SETID", "orders", "group", "1-1");
                    source.primary().command("XGROUP", "CREATE", "orders", "second", "0");
                });
                assertThat(end.done()).isFalse();
                assertThat(results.get(0).differences())
                        .extracting(Difference::key)
                        .containsExactly("orders");
            }
        }
    }

    @Test
    void aSwapAtTheSourceMakesItCompareAgain() throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone");
                Sync sync = Copies.slow(source, target, spool).start()) {
            Copies.fill(source, "key:", 100, 5);
            AtomicBoolean once = new AtomicBoolean();
            CutOver end = cutOver(sync, source, target, COMPARING, () -> {
                if (!once.getAndSet(true)) {
                    swap(source, target);
                }
            });
            assertThat(end.done()).isTrue();
            assertThat(reported).filteredOn(line -> line.startsWith(COMPARING)).hasSize(2);
        }
    }

    @Test
    void aSourceThatKeepsSwappingIsNeverPaused() throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone");
                Sync sync = Copies.slow(source, target, spool).start()) {
            assertThatThrownBy(() -> cutOver(sync, source, target, COMPARING, () -> swap(source, target)))
                    .isInstanceOf(SyncException.class)
                    .hasMessageContainingAll("Gave up after 3 attempts", "Writes were not paused", "--compare-paused");
            assertNeverPaused(source);
        }
    }

    /** Returns when the copy has applied the swap. */
    private void swap(LocalDeployment source, LocalDeployment target) {
        String sign = "swapped " + reported.size();
        source.primary().command("SWAPDB", "1", "2");
        source.primary().command("SET", "sign", sign);
        Awaitility.await().atMost(HOLD).until(() -> sign.equals(target.primary().command("GET", "sign")));
    }

    @ParameterizedTest
    @ValueSource(strings = {"SWAPDB 1 2", "CLIENT KILL TYPE normal", "XREADGROUP GROUP group me STREAMS orders >"})
    void whatTheTargetCannotReportCallsItOff(String command) throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone")) {
            source.primary().command("XADD", "orders", "1-1", "a", "b");
            source.primary().command("XGROUP", "CREATE", "orders", "group", "0");
            try (Sync sync = Copies.slow(source, target, spool).start()) {
                assertThatThrownBy(() -> cutOver(
                                sync,
                                source,
                                target,
                                PAUSING,
                                () -> target.primary().command(command.split(" ", -1))))
                        .isInstanceOf(SyncException.class)
                        .hasMessageContaining("The source accepts writes again");
                Releases.endPauseOfRedis6(source);
                assertThat(source.primary().command("SET", "after", "1")).isEqualTo("OK");
            }
        }
    }

    /** The network takes too long for each reading of one key, and that key changes during each reading. */
    @Test
    void keysThatChangeFasterThanTheyAreComparedCauseNoPause() throws Exception {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone");
                Between slow = new Between(
                        source.primary().port(), () -> arrived -> delayed(arrived, source), () -> Between.AS_IT_IS);
                Sync sync = Copies.slow(source, target, spool).start()) {
            source.primary().command("INCR", "hot");
            Verify verify = Verify.between(
                    Deployment.parse("redis://127.0.0.1:" + slow.port() + Copies.SLOW),
                    Deployment.parse(target.uri() + Copies.SLOW));
            assertThatThrownBy(() -> sync.cutOver(HOLD, verify.liveProof(results::add), reported::add))
                    .isInstanceOf(SyncException.class)
                    .hasMessageContainingAll("Keys change faster", "Writes were not paused", "--compare-paused");
            assertNeverPaused(source);
            assertThat(reported).contains("Comparing the keys that have changed: 1 of 1 left in this round ...");
        }
    }

    /** Only the comparison is far from the source. The key changes each time that it is read. */
    @Test
    void aLargeHotKeyIsNoObstacleAtADistance() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().links(true).start();
                LocalDeployment target = start("standalone");
                Between far = new Between(
                        source.primary().port(), () -> arrived -> changing(arrived, source), () -> Between.AS_IT_IS)) {
            source.primary()
                    .command("EVAL", "for i = 1, 100000 do redis.call('ZADD', 'hot', i, 'player:' .. i) end", "0");
            source.distance(Duration.ofMillis(150));
            Deployment to = Deployment.parse(target.uri() + Copies.SLOW);
            Deployment near =
                    Deployment.parse("redis://127.0.0.1:" + source.primary().directPort() + Copies.SLOW);
            try (Sync sync = Sync.from(near).to(to).spool(spool).start()) {
                Verify verify = Verify.between(Deployment.parse("redis://127.0.0.1:" + far.port() + Copies.SLOW), to);
                assertThat(sync.cutOver(HOLD, verify.liveProof(results::add), reported::add)
                                .done())
                        .as(results::toString)
                        .isTrue();
            }
        }
    }

    private String changing(StringBuilder arrived, LocalDeployment source) {
        String request = Between.AS_IT_IS.take(arrived);
        if (request.contains("ZCARD") && reported.stream().noneMatch(line -> line.startsWith(PAUSING))) {
            source.primary().command("ZINCRBY", "hot", "1", "player:7");
        }
        return request;
    }

    private static String delayed(StringBuilder arrived, LocalDeployment source) {
        String request = Between.AS_IT_IS.take(arrived);
        if (request.contains("TYPE\r\n$3\r\nhot")) {
            source.primary().command("INCR", "hot");
            Awaitility.await().pollDelay(Duration.ofMillis(2_500)).until(() -> true);
        }
        return request;
    }

    @ParameterizedTest
    @ValueSource(strings = {"cluster"})
    void aCopyKeyByKeyIsCutOverToo(String kind) throws InterruptedException {
        try (LocalDeployment source = start(kind);
                LocalDeployment target = start("standalone");
                Writer writer = new Writer(source)) {
            source.primaries().forEach(primary -> primary.command("ACL", "SETUSER", "default", "-psync", "-sync"));
            Copies.fill(source, "key:", 500, 5);
            try (Sync sync = Copies.slow(source, target, spool).start()) {
                CutOver end = cutOver(sync, source, target, PAUSING, () -> {
                    writer.send("SET", "key:7", "the last write");
                    writer.flush();
                });
                assertThat(end.done()).as(results.toString()).isTrue();
            }
            assertThat(target.primary().command("GET", "key:7")).isEqualTo("the last write");
            assertThat(Contents.of(target, 1, 0)).isEqualTo(Contents.of(source, 1, 0));
        }
    }

    @Tag("full")
    @ParameterizedTest
    @ValueSource(strings = {"standalone"})
    void keyByKeyVariants(String kind) throws InterruptedException {
        aCopyKeyByKeyIsCutOverToo(kind);
    }

    @ParameterizedTest
    @ValueSource(strings = {"+psync", "-psync"})
    void writesThatTheUserHasStoppedMustStayStopped(String psync) throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone")) {
            source.primary().command("ACL", "SETUSER", "default", psync);
            Copies.fill(source, "key:", 100, 5);
            try (Sync sync =
                    Copies.slow(source, target, spool).writesStopped(true).start()) {
                Runnable write = () -> source.primary().command("SET", "late", "1");
                assertThatThrownBy(() -> cutOver(sync, source, target, "The target has all acknowledged", write))
                        .isInstanceOf(SyncException.class)
                        .hasMessageContaining("A client wrote to source node");
                CutOver end = cutOver(sync, source, target, PAUSING, write);
                assertThat(end.done()).isTrue();
                assertThat(end.held()).isZero();
            }
            assertThat(Contents.of(target, 1, 0)).isEqualTo(Contents.of(source, 1, 0));
            assertNeverPaused(source);
        }
    }

    @Test
    void aTargetThatRefusesTrackingIsComparedInThePause() throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone")) {
            Copies.fill(source, "key:", 100, 5);
            // Before 7.0 a user cannot be refused a single subcommand.
            target.primary()
                    .command(
                            "ACL",
                            "SETUSER",
                            "default",
                            "-client",
                            "+client|id",
                            "+client|setname",
                            "+client|list",
                            "+client|kill");
            try (Sync sync = Copies.slow(source, target, spool).start()) {
                assertThat(cutOver(sync, source, target, PAUSING, () -> {}).done())
                        .isTrue();
                assertThat(reported.get(0)).startsWith("Cannot track key changes on the target");
                Map<String, String> there = Contents.of(target, 1, 0);
                assertThat(there).isEqualTo(Contents.of(source, 1, 0));
            }
        }
    }
}
