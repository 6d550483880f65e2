package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotTags;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The promotion of a target whose source is gone. The part {@code network} adds power loss, and processes that die or hang. */
@Timeout(180)
class PromotionIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final String EXPIRY = "4102444800000";
    private static final String MARKS = MetadataKeys.cutOverMarksKey();
    private static final String REPORT = MetadataKeys.UNNAMED.promotionKey();

    @TempDir
    Path spool;

    private static Deployment at(LocalDeployment deployment) {
        return Deployment.parse(Copies.slow(deployment.uri()));
    }

    private static PromotionResult run(Promotion promotion) throws InterruptedException {
        return promotion.run(line -> {});
    }

    private static Sync takingOrders(Sync sync, LocalDeployment source, LocalDeployment target) {
        sync.acceptOrders(Verify.between(at(source), at(target)), CutOverListener.NONE);
        return sync;
    }

    /** Three commands for each number. Valkey's deletions need the source's slots to be told from a migration's cleanup. */
    private static void write(LocalDeployment source, int count) {
        try (Writer writer = new Writer(source)) {
            for (int i = 0; i < count; i++) {
                writer.send("SET", "session:" + i, "v", "PXAT", EXPIRY);
                writer.send("INCR", "counter:" + i % 50);
                writer.send("DEL", "key:" + i);
            }
        }
    }

    private static Map<String, String> data(LocalDeployment deployment) {
        Map<String, String> contents = Contents.of(deployment, 1, 0);
        contents.keySet().removeIf(key -> key.startsWith("0 " + MetadataKeys.PREFIX));
        return contents;
    }

    private static List<String> metadataKeys(List<LocalServer> servers) {
        return servers.stream()
                .flatMap(server -> ((List<?>) server.command("KEYS", "lockstep:*")).stream())
                .map(String::valueOf)
                .toList();
    }

    private static boolean hasGrace(LocalDeployment target) {
        String script = "for _, key in ipairs(redis.call('KEYS', 'session:*')) do"
                + " if redis.call('PTTL', key) > 2^49 then return 1 end end return 0";
        return Long.valueOf(1).equals(target.primary().command("EVAL", script, "0"));
    }

    private static long scans(LocalDeployment target) {
        return target.primaries().stream()
                .mapToLong(server -> server.calls("scan"))
                .sum();
    }

    private static void awaitEnd(Sync sync) {
        await().atMost(BOUND)
                .untilAsserted(() -> assertThatThrownBy(() -> sync.awaitOrderedCutOver(Duration.ZERO))
                        .hasMessageContaining("was promoted with cut-over --source-lost"));
    }

    /** Leaves a stopped copy that has lagged, so that its expiry times have grace. */
    private void stopWhileLagging(SyncSettings settings, LocalDeployment source, LocalDeployment target)
            throws InterruptedException {
        // A filter leaves a third of the writes, which must still outrun the limit on a busy machine.
        Sync sync = Copies.inStep(settings.keysPerSecond(settings.selection().isAll() ? 2_000 : 300), BOUND);
        try (sync) {
            write(source, 20_000);
            await().atMost(BOUND).until(() -> hasGrace(target));
        }
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void runningProcessesApplyTheirSpoolsAndTheTargetIsNotScanned(int memberCount)
            throws InterruptedException, IOException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.sentinel().replicas(1).start()) {
            Copies.fill(source, "key:", 500, 10);
            SyncSettings settings = Copies.slow(source, target, spool);
            Promotion promotion = Promotion.of(DocumentedUsers.createAtTarget(target, "copier"));
            PromotionResult result;
            try (Members all = new Members(settings.keysPerSecond(1_500 / memberCount), memberCount)) {
                all.each().forEach(sync -> takingOrders(sync, source, target));
                Instant beforeLastWrites = Instant.now();
                write(source, 10_000);
                Map<String, String> written = data(source);
                await().atMost(BOUND).until(() -> hasGrace(target));
                source.servers().forEach(LocalServer::pause);
                assertThat(Copies.count(target, "session:")).isLessThan(10_000);
                long scansBefore = scans(target);

                result = run(promotion);

                assertThat(result.refusals()).isEmpty();
                assertThat(metadataKeys(target.replicas())).contains(MARKS);
                assertThat(scans(target)).isEqualTo(scansBefore);
                assertThat(data(target)).isEqualTo(written);
                assertThat(result.shards())
                        .hasSize(3)
                        .allSatisfy(shard -> assertThat(shard.syncedUntil()).isAfter(beforeLastWrites));
                source.servers().forEach(LocalServer::resume);
                all.each().forEach(PromotionIT::awaitEnd);
            }
            PromotionResult repeated = run(promotion);
            assertThat(repeated)
                    .usingRecursiveComparison()
                    .ignoringFields("warnings")
                    .isEqualTo(result);
            assertThat(repeated.warnings()).singleElement().asString().contains("was already promoted");
            assertThatThrownBy(settings::start).hasMessageContaining("--overwrite-cut-over " + result.promotedAt());
            await().atMost(BOUND)
                    .untilAsserted(() ->
                            assertThat(metadataKeys(target.primaries())).containsExactlyInAnyOrder(MARKS, REPORT));
        }
    }

    @Tag("long")
    @Test
    void aCopyAppliesItsSpoolAndRestoresExpiryTimesWhileItsSourceClusterIsDown() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Sync sync = Copies.inStep(Copies.slow(source, target, spool).keysPerSecond(2_000), BOUND);
            try (sync) {
                try (Writer writer = new Writer(source)) {
                    for (int i = 0; i < 20_000; i++) {
                        writer.send("SET", "session:" + i, "v", "PXAT", EXPIRY);
                    }
                }
                await().atMost(BOUND).until(() -> hasGrace(target));
                source.servers().forEach(LocalServer::kill);

                await().atMost(BOUND)
                        .until(() -> String.valueOf(target.primary().command("HVALS", "lockstep:ck:{1bz}:lanes"))
                                        .split("phase=LIVE", -1)
                                        .length
                                == 4);
            }
            assertThat(Copies.count(target, "session:")).isEqualTo(20_000);
            assertThat(hasGrace(target)).isFalse();
        }
    }

    @Test
    void aStoppedCopyGetsItsTrueExpiryTimesAndTheWayBackIsOpen() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool);
            stopWhileLagging(settings, source, target);
            target.primary().command("SADD", "lockstep:ck:{1bz}:doubts", "1 0 session:0");
            Object before = target.primary().command("INFO", "persistence");

            PromotionResult dryRun = run(Promotion.of(at(target)).dryRun(true));
            assertThat(changes(target.primary().command("INFO", "persistence"))).isEqualTo(changes(before));
            assertThat(dryRun.isPromoted()).isFalse();

            PromotionResult result = run(Promotion.of(at(target)));
            assertThat(result.isPromoted()).isTrue();
            assertThat(result.source()).endsWith(":" + source.primary().port());
            assertThat(result.shards()).isEqualTo(dryRun.shards());
            assertThat(result.keysAwaitingRepair()).isEqualTo(1);
            assertThat(data(source).entrySet())
                    .containsAll(data(target).entrySet().stream()
                            .filter(key -> key.getKey().startsWith("0 session:"))
                            .toList());

            target.primary().command("SET", "new", "1");
            Copies.inStep(Copies.slow(target, source, spool).existing(Existing.REPLACE), BOUND)
                    .close();
            assertThat(data(source)).isEqualTo(data(target)).containsKey("0 new");
        }
    }

    @Tag("long")
    @Test
    void aNewCopyWaitsOutThePauseOfItsTarget() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 10, 10);
            Deployment impatient =
                    at(target).toBuilder().timeout(Duration.ofSeconds(4)).build();
            target.primary().command("CLIENT", "PAUSE", "10000", "WRITE");

            Copies.inStep(Sync.from(at(source)).to(impatient).spool(spool), BOUND)
                    .close();

            assertThat(Copies.count(target, "key:")).isEqualTo(10);
        }
    }

    @Test
    void aStoredReportStaysReadable() throws InterruptedException {
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            target.primary().command("HSET", MARKS, "everything", "2020-01-05T03:00:00Z  10.0.0.1:7000");
            String shards = "0-99,200-16383 2020-01-05T02:59:01.250Z \n100-199  the full copy has not finished";
            target.primary()
                    .command(
                            "HSET",
                            REPORT,
                            "time",
                            "2020-01-05T03:00:00Z",
                            "shards",
                            shards,
                            "pending",
                            "EXPIRY_TIMES");
            target.primary()
                    .command(
                            "SET",
                            "{" + SlotTags.of(100) + "}",
                            "v",
                            "PXAT",
                            Long.toString(Long.parseLong(EXPIRY) + (1L << 50)));

            PromotionResult result = run(Promotion.of(at(target)));

            assertThat(result.promotedAt()).isEqualTo("2020-01-05T03:00:00Z");
            assertThat(result.shards())
                    .containsExactly(
                            new PromotionResult.Shard(
                                    List.of(new SlotRange(0, 99), new SlotRange(200, 16_383)),
                                    Instant.parse("2020-01-05T02:59:01.250Z"),
                                    ""),
                            new PromotionResult.Shard(
                                    List.of(new SlotRange(100, 199)), null, "the full copy has not finished"));
            assertThat((Long) target.primary().command("PTTL", "{" + SlotTags.of(100) + "}"))
                    .isBetween(1L, Long.parseLong(EXPIRY));
            assertThat(run(Promotion.of(at(target))).refusals())
                    .singleElement()
                    .asString()
                    .contains("is not a standby");
        }
    }

    private static String changes(Object info) {
        return String.valueOf(info)
                .lines()
                .filter(line -> line.startsWith("rdb_changes_since_last_save"))
                .findFirst()
                .orElseThrow();
    }

    /** The first refused command ends the run: before the mark, or at one of the steps after it. */
    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {"exec", "scan", "pexpireat", "unlink"})
    void aRunThatEndsEarlyCanBeRepeated(String refusedCommand) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            stopWhileLagging(Copies.slow(source, target, spool), source, target);
            Promotion promotion = Promotion.of(at(target));
            List<PromotionResult.Shard> shards = run(promotion.dryRun(true)).shards();

            target.primary().command("ACL", "SETUSER", "default", "-" + refusedCommand);
            assertThatThrownBy(() -> run(promotion)).hasMessageContaining("'" + refusedCommand + "'");
            target.primary().command("ACL", "SETUSER", "default", "+@all");
            assertThat(run(promotion.dryRun(true)).isPromoted()).isFalse();

            PromotionResult result = run(promotion);
            assertThat(result.isPromoted()).isTrue();
            assertThat(result.shards()).isEqualTo(shards);
            assertThat(hasGrace(target)).isFalse();
            assertThat(metadataKeys(target.primaries())).containsExactlyInAnyOrder(MARKS, REPORT);
        }
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {"PSYNC", "KEY_BY_KEY"})
    void aSourceThatAnswersIsRefusedUnlessItIsIgnored(Way way) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 100, 10);
            Promotion promotion = Promotion.of(at(target));
            try (Sync sync = takingOrders(
                    Copies.inStep(Copies.slow(source, target, spool).way(way), BOUND), source, target)) {
                PromotionResult refused = run(promotion);
                assertThat(refused.isPromoted()).isFalse();
                assertThat(refused.refusals()).singleElement().asString().contains("--ignore-live-source");

                Instant beforeLastWrites = Instant.now();
                write(source, 100);
                await().atMost(BOUND).until(() -> {
                    source.primary().command("SET", "heartbeat", "1");
                    return Objects.requireNonNullElse(
                                    run(promotion.dryRun(true)).shards().get(0).syncedUntil(), Instant.EPOCH)
                            .isAfter(beforeLastWrites.plusSeconds(1));
                });
                assertThat(run(promotion.ignoreLiveSource(true)).isPromoted()).isTrue();
                Map<String, String> promoted = data(target);
                assertThat(promoted).isEqualTo(data(source));

                Copies.fill(source, "late:", 10, 10);
                awaitEnd(sync);
                assertThat(data(target)).isEqualTo(promoted);
            }
        }
    }

    @Tag("long")
    @Test
    void membersThatCopyKeyByKeyAreReportedByTheirSlots() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target =
                        LocalRedis.cluster().shards(2).replicas(0).start()) {
            write(source, 300);
            Map<String, String> written = data(source);
            try (Members all = new Members(Copies.slow(source, target, spool).way(Way.KEY_BY_KEY), 2)) {
                takingOrders(all.get(0), source, target);
                source.servers().forEach(LocalServer::kill);
                all.get(1).close();

                PromotionResult result = run(Promotion.of(at(target)));

                assertThat(result.isPromoted()).isTrue();
                assertThat(result.shards())
                        .extracting(PromotionResult.Shard::slots)
                        .containsExactlyInAnyOrder(
                                all.get(0).slots(), all.get(1).slots());
                awaitEnd(all.get(0));
            }
            assertThat(data(target)).isEqualTo(written);
        }
    }

    @Tag("long")
    @Test
    void aSpoolThatNeedsTheSourceIsRefusedUnlessItIsAccepted() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster()
                        .replicas(0)
                        .config("rename-command", "APPEND renamed")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = takingOrders(
                        Copies.inStep(Copies.slow(source, target, spool).keysPerSecond(3_000), BOUND),
                        source,
                        target)) {
            write(source, 10_000);
            source.primary(0).command("renamed", "{1bz}", "x"); // sync asks which command that is
            Copies.awaitSpooled(source.primary(0), "{1bz}spooled-marker", spool);
            await().atMost(BOUND).until(() -> hasGrace(target));
            source.servers().forEach(LocalServer::kill);
            Promotion promotion = Promotion.of(at(target));

            PromotionResult refused = run(promotion);
            assertThat(refused.refusals()).singleElement().asString().contains("spool", "--accept-incomplete");

            PromotionResult accepted = run(promotion.acceptIncomplete(true));
            assertThat(accepted.isPromoted()).isTrue();
            assertThat(accepted.unappliedBytes()).isPositive();
            assertThat(hasGrace(target)).isFalse();
            awaitEnd(sync);
        }
    }

    @Tag("long")
    @Test
    void aFullCopyFinishesFromTheSpoolWhileASecondCommandWaitsToo() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 500, 10);
            Map<String, String> written = data(source);
            Copies.fill(target, "stale:", 10_000, 10); // their removal outlasts the timeout for a stalled copy
            try (Sync sync = takingOrders(
                    Copies.slow(source, target, spool)
                            .keysPerSecond(500)
                            .existing(Existing.REPLACE)
                            .start(),
                    source,
                    target)) {
                await().atMost(BOUND).until(() -> Copies.count(target, "key:") == 500);
                source.primary().kill();
                FutureTask<PromotionResult> second = new FutureTask<>(() -> run(Promotion.of(at(target))));
                new Thread(second).start();

                PromotionResult first = run(Promotion.of(at(target)));

                assertThat(first.isPromoted()).isTrue();
                assertThat(second.get().promotedAt()).isEqualTo(first.promotedAt());
                assertThat(second.get().shards()).isEqualTo(first.shards());
                assertThat(data(target)).isEqualTo(written);
                awaitEnd(sync);
            }
        }
    }

    @Tag("long")
    @Test
    void aSourceThatRefusesThePasswordIsNotLost() throws InterruptedException, IOException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Sync.from(DocumentedUsers.create(source, "copier"))
                    .to(at(target))
                    .spool(spool);
            Sync sync = takingOrders(Copies.inStep(settings, BOUND), source, target);
            try (sync) {
                source.primary().command("ACL", "SETUSER", "copier", "off");
                source.primary().command("CLIENT", "KILL", "USER", "copier");

                assertThat(run(Promotion.of(at(target))).refusals())
                        .singleElement()
                        .asString()
                        .contains("The source is still at least partly reachable", "authentication failed");
            }
        }
    }

    @Test
    void aTargetInImportModeIsPromotedWithAWarning() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            assumeThat((List<?>) target.primary().command("CONFIG", "GET", "import-mode"))
                    .isNotEmpty();
            target.primary().command("CONFIG", "SET", "import-mode", "yes");
            Copies.inStep(Copies.slow(source, target, spool), BOUND).close();

            PromotionResult result = run(Promotion.of(at(target)));

            assertThat(result.isPromoted()).isTrue();
            assertThat(result.warnings())
                    .satisfiesExactly(
                            warning -> assertThat(warning).contains("import-mode"),
                            warning -> assertThat(warning).contains("--spool"));
        }
    }

    @Tag("long")
    @Test
    void aCopyThatDoesNotAnswerIsNotTakenForDead() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
            assertThat(run(Promotion.of(at(target))).refusals())
                    .singleElement()
                    .asString()
                    .contains("process " + ProcessHandle.current().pid(), "--ignore-live-source");
            Copies.awaitInStep(sync, BOUND);
        }
    }

    @Test
    void anUnfinishedFullCopyIsRefusedUnlessItIsAccepted() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            write(source, 5_000);
            Promotion promotion = Promotion.of(at(target));
            assertThatThrownBy(() -> run(promotion)).hasMessageContaining("The target has no synced copy");
            Sync sync = Copies.slow(source, target, spool).keysPerSecond(100).start();
            try (sync) {
                await().atMost(BOUND).until(() -> hasGrace(target));
            }

            PromotionResult refused = run(promotion);
            assertThat(refused.refusals()).singleElement().asString().contains("--accept-incomplete");
            assertThat(refused.source()).endsWith(":" + source.primary().port());
            assertThat(refused.shards())
                    .containsExactly(
                            new PromotionResult.Shard(List.of(SlotRange.ALL), null, "the full copy has not finished"));
            assertThat(metadataKeys(target.primaries())).doesNotContain(MARKS);

            assertThat(run(promotion.acceptIncomplete(true)).isPromoted()).isTrue();
            assertThat(hasGrace(target)).isFalse();
        }
    }

    @Tag("long")
    @ParameterizedTest
    @CsvSource({"maxmemory, 5mb, OOM, maxmemory", "min-replicas-to-write, 2, NOREPLICAS, rejects writes"})
    void aTargetThatRefusesWritesIsRefusedWhileTheCopyKeepsItsSpool(
            String setting, String value, String error, String refusal) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = takingOrders(Copies.inStep(Copies.slow(source, target, spool), BOUND), source, target)) {
            target.primary().command("CONFIG", "SET", setting, value);
            Copies.fill(source, "key:", 1_000, 10_000);
            Copies.awaitTrouble(sync, BOUND, error);
            Copies.awaitSpooled(source.primary(), "spooled-marker", spool);
            source.primary().kill();
            Promotion promotion = Promotion.of(at(target)).acceptIncomplete(true);

            assertThat(run(promotion).refusals()).singleElement().asString().contains(refusal);

            target.primary().command("CONFIG", "SET", setting, "0");
            target.primary().command("DEL", MetadataKeys.UNNAMED.leaseOwnerKey()); // as after a longer outage
            assertThat(run(promotion).isPromoted()).isTrue();
            assertThat(Copies.count(target, "key:")).isEqualTo(1_000);
        }
    }

    @Tag("long")
    @Test
    void aCopyThatLosesItsLeaseDuringTheDrainStillAppliesItsSpool() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = takingOrders(
                        Copies.inStep(Copies.slow(source, target, spool).keysPerSecond(200), BOUND), source, target)) {
            Copies.fill(source, "key:", 3_000, 10);
            await().atMost(BOUND).until(() -> Copies.count(target, "key:") > 200);
            source.primary().pause();
            FutureTask<PromotionResult> promotion = new FutureTask<>(() -> run(Promotion.of(at(target))));
            new Thread(promotion).start();
            await().atMost(BOUND)
                    .until(() ->
                            "DRAIN".equals(target.primary().command("GET", MetadataKeys.UNNAMED.drainRequestKey())));
            assertThat(Copies.count(target, "key:")).isLessThan(3_000);

            target.primary().command("DEL", MetadataKeys.UNNAMED.leaseOwnerKey());

            assertThat(promotion.get().isPromoted()).isTrue();
            assertThat(Copies.count(target, "key:")).isEqualTo(3_000);
            awaitEnd(sync);
        }
    }

    @Tag("long")
    @Test
    void aNamedCopyIsPromotedBesideOneThatGoesOn() throws InterruptedException {
        try (LocalDeployment shop = LocalRedis.standalone().start();
                LocalDeployment blog = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings ofShop =
                    Copies.slow(shop, target, spool).copyName("shop").include("session:*");
            try (Sync ofBlog = Copies.inStep(
                    Copies.slow(blog, target, spool).copyName("blog").mapPrefix("", "blog:"), BOUND)) {
                stopWhileLagging(ofShop, shop, target);
                assertThatThrownBy(() -> run(Promotion.of(at(target)))).hasMessageContaining("blog, shop");

                PromotionResult result = run(Promotion.of(at(target)).copyName("shop"));
                Instant time = Objects.requireNonNull(result.promotedAt());
                assertThat(result.warnings())
                        .satisfiesExactly(
                                warning -> assertThat(warning).contains("include=session:"),
                                warning -> assertThat(warning).contains("--spool"));

                assertThat(hasGrace(target)).isFalse();
                assertThatThrownBy(ofShop::start).hasMessageContaining("--overwrite-cut-over");
                Copies.fill(blog, "post:", 10, 10);
                await().atMost(BOUND).until(() -> Copies.count(target, "blog:") == 10);
                Copies.awaitInStep(ofBlog, BOUND);

                Copies.inStep(ofShop.overwriteCutOver(time), BOUND).close();
                assertThat(Copies.count(target, "session:")).isEqualTo(20_000);
                assertThat(metadataKeys(target.primaries())).noneMatch(key -> key.endsWith(":promotion"));
            }
        }
    }
}
