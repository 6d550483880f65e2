package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult.Verdict;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Named copies of several sources into one target. */
@Tag("long")
class SeveralSourcesIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final String REGISTER = MetadataKeys.UNNAMED.recordsKey();

    @TempDir
    Path spool;

    private final LocalDeployment one = start("standalone");
    private final LocalDeployment two = start("standalone");

    @AfterEach
    void stop() {
        one.close();
        two.close();
    }

    private static LocalDeployment start(String kind) {
        return (kind.equals("cluster") ? LocalRedis.cluster().shards(2).replicas(0) : LocalRedis.standalone())
                .config("repl-diskless-sync-delay", "0")
                .start();
    }

    /** A copy whose keys get its name as their prefix. */
    private SyncSettings copy(String name, LocalDeployment source, LocalDeployment target) {
        return Copies.slow(source, target, spool.resolve("spool"))
                .copyName(name)
                .mapPrefix("", name + ":");
    }

    private static Verify verify(LocalDeployment source, LocalDeployment target) {
        return Verify.between(
                        Deployment.parse(source.uri() + Copies.SLOW), Deployment.parse(target.uri() + Copies.SLOW))
                .patience(Duration.ofSeconds(1))
                .sharedTarget();
    }

    /** The target has the keys of the first source under "a:", those of the second under "b:", and no others. */
    private void awaitBoth(LocalDeployment target) {
        Awaitility.await().atMost(BOUND).untilAsserted(() -> {
            Map<String, String> expected = new TreeMap<>();
            Contents.of(one, 1, 0).forEach((key, value) -> expected.put(key.replaceFirst(" ", " a:"), value));
            Contents.of(two, 1, 0).forEach((key, value) -> expected.put(key.replaceFirst(" ", " b:"), value));
            Map<String, String> found = new TreeMap<>(Contents.of(target, 1, 0));
            found.keySet().removeIf(key -> key.contains(MetadataKeys.PREFIX) || !key.startsWith("0 "));
            expected.keySet().removeIf(key -> !key.startsWith("0 ")); // function libraries
            assertThat(found).isEqualTo(expected);
        });
    }

    private boolean hasFunctions() {
        return !String.valueOf(one.primary().command("INFO", "server")).contains("redis_version:6.");
    }

    private static String library(String name, int result) {
        return "#!lua name=" + name + "\nredis.register_function('" + name + "', function() return " + result + " end)";
    }

    private static String functions(LocalDeployment of) {
        return String.valueOf(of.primaries().get(0).command("FUNCTION", "LIST", "WITHCODE"));
    }

    private static String listed(LocalDeployment target) {
        return String.valueOf(target.primaries().get(0).command("HKEYS", REGISTER));
    }

    private static void assertRefused(SyncSettings settings, String... words) throws InterruptedException {
        assertThat(settings.preflight().obstacles().toString()).contains(words);
        assertThatThrownBy(() -> settings.start().close())
                .isInstanceOf(SyncException.class)
                .hasMessageContainingAll(words);
    }

    @ParameterizedTest
    @CsvSource({"cluster, +psync", "standalone, -psync"})
    void eachCopyTouchesOnlyItsOwnKeysUpToItsCutOver(String kind, String right) throws InterruptedException {
        try (LocalDeployment target = start(kind)) {
            one.primary().command("ACL", "SETUSER", "default", right);
            Copies.fill(one, "key:", 100, 5);
            Copies.fill(two, "key:", 100, 7);
            Copies.fill(target, "a:stale:", 10, 5);
            if (hasFunctions()) {
                one.primary().command("FUNCTION", "LOAD", library("first", 1));
                two.primary().command("FUNCTION", "LOAD", library("second", 2));
            }
            try (Sync second = Copies.inStep(copy("b", two, target), BOUND)) {
                try (Sync first = Copies.inStep(copy("a", one, target).existing(Existing.WIPE), BOUND)) {
                    awaitBoth(target);
                    if (hasFunctions()) {
                        one.primary().command("FUNCTION", "FLUSH");
                    }
                    one.primary().command("FLUSHALL");
                    Copies.fill(one, "later:", 20, 5);
                    two.primary().command("APPEND", "key:1", "more");
                    awaitBoth(target);
                    assertThat(verify(two, target).mapPrefix("", "b:").run().verdict())
                            .isEqualTo(Verdict.EQUAL);
                    Proof proof = verify(one, target).mapPrefix("", "a:").liveProof(result -> {});
                    CutOver end = first.cutOver(BOUND, proof, step -> {
                        two.primary().command("INCR", "steps");
                        Awaitility.await()
                                .atMost(BOUND)
                                .until(
                                        () -> Contents.of(target, 1, 0).get("0 b:steps"),
                                        value -> value != null
                                                && value.equals(
                                                        Contents.of(two, 1, 0).get("0 steps")));
                    });
                    assertThat(end.done()).isTrue();
                }
                assertThat(Copies.count(target, MetadataKeys.PREFIX + "a:")).isZero();
                assertThat(listed(target)).isEqualTo("[copy:b]");
                two.primary().command("SET", "last", "1");
                awaitBoth(target);
                if (hasFunctions()) {
                    assertThat(functions(target)).contains("second");
                }
                Proof proof = verify(two, target).mapPrefix("", "b:").liveProof(result -> {});
                assertThat(second.cutOver(BOUND, proof, step -> {}).done()).isTrue();
            }
            assertThat(Copies.fullCopies(two.primaries())).isEqualTo("sync_full:1");
            assertThat(Copies.count(target, MetadataKeys.PREFIX))
                    .as("the marks")
                    .isOne();
        }
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({"standalone, +psync"})
    void targetVariants(String kind, String right) throws InterruptedException {
        eachCopyTouchesOnlyItsOwnKeysUpToItsCutOver(kind, right);
    }

    @Test
    void aCopyThatCouldMeetAnotherIsRefusedUntilThatIsDropped() throws InterruptedException {
        try (LocalDeployment target = start("standalone")) {
            Copies.fill(one, "key:", 10, 5);
            Copies.fill(two, "other:", 10, 7);
            Copies.inStep(copy("a", one, target), BOUND).close();
            SyncSettings intruder = Copies.slow(two, target, spool).mapPrefix("", "a:");
            Map<String, String> before = Contents.of(target, 1, 0);
            int keys = Copies.count(target, "");
            String drop = "HDEL '" + REGISTER + "' copy:a";
            assertRefused(intruder.copyName("b"), "sync 'b'", "sync 'a'", "would both become 'a:1'", drop);
            assertRefused(intruder, "other syncs (--copy-name a)", drop);
            assertThat(Contents.of(target, 1, 0)).isEqualTo(before);
            assertThat(Copies.count(target, "")).isEqualTo(keys);

            target.primary().command(drop.replace("'", "").split(" ", -1));
            Copies.inStep(intruder.copyName("b").existing(Existing.REPLACE), BOUND)
                    .close();
            assertThat(Copies.count(target, "a:key:")).isZero();

            // If the first copy resumed from its old records, it would not bring its keys again.
            target.primary().command("HDEL", REGISTER, "copy:b");
            two.primary().command("FLUSHALL");
            try (Sync again = Copies.inStep(copy("a", one, target).existing(Existing.REPLACE), BOUND)) {
                awaitBoth(target);
                Copies.awaitInStep(again, BOUND);
            }
        }
    }

    @Test
    void aCopyWithoutANameKeepsNamedOnesOut() throws InterruptedException {
        try (LocalDeployment target = start("standalone")) {
            Copies.fill(one, "key:", 10, 5);
            Copies.inStep(Copies.slow(one, target, spool).include("key:*"), BOUND)
                    .close();
            assertRefused(copy("b", two, target), "another sync that has no name");
            assertThat(Copies.count(target, MetadataKeys.PREFIX + "b:")).isZero();
        }
    }

    @Test
    void ofCopiesThatBeginAtOnceWithTheSameKeysOnlyOneRuns() throws InterruptedException {
        ExecutorService threads = Executors.newCachedThreadPool();
        try (LocalDeployment target = start("standalone")) {
            Copies.fill(one, "key:", 10, 5);
            List<Callable<Sync>> starts = new ArrayList<>();
            for (String name : List.of("a", "b", "c", "d")) {
                starts.add(Copies.slow(one, target, spool).copyName(name)::start);
            }
            List<String> refusals = new ArrayList<>();
            for (Future<Sync> start : threads.invokeAll(starts)) {
                try {
                    start.get().close();
                } catch (ExecutionException e) {
                    refusals.add(String.valueOf(e.getMessage()));
                }
            }
            assertThat(refusals).hasSize(3).allMatch(text -> text.contains("could write the same keys"));
            assertThat(listed(target)).matches("\\[copy:.]");
        } finally {
            threads.shutdownNow();
        }
    }

    @Test
    void aKilledCopyResumesAndBothSurviveAFlushOfTheTarget() throws InterruptedException, IOException {
        try (LocalDeployment target = start("standalone")) {
            one.primary().command("RPUSH", "list", "first");
            two.primary().command("RPUSH", "list", "other");
            try (Sync second = Copies.inStep(copy("b", two, target), BOUND)) {
                Process copying = Copying.start(one.uri(), target.uri(), spool, "", "a:", "a");
                try {
                    awaitBoth(target);
                    one.primary().command("RPUSH", "list", "followed");
                    awaitBoth(target);
                    assertThatThrownBy(() -> copy("a", one, target).start().close())
                            .hasMessageContaining("under the name 'a'");
                    one.primary().command("RPUSH", "list", "while it is killed");
                } finally {
                    copying.destroyForcibly().waitFor();
                }
                one.primary().command("RPUSH", "list", "while nothing copies");
                String connections = connectionsOf("b", target);
                try (Sync first = Copies.inStep(copy("a", one, target), BOUND)) {
                    awaitBoth(target);
                    assertThat(connectionsOf("b", target)).isNotEmpty().isEqualTo(connections);
                    assertThat(Copies.fullCopies(List.of(one.primary(), two.primary())))
                            .isEqualTo("sync_full:1sync_full:1");
                    target.primary().command("FLUSHALL");
                    awaitBoth(target);
                    Awaitility.await()
                            .atMost(BOUND)
                            .untilAsserted(() -> assertThat(listed(target)).contains("copy:a", "copy:b"));
                    Copies.awaitInStep(first, BOUND);
                    Copies.awaitInStep(second, BOUND);
                }
            }
        }
    }

    private static String connectionsOf(String name, LocalDeployment target) {
        return String.join(
                " ",
                String.valueOf(target.primary().command("CLIENT", "LIST"))
                        .lines()
                        .filter(line -> line.contains(" name=lockstep-sync-" + name + ":"))
                        .map(line -> line.split(" ", -1)[0])
                        .sorted()
                        .toList());
    }

    @Test
    void aSwapOfDatabasesMovesNoRecordsOfOtherCopies() throws InterruptedException {
        try (LocalDeployment target = start("standalone")) {
            Copies.fill(one, "key:", 10, 5);
            Copies.fill(two, "key:", 10, 7);
            SyncSettings lower = Copies.slow(one, target, spool).copyName("a").databases(Set.of(0, 1));
            SyncSettings upper = Copies.slow(two, target, spool)
                    .copyName("b")
                    .databases(Set.of(0))
                    .mapDatabase(0, 2);
            try (Sync first = Copies.inStep(lower, BOUND);
                    Sync second = Copies.inStep(upper, BOUND)) {
                one.primary().command("SWAPDB", "0", "1");
                Awaitility.await().atMost(BOUND).until(() -> Copies.count(target, "key:") == 0);
                Copies.awaitInStep(first, BOUND);
                Copies.awaitInStep(second, BOUND);
                assertThat(verify(one, target).databases(Set.of(0, 1)).run().verdict())
                        .isEqualTo(Verdict.EQUAL);
                assertThat(verify(two, target)
                                .databases(Set.of(0))
                                .mapDatabase(0, 2)
                                .run()
                                .verdict())
                        .isEqualTo(Verdict.EQUAL);
                assertThat(String.valueOf(target.primary().command("INFO", "commandstats")))
                        .doesNotContain("swapdb");
            }
        }
    }

    @Test
    void aFullCopySparesTheValueThatAnotherCopyIsBuilding() throws InterruptedException {
        try (LocalDeployment target = start("standalone");
                Writer writer = new Writer(target)) {
            Copies.fill(one, "key:", 10, 5);
            writer.send("SELECT", "1");
            writer.send("SET", MetadataKeys.named("b").largeValueTempKey(0), "half");
            writer.send("SET", "stale", "1");
            writer.flush();
            SyncSettings named = Copies.slow(one, target, spool).copyName("a").existing(Existing.REPLACE);
            Copies.inStep(named.exclude("b:*"), BOUND).close();
            assertThat(String.valueOf(target.primary().command("INFO", "keyspace")))
                    .contains("db1:keys=1,");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"+psync", "-psync"})
    void onlyTheCopyThatBroughtALibraryChangesIt(String right) throws InterruptedException {
        assumeTrue(hasFunctions());
        try (LocalDeployment target = start("standalone")) {
            for (LocalDeployment source : List.of(one, two)) {
                source.primary().command("ACL", "SETUSER", "default", right);
                source.primary().command("SET", "key", "1");
                source.primary().command("FUNCTION", "LOAD", library("common", 1));
            }
            try (Sync first = Copies.inStep(copy("a", one, target), BOUND);
                    Sync second = Copies.inStep(copy("b", two, target), BOUND)) {
                two.primary().command("FUNCTION", "LOAD", "REPLACE", library("common", 2));
                Awaitility.await()
                        .atMost(BOUND)
                        .untilAsserted(() -> assertThatThrownBy(() -> second.awaitInStep(Duration.ofSeconds(1)))
                                .hasMessageContaining("function library 'common' on the target differs"));
                assertThat(functions(target)).contains("return 1");
                one.primary().command("FUNCTION", "LOAD", "REPLACE", library("common", 3));
                Awaitility.await().atMost(BOUND).until(() -> functions(target).contains("return 3"));
                Copies.awaitInStep(first, BOUND);
            }
        }
    }
}
