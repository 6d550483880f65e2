package dev.lockstep.sync;

import static dev.lockstep.sync.MigratingCluster.key;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.source.PrimaryPolls;
import dev.lockstep.sync.internal.transfer.source.PrimaryTimeline;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.sync.internal.transfer.spool.SpoolLimits;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A promotion applies the spool of a copy that is no longer running. */
@Timeout(240)
class DeadSpoolIT {

    private static final Duration BOUND = Duration.ofSeconds(90);

    @TempDir
    Path temp;

    private static Promotion promotionOf(LocalDeployment target) {
        return Promotion.of(Deployment.parse(Copies.slow(target.uri())));
    }

    private static PromotionResult run(Promotion promotion) throws InterruptedException {
        return promotion.run(line -> {});
    }

    private static Map<String, String> data(LocalDeployment deployment) {
        Map<String, String> contents = Contents.of(deployment, 1, 0);
        contents.keySet().removeIf(key -> key.startsWith("0 " + MetadataKeys.PREFIX));
        return contents;
    }

    private static void write(LocalDeployment source, int count) {
        try (Writer writer = new Writer(source)) {
            for (int i = 0; i < count; i++) {
                writer.send("SET", "session:" + i, "v", "PXAT", "4102444800000");
                writer.send("RPUSH", key(i % 20, "list:" + i % 100), "" + i);
                writer.send("DEL", "session:" + i / 2);
            }
        }
    }

    /** Waits until the spools have all writes so far, and have saved polls that are later. */
    private void awaitSpooled(LocalDeployment source) {
        for (int slot : source.primaries().size() == 1 ? List.of(100) : List.of(100, 8_000, 16_000)) {
            Copies.awaitSpooled(source.primary(slot), key(slot, "marker"), temp);
        }
        long nowNanos = System.nanoTime();
        await().atMost(BOUND).ignoreExceptions().until(() -> {
            try (Stream<Path> files = Files.walk(temp)) {
                for (Path file : files.filter(path -> path.endsWith("polls")).toList()) {
                    byte[] bytes = Files.readAllBytes(file);
                    PrimaryTimeline timeline = PrimaryPolls.decode(
                                    Arrays.copyOfRange(bytes, 8, bytes.length),
                                    System::nanoTime,
                                    System.currentTimeMillis())
                            .polls()
                            .timeline();
                    if (timeline.positionAfter(nowNanos + TimeUnit.SECONDS.toNanos(1)) == null) {
                        return false;
                    }
                }
                return true;
            }
        });
    }

