package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.format.internal.command.Resp;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.Link;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.target.ExpiryGrace;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Copies and backups whose writes are delayed before they reach the spool, or after it. */
@Tag("long")
class LagIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final String SHORT_TTL = "2500";
    private static final String LONG_TTL = "3600000";

    /** Where the writes wait. */
    enum Place {
        REPLICA,
        SOURCE_LINK,
        SPOOL,
        TARGET_LINK;

        /** Holds the writes until the returned action is run. */
        Runnable hold(LocalDeployment source, LocalDeployment target) {
            return switch (this) {
                case REPLICA -> pause(source.replicas());
                case SOURCE_LINK -> cut(source);
                case SPOOL -> pause(target.primaries());
                case TARGET_LINK -> cut(target);
            };
        }
    }

    @TempDir
    Path folder;

    private final List<String> warnings = new CopyOnWriteArrayList<>();
    private final SyncListener listener = new SyncListener() {
        @Override
        public void leftOut(String message) {
            warnings.add(message);
        }
    };

    private static Runnable pause(List<LocalServer> nodes) {
        nodes.forEach(node -> node.command("CLIENT", "PAUSE", "600000", "WRITE"));
        return () -> nodes.forEach(node -> node.command("CLIENT", "UNPAUSE"));
    }

    private static Runnable cut(LocalDeployment side) {
        List<Link> links = side.dataNodes().stream().map(side::clientLink).toList();
        links.forEach(Link::cut);
        return () -> links.forEach(Link::heal);
    }

    private static LocalDeployment startWithReplica() {
        LocalDeployment source = LocalRedis.standalone()
                .links(true)
                .config("repl-diskless-sync-delay", "0")
                .start();
        source.addReplica();
        return source;
    }

    private static LocalDeployment startTarget(int shards) {
        return (shards == 0
                        ? LocalRedis.standalone()
                        : LocalRedis.cluster().shards(shards).replicas(0))
                .links(true)
                .start();
    }

    private static void await(Callable<Boolean> condition) {
        Awaitility.await().atMost(BOUND).pollInterval(Duration.ofMillis(20)).until(condition);
    }

    private static void run(LocalDeployment source, String... commands) {
        LocalServer primary = source.primary();
        for (String command : commands) {
            primary.command(command.split(" "));
        }
    }

    private static SyncProgress.Lane lane(Sync sync) {
        return sync.progress().lanes().get(0);
    }

    /** Writes keys that expire soon, and waits until the target has them with those times. */
    private static void writeShortLived(LocalDeployment source, LocalDeployment target) {
        await(() -> {
            run(source, "HSET session user ann", "SET counter 41", "SADD tags a", "SET draft a", "SET last 1");
            Stream.of("session", "counter", "tags", "draft", "last")
                    .forEach(key -> run(source, "PEXPIRE " + key + " " + SHORT_TTL));
            Thread.sleep(100);
            LocalServer node =
                    target.primaries().size() > 1 ? target.primary(KeySlot.of(Resp.ascii("last"))) : target.primary();
            return (Long) node.command("PTTL", "last") / 1_000 == 2;
        });
    }

    /** None of these commands fails or reports anything unusual if its key has expired. */
    private static void useAndRenew(LocalDeployment source) {
        run(
                source,
                "HSET session seen 1",
                "PEXPIRE session " + LONG_TTL,
                "INCR counter",
                "PEXPIRE counter " + LONG_TTL,
                "SUNIONSTORE union tags other",
                "APPEND draft b",
                "RENAME draft page",
                "PEXPIRE page " + LONG_TTL);
    }

    private static void awaitExpired(LocalDeployment target) {
        await(() -> Copies.count(target, "last") == 0);
    }

    private static long fullCopies(LocalDeployment source) {
        return source.dataNodes().stream()
                .mapToLong(node -> new InfoText(String.valueOf(node.command("INFO", "stats"))).number("sync_full", 0))
                .sum();
    }

    @ParameterizedTest
    @CsvSource({"REPLICA, 0", "REPLICA, 3", "SOURCE_LINK, 0", "SPOOL, 0", "TARGET_LINK, 3"})
    void lagIsReportedAndRenewedKeysEndEqual(Place place, int targetShards) throws InterruptedException {
        try (LocalDeployment source = startWithReplica();
                LocalDeployment target = startTarget(targetShards);
                Sync sync = Copies.inStep(Copies.slow(source, target, folder), BOUND)) {
            long fullCopies = fullCopies(source);
            writeShortLived(source, target);

            Runnable release = place.hold(source, target);
            useAndRenew(source);
            awaitExpired(target);
            await(() -> lane(sync).lagMillis() > 2_000 && lane(sync).phase() == SyncProgress.Phase.CATCH_UP);
            release.run();

            SyncIT.assertEqual(source, target);
            Copies.awaitInStep(sync, BOUND);
            assertThat(fullCopies(source)).isEqualTo(fullCopies);
        }
    }

    @Test
    void aWriteJustBeforeTheExpiryIsRepairedWhileTheCopyIsLive() throws InterruptedException {
        try (LocalDeployment source = startWithReplica();
                LocalDeployment target = startTarget(0);
                Sync sync = Copies.inStep(Copies.slow(source, target, folder), BOUND)) {
            source.link(source.primary(), source.replicas().get(0)).slow(Duration.ofMillis(300));
            run(source, "SET counter 41 PX 200", "INCR counter", "PEXPIRE counter " + LONG_TTL);

            SyncIT.assertEqual(source, target);
            Copies.awaitInStep(sync, BOUND);
        }
    }

    @Test
    void aCopyThatKeepsLaggingRepairsWithGrace() throws InterruptedException {
        try (LocalDeployment source = startWithReplica();
                LocalDeployment target = startTarget(0);
                Sync sync = Copies.inStep(Copies.slow(source, target, folder), BOUND)) {
            writeShortLived(source, target);
            Link replication = source.link(source.primary(), source.replicas().get(0));
            replication.slow(Duration.ofSeconds(3));
            useAndRenew(source);

            await(() -> {
                run(source, "INCR writes");
                return target.primary()
                                .command("HLEN", "session")
                                .equals(source.primary().command("HLEN", "session"))
                        && ExpiryGrace.hasGrace((Long) target.primary().command("PTTL", "session"));
            });
            replication.heal();

            SyncIT.assertEqual(source, target);
            Copies.awaitInStep(sync, BOUND);
        }
    }

    @Test
    void aRepairThatTakesLongerThanTheTtlEnds() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = startTarget(0)) {
            source.primary()
                    .command("EVAL", "for i = 1, 100000 do redis.call('ZADD', 'online', i, 'user:' .. i) end", "0");
            try (Sync sync = Copies.inStep(Copies.slow(source, target, folder).bytesPerSecond(600_000), BOUND)) {
                ScheduledExecutorService application = Executors.newSingleThreadScheduledExecutor();
                try {
                    application.scheduleWithFixedDelay(
                            () -> run(source, "PEXPIRE online " + SHORT_TTL), 0, 50, TimeUnit.MILLISECONDS);
                    await(() -> (Long) target.primary().command("PTTL", "online") / 1_000 == 2);
                    Runnable release = pause(target.primaries());
                    await(() -> Copies.count(target, "online") == 0);
                    release.run();

                    await(() -> target.primary().command("ZCARD", "online").equals(100_000L)
                            && lane(sync).phase() == SyncProgress.Phase.LIVE);
                } finally {
                    application.shutdownNow();
                }
            }
        }
    }

    @Test
    void aTimeThatMeansNeverIsCopiedAsItIs() throws InterruptedException {
        String never = " PXAT " + ((1L << 53) - 1);
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = startTarget(0)) {
            run(source, "SET in-snapshot 1" + never);
            Copies.inStep(Copies.slow(source, target, folder), BOUND).close();
            run(source, "SET in-backlog 1" + never);
            Copies.inStep(Copies.slow(source, target, folder), BOUND).close();

            assertThat(Copies.count(target, "in-")).isEqualTo(2);
            SyncIT.assertEqual(source, target);
        }
    }

    @Test
    void copiesAndBackupsOfALaggingStandbyGetTrueExpiryTimes(@TempDir Path archive) throws InterruptedException {
        long expireAtMillis = System.currentTimeMillis() + Long.parseLong(LONG_TTL);
        String withGrace = " held PXAT " + ExpiryGrace.withGrace(expireAtMillis);
        try (LocalDeployment standby = LocalRedis.standalone().start();
                LocalDeployment copy = LocalRedis.standalone().start();
                LocalDeployment restored = LocalRedis.standalone().start()) {
            run(standby, "SET in-snapshot" + withGrace);
            try (RunningBackup running = new RunningBackup(RunningBackup.of(standby, archive), archive)) {
                running.awaitMoment();
                Copies.inStep(Copies.slow(standby, copy, folder), BOUND).close();
                run(standby, "SET in-stream" + withGrace);
                Copies.inStep(Copies.slow(standby, copy, folder), BOUND).close();
                Restore.at(archive, running.awaitMoment())
                        .to(Deployment.parse(Copies.slow(restored.uri())))
                        .run();
            }

            for (String key : List.of("in-snapshot", "in-stream")) {
                assertThat((Long) copy.primary().command("PTTL", key)).isBetween(1L, 2 * Long.parseLong(LONG_TTL));
                assertThat((Long) restored.primary().command("PTTL", key)).isBetween(1L, 2 * Long.parseLong(LONG_TTL));
            }
        }
    }

    @Test
    void aSourceThatDiesWhileTheCopyLagsLeavesTrueExpiryTimes() throws InterruptedException {
        try (LocalDeployment source = startWithReplica();
                LocalDeployment target = startTarget(0);
                Sync sync = Copies.inStep(Copies.slow(source, target, folder), BOUND)) {
            source.link(source.primary(), source.replicas().get(0)).slow(Duration.ofSeconds(2));
            await(() -> {
                run(source, "SET lock held PX " + LONG_TTL);
                return ExpiryGrace.hasGrace((Long) target.primary().command("PTTL", "lock"));
            });

            source.dataNodes().forEach(LocalServer::kill);

            await(() -> (Long) target.primary().command("PTTL", "lock") <= Long.parseLong(LONG_TTL));
            assertThat(target.primary().command("GET", "lock")).isEqualTo("held");
            assertThat(lane(sync).phase()).isEqualTo(SyncProgress.Phase.CATCH_UP);
        }
    }

    @Test
    void aSourceThatDiesBeforeARepairIsReported() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = startTarget(0);
                Sync sync = Copies.inStep(Copies.slow(source, target, folder).listener(listener), BOUND)) {
            writeShortLived(source, target);
            Runnable release = pause(target.primaries());
            run(source, "PERSIST session");
            awaitExpired(target);
            source.primary().kill();
            release.run();

            await(() -> warnings.stream().anyMatch(text -> text.contains("incomplete on the target (1 in total)")));
            assertThat(lane(sync).phase()).isEqualTo(SyncProgress.Phase.CATCH_UP);
            assertThat(String.valueOf(target.primary().command("SMEMBERS", MetadataKeys.UNNAMED.suspectKeysKey())))
                    .contains("session");
        }
    }

    @Test
    void keysThatAreNewOrRenewedInTimeAreNotReadAgain() throws InterruptedException {
        try (LocalDeployment source = startWithReplica();
                LocalDeployment target = startTarget(0);
                Sync sync = Copies.inStep(Copies.slow(source, target, folder), BOUND)) {
            long dumps = source.primary().calls("dump");
            visitAll(source, 1_000, LONG_TTL);
            visitAll(source, 1_000, LONG_TTL);
            run(source, "SET end 1");
            await(() -> Copies.count(target, "end") == 1 && sync.progress().isInStep());

            assertThat(source.primary().calls("dump")).isEqualTo(dumps);
        }
    }

    @Test
    void theDowntimeCountsAsLagAndARestartDoesNotForgetARecreatedKey() throws InterruptedException {
        try (LocalDeployment source = startWithReplica();
                LocalDeployment target = startTarget(0)) {
            SyncSettings settings = Copies.slow(source, target, folder);
            run(source, "SET counter 41 PX " + LONG_TTL, "SADD tags a", "PEXPIRE tags " + LONG_TTL);
            Copies.inStep(settings, BOUND).close();
            // As if both had expired, and a process had died right after its late writes recreated them.
            Copies.simulateKill(target);
            run(target, "DEL counter tags", "INCR counter", "SADD tags b");
            target.primary()
                    .command(
                            "HSET",
                            MetadataKeys.UNNAMED.checkpointKey(0),
                            "1:SYNCED",
                            Long.toString(System.currentTimeMillis() - 3_600_000));
            Runnable release = pause(source.replicas());
            run(source, "PEXPIRE counter " + LONG_TTL, "SUNIONSTORE union tags", "DEL tags");

            try (Sync sync = settings.start()) {
                await(() -> lane(sync).phase() == SyncProgress.Phase.CATCH_UP);
                assertThat(lane(sync).lagMillis()).isGreaterThanOrEqualTo(3_600_000);
                long releasedMillis = System.currentTimeMillis();
                release.run();

                SyncIT.assertEqual(source, target);
                await(() -> {
                    run(source, "INCR writes");
                    return Long.parseLong((String)
                                    target.primary().command("HGET", MetadataKeys.UNNAMED.checkpointKey(0), "1:SYNCED"))
                            > releasedMillis;
                });
            }
        }
    }

    @Test
    void aQueueThatIsTooLargeToRepairCausesAFullCopy() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, folder);
            source.primary()
                    .command(
                            "EVAL", "for i = 1, 700 do redis.call('RPUSH', 'queue', string.rep('x', 100000)) end", "0");
            Copies.inStep(settings, BOUND).close();
            run(source, "LMOVE queue active LEFT RIGHT");

            try (Sync sync = settings.start()) {
                await(() -> fullCopies(source) == 2
                        && Copies.count(target, "active") == 1
                        && sync.progress().isInStep());
            }
            assertThat(target.primary().command("LLEN", "queue")).isEqualTo(699L);
            assertThat(fullCopies(source)).isEqualTo(2);
        }
    }

    @Test
    void withoutThePermissionToReadKeysALateWriteCausesAFullCopy() throws InterruptedException {
        try (LocalDeployment source = startWithReplica();
                LocalDeployment target = startTarget(0);
                Sync sync = Copies.inStep(Copies.slow(source, target, folder).listener(listener), BOUND)) {
            run(source, "ACL SETUSER default -dump");
            writeShortLived(source, target);
            Runnable release = pause(source.replicas());
            run(source, "INCR counter", "PEXPIRE counter " + LONG_TTL);
            awaitExpired(target);
            release.run();

            await(() -> Objects.equals(
                    source.primary().command("GET", "counter"), target.primary().command("GET", "counter")));
            Copies.awaitInStep(sync, BOUND);
        }
    }

    @Test
    void aCounterInAHashFieldEndsEqual() throws InterruptedException {
        try (LocalDeployment source = startWithReplica()) {
            assumeTrue(Releases.knows(source, "HPEXPIRE"), "hash fields expire from Redis 7.4 on");
            try (LocalDeployment target = startTarget(0);
                    Sync sync = Copies.inStep(Copies.slow(source, target, folder), BOUND)) {
                source.link(source.primary(), source.replicas().get(0)).slow(Duration.ofMillis(300));
                run(
                        source,
                        "HSET limits ann 41 bob 1",
                        "HPEXPIRE limits 200 FIELDS 1 ann",
                        "HINCRBY limits ann 1",
                        "HPEXPIRE limits " + LONG_TTL + " FIELDS 1 ann");

                SyncIT.assertEqual(source, target);
                Copies.awaitInStep(sync, BOUND);
            }
        }
    }

    @Test
    void aCutOverWaitsForALaggingReplicaAndHandsOverRepairedKeys() throws InterruptedException {
        try (LocalDeployment source = startWithReplica();
                LocalDeployment target = startTarget(0);
                Sync sync = Copies.inStep(Copies.slow(source, target, folder), BOUND)) {
            writeShortLived(source, target);
            Runnable release = pause(source.replicas());
            useAndRenew(source);
            Object counter = source.primary().command("GET", "counter");
            awaitExpired(target);

            CutOver result = sync.cutOver(Duration.ofSeconds(1), () -> true, step -> release.run());

            assertThat(result.done()).isTrue();
            assertThat(target.primary().command("GET", "counter")).isEqualTo(counter);
        }
    }

    @Test
    void aBackupDatesAFlushByThePrimary() {
        try (LocalDeployment source = startWithReplica();
                RunningBackup running = new RunningBackup(RunningBackup.of(source, folder), folder)) {
            run(source, "SET key value");
            running.awaitMoment();
            Runnable release = pause(source.replicas());
            run(source, "FLUSHALL");
            run(source, "SET last 1 PX " + SHORT_TTL);
            awaitExpired(source);
            Instant released = Instant.now();
            release.run();

            await(() -> running.warnings.stream().anyMatch(text -> text.contains("FLUSHALL")));
            assertThat(BackupListing.of(folder).incidents())
                    .isNotEmpty()
                    .allMatch(incident -> incident.momentTime().isBefore(released));
        }
    }

    @Test
    void aMomentBehindASlowLinkHasTheWritesBeforeItsTime() throws InterruptedException {
        try (LocalDeployment source = startTarget(0);
                LocalDeployment target = startTarget(0);
                RunningBackup running = new RunningBackup(RunningBackup.of(source, folder), folder)) {
            running.awaitMoment();
            source.distance(Duration.ofMillis(800));
            Instant from = Instant.now().plusSeconds(2);
            List<Instant> acknowledged = new ArrayList<>();
            await(() -> {
                run(source, "INCR counter");
                acknowledged.add(Instant.now());
                return BackupState.of(folder).latest().orElseThrow().isAfter(from);
            });
            Instant time = BackupState.of(folder).latest().orElseThrow();

            Restore.at(folder, time)
                    .to(Deployment.parse(Copies.slow(target.uri())))
                    .run();

            assertThat(Long.parseLong((String) target.primary().command("GET", "counter")))
                    .isGreaterThanOrEqualTo(
                            acknowledged.stream().filter(time::isAfter).count());
        }
    }

    private static void visitAll(LocalDeployment source, int keys, String ttl) {
        LocalServer primary = source.primary();
        for (int first = 0; first < keys; first += 1_000) {
            primary.command(
                    "EVAL",
                    "for i = ARGV[1], ARGV[1] + 999 do redis.call('INCR', 'c:' .. i) redis.call('PEXPIRE', 'c:' .. i, ARGV[2]) end",
                    "0",
                    Integer.toString(first),
                    ttl);
        }
    }

    /** Up to 200,000 keys are repaired one by one. More take one full copy. */
    @ParameterizedTest
    @Tag("full")
    @CsvSource({"150000, 0", "1000000, 1"})
    void manyRenewedKeysEndEqual(int keys, int expectedFullCopies) throws InterruptedException {
        try (LocalDeployment source = startWithReplica();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = Copies.inStep(Copies.slow(source, target, folder), BOUND)) {
            long fullCopies = fullCopies(source);
            visitAll(source, keys, "45000");
            run(source, "SET last 1 PX 45000");
            await(() -> target.primary().command("GET", "last") != null
                    && sync.progress().isInStep());

            Runnable release = pause(source.replicas());
            visitAll(source, keys, LONG_TTL);
            await(() -> target.primary().command("GET", "last") == null);
            // The replica applies its backlog before it replies, which can outlast a command's timeout.
            Awaitility.await()
                    .atMost(BOUND)
                    .ignoreException(LocalRedisException.class)
                    .untilAsserted(release::run);
            visitAll(source, keys, LONG_TTL);
            Copies.awaitInStep(sync, BOUND);

            VerifyResult result = Verify.between(
                            Deployment.parse(Copies.slow(source.uri())), Deployment.parse(Copies.slow(target.uri())))
                    .run();
            assertThat(source.primary().command("GET", "c:0")).isEqualTo("3");
            assertThat(result.keys()).isEqualTo(keys);
            assertThat(result.differing() + result.unsettled()).isZero();
            assertThat(fullCopies(source) - fullCopies).isEqualTo(expectedFullCopies);
        }
    }
}
