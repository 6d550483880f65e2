package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.command.RespSocket;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotTags;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Sources that refuse PSYNC, or offer it under another name. */
class KeywiseIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final String LIBRARY = "#!lua name=lib\nredis.register_function('f', function() return %d end)";

    /** Redis 6.2 cannot take away a single subcommand. */
    static final String NO_TRACKING = "-client +client|setname +client|id";

    @TempDir
    Path spool;

    private final List<String> warnings = new CopyOnWriteArrayList<>();
    private final SyncListener listener = new SyncListener() {
        @Override
        public void keyByKey(String how) {
            warnings.add(how);
        }
    };

    static LocalRedis withoutPsync() {
        return LocalRedis.standalone().config("rename-command", "PSYNC \"\"");
    }

    private SyncSettings between(LocalDeployment source, LocalDeployment target) {
        return Copies.slow(source, target, spool).listener(listener);
    }

    /** With a user of the source who may do all but these things. */
    private SyncSettings denied(LocalDeployment source, LocalDeployment target, String... rules) {
        allowAllBut(source, rules);
        return Sync.from(Deployment.parse(asCopier(source.uri())))
                .to(Deployment.parse(target.uri()))
                .spool(spool)
                .listener(listener);
    }

    static String asCopier(String uri) {
        return uri.replace("://", "://copier:secret@");
    }

    static void allowAllBut(LocalDeployment source, String... rules) {
        List<String> words =
                new ArrayList<>(List.of("ACL", "SETUSER", "copier", "on", ">secret", "~*", "allchannels", "+@all"));
        for (String each : rules) {
            words.addAll(List.of(each.split(" ", -1)));
        }
        source.dataNodes().forEach(node -> node.command(words.toArray(String[]::new)));
    }

    static void run(LocalDeployment deployment, String... commands) {
        try (RespSocket node = new RespSocket(deployment.primary().port())) {
            for (String command : commands) {
                node.ok(command.split(" ", -1));
            }
        }
    }

    static Map<String, String> contents(LocalDeployment deployment, int databases) {
        Map<String, String> all = Contents.of(deployment, databases, 0);
        all.keySet().removeIf(key -> key.startsWith("0 " + MetadataKeys.PREFIX));
        return all;
    }

    /** No waiting beyond awaitInStep: what it promises must hold at once. */
    static void assertEqual(Sync sync, LocalDeployment source, LocalDeployment target, int databases)
            throws InterruptedException {
        Copies.awaitInStep(sync, BOUND);
        assertThat(contents(target, databases)).isEqualTo(contents(source, databases));
    }

    private static void followsEveryKindOfChange(Sync sync, LocalDeployment source, LocalDeployment target)
            throws InterruptedException {
        assertEqual(sync, source, target, 4);
        for (String[] commands : new String[][] {
            {"SET a 1 EX 1000", "RPUSH list a b", "HSET hash f v", "SELECT 2", "SADD a x", "ZADD z 1 m"},
            {"RENAME list other", "PERSIST a", "PEXPIRE hash 900000", "PFADD hll a b"},
            {"XADD stream 1-1 f v", "XADD stream 2-1 f v"},
            {"XGROUP CREATE stream g 0", "XREADGROUP GROUP g c STREAMS stream >"},
            {"XACK stream g 1-1"},
            {"PFCOUNT hll"},
            {"PFADD hll c"},
            {"PFCOUNT hll"},
            {"SELECT 2", "MOVE z 3"},
            {"SELECT 2", "FLUSHDB"},
            {"SWAPDB 1 3"}
        }) {
            run(source, commands);
            assertEqual(sync, source, target, 4);
        }
        if (!Releases.knows(source, "FUNCTION")) {
            return;
        }
        for (int result = 1; result <= 2; result++) {
            source.primary().command("FUNCTION", "LOAD", "REPLACE", LIBRARY.formatted(result));
            assertEqual(sync, source, target, 4);
        }
        run(source, "FUNCTION DELETE lib");
        assertEqual(sync, source, target, 4);
    }

    @Test
    void trackingFollowsEveryKindOfChangeWithoutFurtherRounds() throws InterruptedException {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 300, 20);
            run(target, "SET stale 1", "SET key:1 other");
            assertThat(between(source, target)
                            .existing(Existing.REPLACE)
                            .preflight()
                            .findings())
                    .noneMatch(finding -> finding.weight() == Preflight.Weight.FAILS)
                    .anyMatch(finding -> finding.message()
                            .contains("copy key by key. Changed keys are detected with CLIENT TRACKING"));
            try (Sync sync = between(source, target).existing(Existing.REPLACE).start()) {
                followsEveryKindOfChange(sync, source, target);

                long scans = source.primary().calls("scan");
                for (int i = 0; i < 3; i++) {
                    assertThat(breakFeed(source.primary())).isTrue();
                    run(source, "INCR n");
                    assertEqual(sync, source, target, 1);
                }
                assertThat(source.primary().calls("scan")).isEqualTo(scans);
                Copies.awaitInStep(sync, BOUND);
            }
            assertThat(warnings)
                    .singleElement()
                    .asString()
                    .contains("unknown command", "consistent only after writes stop");
        }
    }

    @Tag("long")
    @Test
    void pollingWithoutABoundSucceedsAndALongerWaitAsksAgain() throws InterruptedException {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = between(source, target).start()) {
            run(source, "SET a 1");
            Awaitility.await().atMost(BOUND).until(() -> sync.awaitInStep(Duration.ZERO));
            assertThat(target.primary().command("GET", "a")).isEqualTo("1");

            // The copy answers this question while nobody waits. Only the counters tell of the swap, and late.
            sync.awaitInStep(Duration.ZERO);
            long pings = source.primary().calls("ping");
            Awaitility.await().atMost(BOUND).until(() -> source.primary().calls("ping") > pings + 8);
            run(source, "SWAPDB 0 1");
            assertEqual(sync, source, target, 2);
        }
    }

    /** Kills the oldest feed of a server; false if it has none. */
    static boolean breakFeed(LocalServer server) {
        Matcher feed = Pattern.compile("(?m)^id=(\\d+) .* name=lockstep-feed ")
                .matcher(String.valueOf(server.command("CLIENT", "LIST")));
        return feed.find() && Long.valueOf(1).equals(server.command("CLIENT", "KILL", "ID", feed.group(1)));
    }

    @Test
    @Tag("long")
    void eventsAndRoundsFollowThemToo() throws InterruptedException {
        for (String flags : List.of("EA", "")) {
            try (LocalDeployment source = LocalRedis.standalone().start();
                    LocalDeployment target = LocalRedis.standalone().start()) {
                source.primary().command("CONFIG", "SET", "notify-keyspace-events", flags);
                try (Sync sync = denied(source, target, "-psync", NO_TRACKING).start()) {
                    followsEveryKindOfChange(sync, source, target);
                }
            }
        }
        assertThat(warnings).hasSize(2);
        assertThat(warnings.get(0)).contains("Changed keys are detected with keyspace events");
        assertThat(warnings.get(1)).contains("Changed keys cannot be detected", "but must include E and A");
    }

    @Test
    @Tag("long")
    void theRightsThatTheManualNamesAreEnough() throws InterruptedException, IOException {
        String line = Files.readAllLines(Path.of("../docs/reference/permissions.md")).stream()
                .filter(each -> each.startsWith("ACL SETUSER scanner "))
                .findFirst()
                .orElseThrow();
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            String rights = line.substring(line.indexOf('+'));
            if (!Releases.knows(source, "FUNCTION")) { // the manual's row for Redis 6.2
                rights = rights.replace("+pexpiretime", "+pttl").replace("+function|list", "+time");
            }
            SyncSettings settings = denied(source, target, "-@all", rights);
            assertThat(settings.preflight().obstacles()).isEmpty();
            try (Sync sync = settings.start()) {
                followsEveryKindOfChange(sync, source, target);
            }
            assertThat(warnings).singleElement().asString().contains("detected with CLIENT TRACKING");
        }
    }

    @Test
    @Tag("long")
    void eventsThatTellOnlyOfSomeCommandsAreNotBelieved() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            run(source, "CONFIG SET notify-keyspace-events E$", "RPUSH list a");
            try (Sync sync =
                    denied(source, target, "-psync", NO_TRACKING, "-config").start()) {
                for (int i = 0; i < 4; i++) {
                    run(source, "RPUSH list b", "SET told " + i);
                    assertEqual(sync, source, target, 1);
                }
            }
        }
    }

    @Test
    @Tag("long")
    void whatChangesInAGapOrWhileTheCopyIsDownIsFound() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            run(source, "CONFIG SET notify-keyspace-events EA", "MSET a 1 b 1 c 1");
            SyncSettings settings = denied(source, target, "-psync", NO_TRACKING);
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                run(source, "MULTI", "CLIENT KILL TYPE pubsub", "DEL a", "SET b 2", "EXEC");
                assertEqual(sync, source, target, 1);

                run(target, "FLUSHALL");
                Awaitility.await().atMost(BOUND).until(() -> target.primary().command("GET", "c") != null);
                assertEqual(sync, source, target, 1);

                run(source, "CONFIG SET notify-keyspace-events E");
                for (int i = 0; i < 2; i++) {
                    run(source, "INCR b");
                    assertEqual(sync, source, target, 1);
                }
                assertThat(warnings).last().asString().contains("Changed keys cannot be detected");
            }
            run(source, "DEL b", "SET d 1");
            try (Sync sync = settings.start()) {
                assertEqual(sync, source, target, 1);
            }
        }
    }

    @Test
    @Tag("long")
    void onlyChosenKeysAreReadAtTheGivenRateEvenFromAFullSource() throws InterruptedException {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "in:", 100, 10);
            run(source, "MSET in:secret 1 out 1", "SELECT 1", "SET in:1 1", "CONFIG SET maxmemory 1");
            run(target, "MSET out own in:stale 1");
            SyncSettings chosen = between(source, target)
                    .existing(Existing.REPLACE)
                    .include("in:*")
                    .exclude("*secret")
                    .databases(Set.of(0));
            try (Sync sync = chosen.keysPerSecond(1).start()) {
                Awaitility.await().atMost(BOUND).until(() -> source.primary().calls("dump") > 0);
                assertThat(sync.awaitInStep(Duration.ofMillis(500))).isFalse();
                assertThat(source.primary().calls("dump")).isLessThan(50);
            }
            try (Sync sync = Copies.inStep(chosen, BOUND)) {
                run(source, "CONFIG SET maxmemory 0", "MSET in:new 1 out 2 in:2secret 1", "SELECT 1", "SET in:new 1");
                Copies.awaitInStep(sync, BOUND);
            }
            assertThat(contents(target, 2).keySet()).hasSize(103).contains("0 in:new", "0 in:99", "0 out", "functions");
            assertThat(target.primary().command("GET", "out")).isEqualTo("own");
        }
    }

    @Test
    @Tag("long")
    void aSourceThatHasLostItsDataDoesNotEmptyTheTarget() throws InterruptedException {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            try (Sync sync = between(source, target).start()) {
                Copies.fill(source, "key:", 50, 1);
                assertEqual(sync, source, target, 1);

                source.primary().restartEmpty();
                run(source, "SET key:1 again");
                assertThatThrownBy(() -> sync.awaitInStep(BOUND)).hasMessageContaining("has lost writes");
            }
            Copies.fill(source, "key:", 40, 2);
            try (Sync sync = between(source, target).start()) {
                assertThatThrownBy(() -> sync.awaitInStep(BOUND)).hasMessageContaining("--accept-loss");
            }
            assertThat(Copies.count(target, "key:")).isEqualTo(50);
            try (Sync sync = between(source, target).acceptLoss(Instant.now()).start()) {
                assertEqual(sync, source, target, 1);
            }
            assertThatThrownBy(() -> between(target, source).start())
                    .hasMessageContaining("is itself a copy of the target");
        }
    }

    @Test
    @Tag("long")
    void slotsMoveAndPsyncLaterTakesOverByAFullCopyForGood() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.cluster().replicas(0).start()) {
            Copies.fill(source, "key:", 2_000, 5);
            SyncSettings settings = denied(source, target, "-psync");
            try (Sync sync = settings.start()) {
                source.moveSlots(source.primary(0), source.primary(16_000), 0, 100)
                        .run();
                Copies.fill(source, "key:", 1_500, 6);
                assertEqual(sync, source, target, 1);
                assertThat(sync.progress().lanes()).hasSize(3);
            }
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:0".repeat(3));

            allowAllBut(source);
            Copies.fill(source, "key:", 1_000, 7);
            try (Sync sync = settings.start()) {
                assertEqual(sync, source, target, 1);
            }
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:1".repeat(3));

            allowAllBut(source, "-psync");
            assertThat(settings.preflight().obstacles())
                    .anyMatch(finding -> finding.message().contains("was started with PSYNC"));
            try (Sync sync = settings.start()) {
                Copies.awaitTrouble(sync, BOUND, "the user has no permission to replicate");
            }
            assertThat(warnings).hasSize(1);
        }
    }

    /** After CLIENT NO-TOUCH, Redis 8.0.2 crashes at the first read of such a key. */
    @Test
    @Tag("long")
    void readingAKeyOfAMovingSlotDoesNotCrashTheSource() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            String key = "{" + SlotTags.of(0) + "}key";
            LocalServer owner = source.primary(0);
            LocalServer other = source.primary(16_000);
            Copies.fill(source, "key:", 30, 1);
            owner.command("SET", key, "1");
            try (Sync sync = Copies.inStep(denied(source, target, "-psync"), BOUND)) {
                other.command("CLUSTER", "SETSLOT", "0", "IMPORTING", String.valueOf(owner.command("CLUSTER", "MYID")));
                owner.command("CLUSTER", "SETSLOT", "0", "MIGRATING", String.valueOf(other.command("CLUSTER", "MYID")));
                owner.command("SET", key, "2");
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() -> owner.command("GET", key)
                                .equals(target.primary().command("GET", key)));
                assertThat(Verify.between(
                                        Deployment.parse(source.uri() + Copies.SLOW),
                                        Deployment.parse(target.uri() + Copies.SLOW))
                                .run()
                                .keys())
                        .isPositive();
                assertThat(owner.command("GET", key)).isEqualTo("2");
                assertThat(sync.progress().lanes()).hasSize(3);
            }
        }
    }

    @Test
    @Tag("long")
    void aFailoverOfTheTargetIsFollowedByARound() throws InterruptedException {
        try (LocalDeployment source = withoutPsync().start();
                LocalDeployment target = LocalRedis.sentinel().replicas(1).start()) {
            Copies.fill(source, "key:", 100, 1);
            try (Sync sync = Copies.inStep(between(source, target), BOUND)) {
                target.primary().kill();
                Copies.fill(source, "key:", 200, 2);
                assertEqual(sync, source, target, 1);
            }
        }
    }

    @Test
    @Tag("long")
    void aRenamedPsyncIsUsedAndNeverShown() throws InterruptedException, IOException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between service = new Between(
                        source.primary().port(),
                        () -> Between.both(Between.exchange("PSYNC", "NOSUC"), Between.exchange("xk7hu", "PSYNC")),
                        () -> Between.AS_IT_IS)) {
            run(source, "SET a 1");
            SyncSettings through = Sync.from(Deployment.parse("redis://127.0.0.1:" + service.port() + Copies.SLOW))
                    .to(Deployment.parse(target.uri()))
                    .spool(spool)
                    .listener(listener);
            SyncSettings wrong = through.psyncCommand("xk7ha");
            assertThat(wrong.preflight().toString())
                    .contains("Correct --psync-command")
                    .doesNotContainIgnoringCase("xk7");
            assertThatThrownBy(wrong::start)
                    .hasMessageContaining("Correct --psync-command")
                    .hasMessageNotContaining("xk7");

            SyncSettings right = through.psyncCommand("xk7hu");
            Preflight checked = right.preflight();
            assertThat(checked.obstacles()).isEmpty();
            assertThat(checked.toString()).contains("will connect as a replica").doesNotContainIgnoringCase("xk7");
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:0");
            try (Sync sync = right.start()) {
                assertEqual(sync, source, target, 1);
            }
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:1");
            assertThat(warnings).isEmpty();
        }
    }

    @Test
    @Tag("long")
    void aServerThatTakesItsRenamedPsyncForSyncEndsTheCopy() {
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("rename-command", "PSYNC xk7hush")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = between(source, target).psyncCommand("xk7hush").start()) {
            assertThatThrownBy(() -> sync.awaitInStep(BOUND))
                    .hasMessageContaining("omit --psync-command")
                    .hasMessageNotContaining("xk7");
        }
    }
}