    @Test
    void theSpoolIsAppliedOnlyFromTheRightDirectory() throws Exception {
        Path spool = temp.resolve("spool");
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Instant afterWrites;
            Sync sync = Copies.inStep(Copies.slow(source, target, spool).keysPerSecond(100), BOUND);
            try (sync) {
                write(source, 10_000);
                afterWrites = Instant.now();
                awaitSpooled(source);
            }
            Map<String, String> written = data(source);
            source.primary().kill();
            assertThat(data(target)).isNotEqualTo(written);

            assertThat(run(promotionOf(target).dryRun(true)).warnings())
                    .singleElement()
                    .asString()
                    .contains("--spool");
            assertThat(run(promotionOf(target).spool(temp.resolve("typo"))).refusals())
                    .singleElement()
                    .asString()
                    .contains("Cannot read the spool directory", "typo");
            assertThat(run(promotionOf(target).spool(Files.createDirectory(temp.resolve("empty"))))
                            .refusals())
                    .singleElement()
                    .asString()
                    .contains("no buffered writes", "empty");
            PromotionResult dryRun = run(promotionOf(target).spool(spool).dryRun(true));
            assertThat(dryRun.unappliedBytes()).isPositive();
            assertThat(data(target)).isNotEqualTo(written);

            PromotionResult result = run(promotionOf(target).spool(spool));

            assertThat(result.isPromoted()).isTrue();
            assertThat(result.unappliedBytes()).isZero();
            assertThat(data(target)).isEqualTo(written);
            assertThat(result.shards().get(0).syncedUntil()).isAfter(afterWrites);
        }
    }

    @Tag("long")
    @Test
    void oneUnusableSpoolIsRefusedAlthoughOthersAreUsable() throws Exception {
        Path spool = temp.resolve("spool");
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Sync sync = Copies.inStep(Copies.slow(source, target, spool).keysPerSecond(100), BOUND);
            try (sync) {
                write(source, 2_000);
                awaitSpooled(source);
            }
            Map<String, String> written = data(source);
            source.servers().forEach(LocalServer::kill);
            Promotion promotion = promotionOf(target).spool(spool);

            assertThat(run(promotion.spool(temp.resolve("typo"))).refusals())
                    .singleElement()
                    .asString()
                    .contains("Cannot read the spool directory", "typo");
            assertThat(run(promotion.spool(Files.createDirectory(temp.resolve("empty"))))
                            .refusals())
                    .singleElement()
                    .asString()
                    .contains("no buffered writes", "empty");
            try (Stream<Path> folders = Files.walk(spool)) {
                Spool locked = Spool.open(
                        folders.filter(path -> path.endsWith("shard-2"))
                                .findFirst()
                                .orElseThrow(),
                        SpoolLimits.of(1L << 30));
                try (locked) {
                    assertThat(run(promotion).refusals())
                            .singleElement()
                            .asString()
                            .contains("is in use by process")
                            .doesNotContain("another directory");
                }
            }

            assertThat(run(promotion).isPromoted()).isTrue();
            assertThat(data(target)).isEqualTo(written);
        }
    }

    @Tag("long")
    @Test
    void aRunningMemberAppliesItsOwnSpoolInASharedDirectory() throws Exception {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start();
                Members all = new Members(Copies.slow(source, target, temp).keysPerSecond(100), 2)) {
            Verify verify = Verify.between(Deployment.parse(source.uri()), Deployment.parse(target.uri()));
            all.get(0).acceptOrders(verify, CutOverListener.NONE);
            write(source, 500);
            awaitSpooled(source);
            all.get(1).close();
            Map<String, String> written = data(source);
            source.servers().forEach(LocalServer::kill);

            PromotionResult result = run(promotionOf(target).spool(temp));

            assertThat(result.refusals()).isEmpty();
            assertThat(result.warnings()).isEmpty();
            assertThat(data(target)).isEqualTo(written);
        }
    }

    @Tag("long")
    @Test
    void aSlotThatTwoRecordsListStaysCovered() throws Exception {
        String records = MetadataKeys.UNNAMED.recordsKey();
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Object beforeMove;
            Sync sync = Copies.inStep(Copies.slow(source, target, temp), BOUND);
            try (sync) {
                beforeMove = target.primary().command("HGET", records, "1");
                source.primary(0).command("SET", key(100, "written"), "1");
                SourceSlotsIT.move(source, source.primary(0), source.primary(16_000), 0, 0);
                SourceSlotsIT.awaitTaken(target, 0, 16_000);
            }
            source.servers().forEach(LocalServer::kill);
            // As if the process had died before the old shard's record, or any poll, showed the move.
            target.primary().command("HSET", records, "1", String.valueOf(beforeMove));
            try (Stream<Path> files = Files.walk(temp)) {
                for (Path file : files.filter(path -> path.endsWith("polls")).toList()) {
                    Files.delete(file);
                }
            }

            PromotionResult result = run(promotionOf(target).spool(temp));

            assertThat(result.refusals()).isEmpty();
            assertThat(result.shards()).allMatch(PromotionResult.Shard::isComplete);
        }
    }

    /** MIGRATE shifts expiry times a little. The old shard's copy restores its own while the new shard's copy writes the same keys. */
    @Tag("long")
    @Test
    void aMovedKeyDoesNotGetItsFormerExpiryTime() throws Exception {
        List<String> keys =
                IntStream.range(0, 10_000).mapToObj(i -> key(0, "session:" + i)).toList();
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Sync sync = Copies.inStep(Copies.slow(source, target, temp).keysPerSecond(100), BOUND);
            try (sync) {
                try (Writer writer = new Writer(source)) {
                    keys.forEach(key -> writer.send("SET", key, "v", "PXAT", "4102444800000"));
                }
                SourceSlotsIT.move(source, source.primary(0), source.primary(16_000), 0, 0);
                awaitSpooled(source);
            }
            Map<String, String> written = data(source);
            source.servers().forEach(LocalServer::kill);

            assertThat(run(promotionOf(target).spool(temp)).refusals()).isEmpty();

            assertThat(data(target).entrySet())
                    .hasSameSizeAs(written.entrySet())
                    .filteredOn(entry -> !entry.getValue().equals(written.get(entry.getKey())))
                    .isEmpty();
        }
    }

    @Tag("long")
    @ParameterizedTest
    @CsvSource({"1, false", "2, false", "1, true"})
    void theSpoolsOfAClusterAreAppliedInOrder(int memberCount, boolean atomically) throws Exception {
        LocalRedis cluster = LocalRedis.cluster().replicas(0);
        assumeThat(!atomically || cluster.supportsAtomicMigration()).isTrue();
        try (LocalDeployment source = cluster.start();
                LocalDeployment target = LocalRedis.cluster().replicas(0).start()) {
            Instant afterWrites;
            Members all = new Members(Copies.slow(source, target, temp).keysPerSecond(100), memberCount);
            try (all) {
                write(source, 5_000);
                source.primary(8_000).command("FLUSHALL");
                // The first and the last shard belong to the same member.
                LocalServer from = source.primary(0);
                LocalServer to = source.primary(16_000);
                if (atomically) {
                    source.moveSlots(from, to, 0, 9).atomically().start().complete();
                } else {
                    SourceSlotsIT.move(source, from, to, 0, 9);
                }
                write(source, 1_000);
                afterWrites = Instant.now();
                awaitSpooled(source);
            }
            Map<String, String> written = data(source);
            source.servers().forEach(LocalServer::kill);
            assertThat(data(target)).isNotEqualTo(written);

            PromotionResult result = run(promotionOf(target).spool(temp));

            assertThat(result.refusals()).isEmpty();
            assertThat(result.warnings()).isEmpty();
            assertThat(data(target)).isEqualTo(written);
            assertThat(result.shards())
                    .hasSize(3)
                    .allSatisfy(shard -> assertThat(shard.syncedUntil()).isAfter(afterWrites));
        }
    }
}
