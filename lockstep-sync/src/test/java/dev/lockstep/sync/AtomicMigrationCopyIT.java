package dev.lockstep.sync;

import static dev.lockstep.sync.MigratingCluster.STAYING_KEY;
import static dev.lockstep.sync.MigratingCluster.key;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.AtomicMigration;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.RedisClient;
import io.lettuce.core.api.sync.RedisCommands;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Copies of a cluster whose slots migrate atomically. */
@Tag("long")
@Timeout(240)
class AtomicMigrationCopyIT {

    private static final Duration BOUND = Duration.ofSeconds(90);

    /** More than the sample of an import's keys. */
    private static final int MANY_KEYS = 12_000;

    @TempDir
    Path spool;

    private Sync start(MigratingCluster source, LocalDeployment target) throws InterruptedException {
        return Copies.inStep(Copies.slow(source.redis, target, spool), BOUND);
    }

    /** Fails on close if one of the keys was written or deleted in the target, however briefly. */
    private static final class Untouched implements AutoCloseable {
        private final RedisClient client;
        private final RedisCommands<String, String> commands;

        Untouched(LocalDeployment target, List<String> keys) {
            client = RedisClient.create(target.uri());
            commands = client.connect().sync();
            // The first keys of a cleanup may be repaired.
            commands.watch(keys.stream()
                    .filter(key -> !key.startsWith(key(1, "")) && !key.startsWith(key(20, "")))
                    .limit(400)
                    .toArray(String[]::new));
        }

        @Override
        public void close() {
            try (client) {
                commands.multi();
                commands.ping();
                assertThat(commands.exec().wasDiscarded())
                        .as("a moved key was touched")
                        .isFalse();
            }
        }
    }

    private static void assertCopies(LocalServer primary, String key, LocalDeployment target) {
        String count = String.valueOf(primary.command("INCR", key));
        Awaitility.await()
                .atMost(BOUND)
                .until(() -> count.equals(target.primary().command("GET", key)));
    }

    private static void assertEndsEqual(Sync sync, MigratingCluster source, LocalDeployment target)
            throws InterruptedException {
        SyncIT.assertEqual(source.redis, target);
        Copies.awaitInStep(sync, BOUND);
        SyncIT.assertEqual(source.redis, target);
    }

    @ParameterizedTest
    @CsvSource({"0, yes", "1, no"})
    @SuppressWarnings("try")
    void cancelledAndCompletedMovesLeaveTheTargetAlone(int replicas, String cleansUpByUnlink) throws Exception {
        try (MigratingCluster source = new MigratingCluster(
                        LocalRedis.cluster().replicas(replicas).config("lazyfree-lazy-server-del", cleansUpByUnlink),
                        MANY_KEYS);
                LocalDeployment target = LocalRedis.standalone().start();
                SlotWriter load = new SlotWriter(source.redis);
                Sync sync =
                        Copies.inStep(Copies.slow(source.redis, target, spool).copyName("shop"), BOUND);
                Untouched untouched = new Untouched(target, source.restingKeys)) {
            source.forth().startHeld().cancel();
            AtomicMigration migration = source.forth().startHeld();
            assertCopies(source.to, STAYING_KEY, target);
            assertCopies(source.from, key(5, "moving"), target);
            migration.complete();
            assertCopies(source.to, key(5, "moving"), target);
            source.back().start().complete();
            assertCopies(source.from, key(5, "moving"), target);
            load.end();

            assertEndsEqual(sync, source, target);
            assertThat(source.from.calls("DUMP") + source.to.calls("DUMP")).isLessThan(100);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {400, 2 * MANY_KEYS})
    @SuppressWarnings("try")
    void deletionsJustBeforeMovesArriveAfterARestart(int keys) throws Exception {
        try (MigratingCluster source = new MigratingCluster(
                        LocalRedis.cluster().replicas(0).config("repl-backlog-size", "32mb"), keys);
                LocalDeployment target = LocalRedis.standalone().start()) {
            List<String> deleted =
                    List.of(key(0, "before"), key(1, "during"), key(20, "between"), key(30, "recreated"));
            deleted.forEach(key -> source.from.command("RPUSH", key, "old"));
            start(source, target).close();
            try (Untouched untouched = new Untouched(target, source.restingKeys)) {
                source.from.command("UNLINK", deleted.get(0));
                AtomicMigration first =
                        source.between(source.from, source.to, 0, 19).startHeld();
                source.from.command("UNLINK", deleted.get(1));
                first.complete();
                source.to.command("RPUSH", deleted.get(1), "new");
                source.from.command("UNLINK", deleted.get(3));
                source.from.command("RPUSH", deleted.get(3), "new");
                source.from.command("UNLINK", deleted.get(2));
                source.between(source.from, source.to, 20, 39).start().complete();

                try (Sync sync = start(source, target)) {
                    assertEndsEqual(sync, source, target);
                }
            }
        }
    }

    @Test
    void aRestartWithinAMoveNeedsNoFullCopy() throws Exception {
        try (MigratingCluster source = new MigratingCluster(0, 400);
                LocalDeployment target =
                        LocalRedis.cluster().shards(2).replicas(0).start();
                SlotWriter load = new SlotWriter(source.redis)) {
            AtomicMigration migration = source.forth();
            try (Sync sync = start(source, target)) {
                migration.startHeld();
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() -> String.valueOf(
                                        target.primary(0).command("HVALS", MetadataKeys.UNNAMED.recordsKey()))
                                .contains(" imports="));
                Copies.awaitInStep(sync, BOUND);
            }
            String copies = Copies.fullCopies(List.of(source.from, source.to));
            try (Sync sync = start(source, target)) {
                migration.complete();
                load.end();
                assertEndsEqual(sync, source, target);
            }
            assertThat(Copies.fullCopies(List.of(source.from, source.to))).isEqualTo(copies);
        }
    }

