package dev.lockstep.sync;

import static dev.lockstep.sync.MigratingCluster.key;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.SlotMove;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.RedisClient;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Keys that MIGRATE moves between the source's shards stay in a copy and in a backup. The drill's fault reshard-and-promote adds chance. */
@Timeout(240)
class MovingKeysIT {

    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final int OTHER_SLOT = 16_000;

    @TempDir
    Path temp;

    private static Deployment at(LocalDeployment deployment) {
        return Deployment.parse(Copies.slow(deployment.uri()));
    }

    /** Writes lists, which show a missed deletion once they are created again. */
    private static void fill(LocalDeployment source, int slots, int count) {
        try (Writer writer = new Writer(source)) {
            for (int i = 0; i < count; i++) {
                writer.send("RPUSH", key(i % slots, "old:" + i), "a");
            }
        }
    }

    private static long countOld(LocalDeployment target) {
        return target.primaries().stream()
                .mapToLong(server -> ((List<?>) server.command("KEYS", "*}old:*")).size())
                .sum();
    }

    private static long offsetOf(LocalServer server) {
        return new InfoText(String.valueOf(server.command("INFO", "replication"))).number("master_repl_offset", -1);
    }

    private static void openSlotZero(LocalServer from, LocalServer to) {
        to.command("CLUSTER", "SETSLOT", "0", "IMPORTING", String.valueOf(from.command("CLUSTER", "MYID")));
        from.command("CLUSTER", "SETSLOT", "0", "MIGRATING", String.valueOf(to.command("CLUSTER", "MYID")));
    }

    private static void migrate(LocalServer from, LocalServer to, int first, int count) {
        from.command(Stream.concat(
                        Stream.of("MIGRATE", "127.0.0.1", "" + to.port(), "", "0", "30000", "KEYS"),
                        IntStream.range(first, first + count).mapToObj(i -> key(0, "old:" + i)))
                .toArray(String[]::new));
    }

    private static void pushWhileImporting(LocalServer to, String key, String element) {
        RedisClient client = RedisClient.create("redis://127.0.0.1:" + to.port());
        try (StatefulRedisConnection<String, String> connection = client.connect()) {
            connection.sync().asking();
            connection.sync().rpush(key, element);
        } finally {
            client.shutdown();
        }
    }

    /** Collects the keys that are deleted in a target, except by the UNLINK in the transaction that restores them. */
    private static final class Deletions implements AutoCloseable {

        private final RedisClient client;
        private final List<String> keys = new CopyOnWriteArrayList<>();
        private final LocalServer server;

        Deletions(LocalDeployment target) {
            server = target.primary();
            server.command("CONFIG", "SET", "notify-keyspace-events", "Egl");
            client = RedisClient.create("redis://127.0.0.1:" + server.port());
            StatefulRedisPubSubConnection<String, String> connection = client.connectPubSub();
            connection.addListener(new RedisPubSubAdapter<>() {
                private String previous = "";

                @Override
                public void message(String channel, String key) {
                    if (channel.endsWith(":del")) {
                        keys.add(key);
                    } else if (channel.endsWith(":restore") && previous.equals("__keyevent@0__:del" + key)) {
                        keys.remove(keys.size() - 1);
                    }
                    previous = channel + key;
                }
            });
            connection.sync().subscribe("__keyevent@0__:del", "__keyevent@0__:restore", "__keyevent@0__:rpush");
        }

        List<String> ofOldKeys() {
            server.command("PUBLISH", "__keyevent@0__:del", "end");
            await().atMost(BOUND).until(() -> keys.remove("end"));
            return keys.stream().filter(key -> key.contains("}old:")).toList();
        }

        @Override
        public void close() {
            client.shutdown();
        }
    }

