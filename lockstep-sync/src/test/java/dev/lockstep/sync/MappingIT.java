package dev.lockstep.sync;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Copies in which keys get other databases or prefixes. */
@Tag("long")
class MappingIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private static LocalDeployment start(String kind) {
        return (kind.equals("cluster") ? LocalRedis.cluster().shards(2).replicas(0) : LocalRedis.standalone())
                .config("repl-diskless-sync-delay", "0")
                .start();
    }

    private static Verify verify(LocalDeployment source, LocalDeployment target) {
        return Verify.between(
                        Deployment.parse(source.uri() + Copies.SLOW), Deployment.parse(target.uri() + Copies.SLOW))
                .patience(Duration.ofSeconds(1));
    }

    /** Runs commands, separated by semicolons, on one connection to a single server. */
    private static void run(LocalDeployment server, String commands) {
        try (Writer writer = new Writer(server)) {
            for (String command : commands.split("; ", -1)) {
                writer.send(command.split(" ", -1));
            }
        }
    }

    private static Map<String, String> contents(LocalDeployment of, int databases, UnaryOperator<String> rename) {
        Map<String, String> contents = new TreeMap<>();
        Contents.of(of, databases, 0).forEach((key, value) -> {
            if (!key.contains("lockstep:ck:")) {
                contents.put(rename.apply(key), value);
            }
        });
        return contents;
    }

    /** @param rename turns "database key" of the source into that of the target */
    private static void awaitEqual(
            LocalDeployment source, int databases, UnaryOperator<String> rename, LocalDeployment target) {
        Awaitility.await()
                .atMost(BOUND)
                .untilAsserted(() ->
                        assertThat(contents(target, 1, key -> key)).isEqualTo(contents(source, databases, rename)));
    }

    @ParameterizedTest
    @CsvSource({"cluster, cluster, +psync", "cluster, cluster, -psync"})
    void aPrefixIsReplacedInTheSnapshotAndInTheStream(String from, String to, String right)
            throws InterruptedException {
        try (LocalDeployment source = start(from);
                LocalDeployment target = start(to);
                Writer writer = new Writer(source)) {
            UnaryOperator<String> rename = key -> key.replaceFirst("^0 old:", "0 new:");
            source.primaries().forEach(primary -> primary.command("ACL", "SETUSER", "default", right));
            Copies.fill(source, "old:", 200, 5);
            Copies.fill(source, "other:", 50, 5);
            Copies.fill(target, "new:stale:", 50, 5);
            SyncSettings settings =
                    Copies.slow(source, target, spool).mapPrefix("old:", "new:").existing(Existing.REPLACE);
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                writer.send("RPUSH", "old:{a}list", "3", "1", "2");
                writer.send("RENAME", "old:{a}list", "other:{a}list");
                writer.send("SORT", "other:{a}list", "STORE", "old:{a}sorted");
                writer.send("SET", "old:expiring", "1", "EX", "1000");
                writer.send("DEL", "old:7");
                writer.flush();
                awaitEqual(source, 1, rename, target);
                source.primaries().get(0).command("FLUSHALL");
                Copies.fill(source, "old:later:", 20, 5);
                awaitEqual(source, 1, rename, target);
                Copies.awaitInStep(sync, BOUND);
            }
            writer.send("APPEND", "old:later:1", "while the copy was stopped");
            writer.flush();
            try (Sync sync = settings.start()) {
                Proof proof = verify(source, target).mapPrefix("old:", "new:").liveProof(result -> {});
                assertThat(sync.cutOver(BOUND, proof, line -> {}).done()).isTrue();
            }
            awaitEqual(source, 1, rename, target);
            assertThat(Copies.fullCopies(source.primaries())).doesNotContain("sync_full:2");
        }
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({"standalone, cluster, +psync", "cluster, standalone, +psync"})
    void prefixVariants(String from, String to, String right) throws InterruptedException {
        aPrefixIsReplacedInTheSnapshotAndInTheStream(from, to, right);
    }

    @Test
    void nothingIsDoubledWhenTheCopyIsKilledAndSlotsMove() throws Exception {
        // No hash tags, so each key has another slot at the target.
        List<String> keys = IntStream.range(0, 40_000)
                .mapToObj(number -> "old:" + number)
                .filter(key -> KeySlot.of(key.getBytes(US_ASCII)) < 20)
                .toList();
        try (LocalDeployment source = start("cluster");
                LocalDeployment target = start("cluster")) {
            UnaryOperator<String> rename = key -> key.replaceFirst("^0 old:", "0 new:");
            LocalServer one = source.primary(0);
            LocalServer other = source.primary(16_000);
            keys.forEach(key -> one.command("RPUSH", key, "first"));
            Process copying = Copying.start(source.uri(), target.uri(), spool, "old:", "new:");
            try {
                awaitEqual(source, 1, rename, target);
                keys.forEach(key -> one.command("RPUSH", key, "followed"));
                awaitEqual(source, 1, rename, target);
                assertThat(source.moveSlots(one, other, 0, 9).run()).isTrue();
                push(source, keys, "while it is killed");
            } finally {
                copying.destroyForcibly().waitFor();
            }
            String copies = Copies.fullCopies(source.primaries());
            assertThat(source.moveSlots(one, other, 10, 19).run()).isTrue();
            push(source, keys, "while nothing copies");
            try (Sync sync = Copies.inStep(
                    Copies.slow(source, target, spool.resolve("spool")).mapPrefix("old:", "new:"), BOUND)) {
                push(source, keys, "last");
                Copies.awaitInStep(sync, BOUND);
                awaitEqual(source, 1, rename, target);
            }
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo(copies);
        }
    }

    private static void push(LocalDeployment source, List<String> keys, String element) {
        keys.forEach(key -> source.primary(KeySlot.of(key.getBytes(US_ASCII))).command("RPUSH", key, element));
    }

    @Test
    void aKeyThatIsRenamedFromAnExcludedOneIsReadAtTheSource() throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone")) {
            run(source, "MSET shop:a 1 draft 2");
            SyncSettings settings = Copies.slow(source, target, spool);
            try (Sync sync = Copies.inStep(settings.include("shop:*").mapPrefix("shop:", "eu:"), BOUND)) {
                run(source, "RENAME draft shop:b");
                Copies.awaitInStep(sync, BOUND);
                awaitEqual(source, 1, key -> key.replaceFirst("^0 shop:", "0 eu:"), target);
            }
        }
    }

    @Test
    void aPrefixIsRemovedAndThePatternsOfSortFollow() throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone")) {
            run(source, "MSET shop:w:a 2 shop:w:b 1 w:a left-out; RPUSH shop:list a b");
            SyncSettings settings = Copies.slow(source, target, spool);
            try (Sync sync = Copies.inStep(settings.include("shop:*").mapPrefix("shop:", ""), BOUND)) {
                run(source, "SET w:b left-out; DEL w:a; INCR shop:count");
                Awaitility.await().atMost(BOUND).until(() -> target.primary().command("GET", "count") != null);
                assertThat(target.primary().command("MGET", "w:a", "w:b")).hasToString("[2, 1]");
                assertThat(sync.progress().lanes()).hasSize(1);
            }
            target.primary().command("FLUSHALL");
            try (Sync sync = Copies.inStep(settings.mapPrefix("shop:", "eu:"), BOUND)) {
                run(source, "SORT shop:list BY shop:w:* GET # GET shop:w:* STORE shop:sorted");
                awaitEqual(source, 1, key -> key.replaceFirst("^0 shop:", "0 eu:"), target);
                run(source, "SORT shop:list BY sh* STORE shop:sorted");
                assertThatThrownBy(() -> sync.await(Duration.ofMillis(20), now -> {}))
                        .hasMessageContainingAll("SORT", "'sh*'", "--exclude");
            }
        }
    }

    @Test
    void databasesBecomeOneInACluster() throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("cluster")) {
            UnaryOperator<String> rename = key -> key.replaceFirst("^2 ", "0 ");
            run(source, "SET a 0; SELECT 2; SET b 2; RPUSH c 1 2");
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool).mapDatabase(2, 0), BOUND)) {
                run(source, "MOVE a 2; SELECT 2; COPY c d DB 0; RENAME b e; INCR e");
                awaitEqual(source, 3, rename, target);
                assertThat(verify(source, target).mapDatabase(2, 0).run().verdict())
                        .isEqualTo(VerifyResult.Verdict.EQUAL);
                run(source, "SELECT 2; FLUSHDB ASYNC; SET f 1");
                awaitEqual(source, 3, rename, target);
                run(source, "SET f 0");
                assertThatThrownBy(() -> sync.await(Duration.ofMillis(20), now -> {}))
                        .hasMessageContaining("the key 'f' exists in both databases 0 and 2");
                assertThat(contents(target, 1, key -> key).get("0 f")).contains("1");
            }
        }
    }

    @Test
    void keysThatBecomeOneAreNamedBeforeAnythingIsWritten() throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone")) {
            run(source, "MSET twice 1 new:1 1 old:1 1; SELECT 2; SET twice 2");
            run(target, "SET mine 1");
            SyncSettings settings = Copies.slow(source, target, spool)
                    .existing(Existing.WIPE)
                    .mapDatabase(2, 0)
                    .mapPrefix("old:", "new:");
            String[] named = {
                "'twice' exists in both databases 0 and 2", "'old:1' and 'new:1' would both become 'new:1'"
            };
            assertThat(settings.preflight().obstacles().toString()).contains(named);
            assertThatThrownBy(settings::start).hasMessageContainingAll(named);
            assertThat(contents(target, 1, key -> key)).containsOnlyKeys("0 mine", "functions");
        }
    }

    @Test
    void keyByKeyADatabaseGetsAnotherNumberButJoinsNoOther() throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone")) {
            run(source, "ACL SETUSER default -psync; SELECT 2; MSET a 1 b 1");
            SyncSettings settings = Copies.slow(source, target, spool).mapDatabase(2, 0);
            assertThatThrownBy(settings::start).hasMessageContainingAll("requires PSYNC", "--databases");
            try (Sync sync = Copies.inStep(settings.databases(Set.of(2)), BOUND)) {
                run(source, "SELECT 2; DEL a; INCR b");
                Copies.awaitInStep(sync, BOUND);
                assertThat(target.primary().command("MGET", "a", "b")).hasToString("[null, 2]");
            }
        }
    }

    @Test
    void verifyNamesDifferencesAsTheSourceDoes() throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone")) {
            run(source, "SELECT 3; MSET same 1 other 1 missing 1");
            run(target, "SELECT 1; MSET eu:same 1 eu:other 2 eu:extra 1 us:unrelated 1");
            VerifyResult result = verify(source, target)
                    .mapDatabase(3, 1)
                    .mapPrefix("", "eu:")
                    .run();
            assertThat(result.differences())
                    .extracting(Difference::key)
                    .contains("other", "missing", "extra")
                    .hasSize(3);
        }
    }

    @Test
    void aCopyDoesNotContinueWithAnotherMapping() throws InterruptedException {
        try (LocalDeployment source = start("standalone");
                LocalDeployment target = start("standalone")) {
            run(source, "SET a 1");
            SyncSettings settings = Copies.slow(source, target, spool);
            Copies.inStep(settings.mapPrefix("", "eu:"), BOUND).close();
            assertThatThrownBy(settings::start).hasMessageContaining("map-prefix==eu:");
        }
    }
}