    @Test
    void aNewShardIsCopiedOverItsKeysWhileItImportsMore() throws Exception {
        // Without lazy freeing, each overwrite begins with an UNLINK in its transaction, which would count as a
        // deletion.
        try (MigratingCluster source = new MigratingCluster(0, 400);
                LocalDeployment target = LocalRedis.standalone()
                        .config("lazyfree-lazy-server-del", "yes")
                        .start();
                Sync sync = start(source, target)) {
            String copies = Copies.fullCopies(List.of(source.from, source.to));
            LocalServer added = source.redis.addShard();
            added.command("CONFIG", "SET", "repl-diskless-sync-delay", "3");
            long deletions = target.primary().calls("UNLINK") + target.primary().calls("DEL");
            source.between(source.from, added, 0, 19).start().complete();
            added.command("DEL", source.restingKeys.get(0)); // usually before its snapshot, so in no stream
            AtomicMigration second = source.between(source.from, added, 20, 39).startHeld();
            assertCopies(added, key(5, "moved"), target);
            second.complete();
            assertCopies(added, key(25, "moved"), target);

            assertEndsEqual(sync, source, target);
            assertThat(target.primary().calls("UNLINK") + target.primary().calls("DEL") - deletions)
                    .isOne();
            assertThat(Copies.fullCopies(List.of(source.from, source.to))).isEqualTo(copies);
        }
    }

    @Test
    void aKeyThatExpiresWhileItsNewShardIsCopiedIsRepaired() throws Exception {
        try (MigratingCluster source = new MigratingCluster(0, 40);
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync =
                        Copies.inStep(Copies.slow(source.redis, target, spool).keysPerSecond(200), BOUND)) {
            String renewed = key(25, "renewed");
            source.from.command("HSET", renewed, "old", "1");
            LocalServer added = source.redis.addShard();
            added.command("CONFIG", "SET", "repl-diskless-sync-delay", "3", "rdbcompression", "no");
            source.from.command("EXPIRE", renewed, "16"); // shorter than the throttled snapshot
            source.between(source.from, added, 0, 19).start().complete();
            added.command(
                    "EVAL",
                    "for i = 1, 5000 do redis.call('SET', KEYS[1] .. i, string.rep('x', 2000)) end",
                    "1",
                    key(0, "slow"));
            Awaitility.await().atMost(BOUND).until(() -> Copies.count(target, key(0, "slow")) > 0);

            source.between(source.from, added, 20, 39).start().complete();
            added.command("HSET", renewed, "new", "1");
            added.command("EXPIRE", renewed, "3600");

            assertEndsEqual(sync, source, target);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    @SuppressWarnings("try")
    void aShardGivesAwayItsLastSlot(int replicas) throws Exception {
        try (MigratingCluster source = new MigratingCluster(
                        LocalRedis.cluster().replicas(replicas).config("cluster-allow-replica-migration", "yes"), 400);
                LocalDeployment target = LocalRedis.standalone().start();
                SlotWriter load = new SlotWriter(source.redis);
                Sync sync = start(source, target);
                Untouched untouched = new Untouched(target, source.restingKeys)) {
            source.to.command("CONFIG", "SET", "repl-diskless-sync-delay", "5"); // the servers' default
            source.between(source.from, source.to, 0, 5460).start().complete();
            assertCopies(source.to, key(5, "moved"), target);
            load.end();

            Awaitility.await().atMost(BOUND).until(() -> sync.progress().lanes().size() == 2);
            assertEndsEqual(sync, source, target);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aFailoverWithinAMoveEndsEqual(boolean ofImporter) throws Exception {
        try (MigratingCluster source = new MigratingCluster(1, 400);
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = start(source, target)) {
            AtomicMigration migration = source.forth().startHeld();
            (ofImporter ? source.to : source.from).kill();
            migration.cancel();
            for (int slot : List.of(5, 16_000)) {
                Awaitility.await()
                        .atMost(BOUND)
                        .ignoreExceptions()
                        .until(() -> "OK".equals(source.redis.primary(slot).command("SET", key(slot, "after"), "1")));
            }

            assertEndsEqual(sync, source, target);
        }
    }

    @Test
    void slotsThatWentAwayAndBackUnseenAreCopiedAgain() throws Exception {
        try (MigratingCluster source = new MigratingCluster(0, 400);
                LocalDeployment target = LocalRedis.standalone().start()) {
            start(source, target).close();
            LocalServer added = source.redis.addShard();
            source.between(source.from, added, 0, 39).start().complete();
            added.command("RPUSH", source.restingKeys.get(0), "away");
            source.between(added, source.from, 0, 39).start().complete();

            try (Sync sync = start(source, target)) {
                assertEndsEqual(sync, source, target);
            }
        }
    }

    @Test
    void aCutOverIsRefusedWhileANewShardImports() throws Exception {
        try (MigratingCluster source = new MigratingCluster(0, 40);
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer added = source.redis.addShard();
            try (Sync sync = start(source, target)) {
                source.between(source.from, added, 0, 39).startHeld();

                assertThatThrownBy(() -> sync.cutOver(Duration.ofSeconds(10), () -> true, step -> {}))
                        .hasMessageContaining("is a new shard that is still importing slots");
                assertCopies(source.from, key(5, "after"), target);
            }
        }
    }
}