    @Test
    void aPromotionKeepsTheKeysWhoseNewShardLagsAndReportsItsTime() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(1).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer from = source.primary(0);
            LocalServer to = source.primary(OTHER_SLOT);
            fill(source, 1, 1_000);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, temp), BOUND)) {
                sync.acceptOrders(Verify.between(at(source), at(target)), CutOverListener.NONE);
                openSlotZero(from, to);
                source.replicas(to).forEach(LocalServer::pause);
                pushWhileImporting(to, key(0, "new"), "a");
                Instant written = Instant.now();
                // The old shard's copy stores a time twice, and neither may pass the write that only the new shard has.
                for (int round = 0; round < 2; round++) {
                    Object records = recordOfSlotZero(target);
                    await().atMost(BOUND).until(() -> {
                        from.command("INCR", key(1, "counter"));
                        return !records.equals(recordOfSlotZero(target));
                    });
                }
                migrate(from, to, 0, 600);
                Copies.awaitSpooled(from, key(1, "marker"), temp);
                source.servers().forEach(LocalServer::kill);

                PromotionResult result = Promotion.of(at(target)).run(line -> {});

                assertThat(result.refusals()).isEmpty();
                assertThat(countOld(target)).isEqualTo(1_000);
                assertThat(result.shards().get(0).syncedUntil()).isBefore(written);
            }
        }
    }

    private static Object recordOfSlotZero(LocalDeployment target) {
        return Objects.requireNonNull(target.primary().command("HGET", MetadataKeys.UNNAMED.recordsKey(), "1"));
    }

    @Tag("long")
    @ParameterizedTest
    @CsvSource({"1, false", "1, true", "2, false"})
    void noMovedKeyIsEverDeleted(int memberCount, boolean toNewShard) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start();
                Deletions deletions = new Deletions(target)) {
            fill(source, 40, 2_000);
            try (SlotWriter load = new SlotWriter(source);
                    Members all = new Members(Copies.slow(source, target, temp), memberCount)) {
                LocalServer from = source.primary(0);
                LocalServer to = toNewShard ? source.addShard() : source.primary(8_000);
                SourceSlotsIT.move(source, from, to, 0, 9);
                // So that a new shard's snapshot has some slots, and its stream the others.
                await().atMost(BOUND).until(() -> Copies.fullCopies(List.of(to)).equals("sync_full:" + memberCount));
                SourceSlotsIT.move(source, from, to, 10, 39);
                load.end();

                SyncIT.assertEqual(source, target);
                all.awaitInStep();
                assertThat(deletions.ofOldKeys()).isEmpty();
            }
        }
    }

    @Test
    void deletionsBeforeAndDuringAMoveAreApplied() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start();
                Deletions deletions = new Deletions(target)) {
            LocalServer from = source.primary(0);
            LocalServer to = source.primary(OTHER_SLOT);
            fill(source, 1, 100);
            Copies.inStep(Copies.slow(source, target, temp), BOUND).close();
            // No poll has seen these, so the streams alone must tell the deletions from the moves.
            from.command("DEL", key(0, "old:0"));
            from.command("RPUSH", key(0, "old:0"), "again");
            openSlotZero(from, to);
            migrate(from, to, 0, 50);
            from.command("DEL", key(0, "old:50"));
            pushWhileImporting(to, key(0, "old:50"), "elsewhere");

            try (Sync sync = Copies.slow(source, target, temp).start()) {
                from.command("DEL", key(0, "old:51"));
                migrate(from, to, 52, 8);

                await().atMost(BOUND)
                        .untilAsserted(() -> assertThat(target.primary().command("LRANGE", key(0, "old:50"), "0", "-1"))
                                .isEqualTo(List.of("elsewhere")));
                await().atMost(BOUND).until(() -> countOld(target) == 99);
                SourceSlotsIT.move(source, from, to, 0, 0);
                Copies.awaitInStep(sync, BOUND);
            }
            SyncIT.assertEqual(source, target);
            assertThat(deletions.ofOldKeys()).containsExactly(key(0, "old:0"), key(0, "old:50"), key(0, "old:51"));
        }
    }

    @Tag("long")
    @Test
    void aReplayedMoveDeletesNothing() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.cluster().replicas(0).start()) {
            LocalServer from = source.primary(0);
            LocalServer to = source.primary(OTHER_SLOT);
            fill(source, 1, 100);
            String records = MetadataKeys.UNNAMED.recordsKey();
            Object beforeMove;
            Sync first = Copies.inStep(Copies.slow(source, target, temp), BOUND);
            try (first) {
                beforeMove = target.primary(0).command("HGET", records, "1");
                openSlotZero(from, to);
                migrate(from, to, 0, 50);
                pushWhileImporting(to, key(0, "old:0"), "b");
                await().atMost(BOUND)
                        .until(() -> target.primary(0)
                                .command("LLEN", key(0, "old:0"))
                                .equals(2L));
                long offset = offsetOf(to);
                await().atMost(BOUND)
                        .until(() -> ShardRecord.parse(
                                                3,
                                                String.valueOf(target.primary(0).command("HGET", records, "3")),
                                                MetadataKeys.UNNAMED)
                                        .offset()
                                >= offset);
            }
            // As if the process had died before the old shard's copy had stored its offset.
            target.primary(0).command("HSET", records, "1", String.valueOf(beforeMove));
            Copies.simulateKill(target);

            try (Sync sync = Copies.slow(source, target, temp).start()) {
                SourceSlotsIT.move(source, from, to, 0, 0);
                Copies.awaitInStep(sync, BOUND);
            }

            SyncIT.assertEqual(source, target);
        }
    }

    @Tag("long")
    @Test
    void aSlotThatNoShardImportsDoesNotHoldUpItsShardForGood() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer from = source.primary(0);
            fill(source, 1, 10);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, temp), BOUND)) {
                from.command(
                        "CLUSTER",
                        "SETSLOT",
                        "0",
                        "MIGRATING",
                        String.valueOf(source.primary(OTHER_SLOT).command("CLUSTER", "MYID")));
                from.command("DEL", key(0, "old:0"));
                from.command("SET", key(1, "later"), "1");

                await().atMost(BOUND).until(() -> target.primary().command("GET", key(1, "later")) != null);
                from.command("CLUSTER", "SETSLOT", "0", "STABLE");

                SyncIT.assertEqual(source, target);
                Copies.awaitInStep(sync, BOUND);
            }
        }
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void everyRestorePointOfAReshardingHasAllKeys(boolean toNewShard) throws InterruptedException {
        Path folder = temp.resolve("backup");
        List<Instant> times = new ArrayList<>();
        try (LocalDeployment source =
                LocalRedis.cluster().replicas(0).links(true).start()) {
            fill(source, 2_000, 10_000);
            try (RunningBackup backup = new RunningBackup(RunningBackup.of(source, folder), folder)) {
                backup.awaitMoment();
                LocalServer from = source.primary(0);
                LocalServer to = toNewShard ? source.addShard() : source.primary(OTHER_SLOT);
                // The old shard is asked later than the new one, so that a key can leave in between.
                source.clientLink(from).slow(Duration.ofMillis(10));
                for (int slot = 0; times.size() < 8; slot++) {
                    SlotMove move = source.moveSlots(from, to, slot, slot).keysPerStep(1);
                    await().atMost(BOUND)
                            .pollDelay(Duration.ZERO)
                            .ignoreExceptions()
                            .until(move::run);
                    BackupState.of(folder)
                            .latest()
                            .filter(time -> !times.contains(time))
                            .ifPresent(times::add);
                }
            }
        }
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            for (Instant time : times) {
                target.flushAll();
                Restore.at(folder, time).to(at(target)).run();
                assertThat(countOld(target)).as("at %s", time).isEqualTo(10_000);
            }
        }
    }
}
