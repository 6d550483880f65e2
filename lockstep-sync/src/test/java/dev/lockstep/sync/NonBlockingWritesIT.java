package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A large collection reaches the target in pieces, and is freed there in the background. The target's counters show both. */
@Tag("long")
class NonBlockingWritesIT {

    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final long MEMBERS = 70_000;

    @AutoClose
    private final LocalDeployment source = LocalRedis.standalone().start();

    @AutoClose
    private final LocalDeployment target = LocalRedis.standalone()
            .config("lazyfree-lazy-server-del", "no")
            .config("lazyfree-lazy-user-del", "no")
            .start();

    @TempDir
    Path folder;

    private static void eval(LocalDeployment at, String script) {
        at.primary().command("EVAL", script, "0");
    }

    private static void fill(LocalDeployment at, String key) {
        eval(at, "for i = 1, " + MEMBERS + " do redis.call('ZADD', '" + key + "', i, 'player:' .. i) end");
    }

    private static long counter(LocalServer server, String prefix) {
        return Pattern.compile(prefix + "(\\d+)")
                .matcher(String.valueOf(server.command("INFO", "all")))
                .results()
                .mapToLong(found -> Long.parseLong(found.group(1)))
                .sum();
    }

    /** Without the preflight's probes, which fail. */
    private static long restores(LocalServer server) {
        return counter(server, "cmdstat_restore:calls=") - counter(server, "cmdstat_restore:.*failed_calls=");
    }

    private void awaitLazilyFreed(long values) {
        await().atMost(Duration.ofSeconds(20))
                .untilAsserted(() -> assertThat(counter(target.primary(), "lazyfreed_objects:"))
                        .isGreaterThanOrEqualTo(values));
    }

    private void assertEqual() throws Exception {
        try (Comparison comparison = new Comparison(source, target)) {
            assertThat(comparison.differences(0)).isEmpty();
            assertThat(comparison.differences(1)).isEmpty();
        }
        assertThat((List<?>) target.primary().command("KEYS", "*:part*")).isEmpty();
    }

    /** {@code awaitInStep} covers only the writes that the copy has noticed. */
    private void awaitApplied(Sync sync, LocalDeployment at) throws InterruptedException {
        source.primary().command("SET", "marker", "1");
        await().atMost(BOUND).until(() -> Copies.count(at, "marker") == 1);
        Copies.awaitInStep(sync, BOUND);
    }

    private SyncSettings copy() {
        return Copies.slow(source, target, folder);
    }

    @ParameterizedTest
    @CsvSource({"PSYNC", "KEY_BY_KEY"})
    void aFullCopySplitsByElementsAndByUncompressedSize(Way way) throws Exception {
        fill(source, "rank");
        eval(source, "for i = 1, 2500 do redis.call('RPUSH', 'compressed', string.rep('x', 4000)) end");

        try (Sync sync = Copies.inStep(copy().way(way), BOUND)) {
            assertThat(restores(target.primary())).isZero();
            assertEqual();

            eval(source, "redis.call('DEL', 'rank') redis.call('SET', 'rank', 'small')");
            awaitApplied(sync, target);
            awaitLazilyFreed(1);
        }
    }

    @ParameterizedTest
    @CsvSource({"PSYNC", "KEY_BY_KEY"})
    void aFullCopyUnlinksWhatItOverwrites(Way way) throws Exception {
        List.of("string", "set", "long").forEach(key -> fill(target, key));
        eval(source, "redis.call('MSET', 'string', 1, 'new', 2) redis.call('SADD', 'set', 1)");
        eval(source, "for i = 1, 40000 do redis.call('APPEND', 'long', redis.sha1hex(i)) end");

        Copies.inStep(copy().way(way).existing(Existing.REPLACE), BOUND).close();

        awaitLazilyFreed(3);
        assertEqual();
    }

    @Test
    void replicatedRestoresAreBuiltAheadOfTheirTransaction() throws Exception {
        fill(source, "rank");
        try (Sync sync = Copies.inStep(copy(), BOUND)) {
            target.primary().command("CONFIG", "RESETSTAT");
            eval(source, """
                    local payload = redis.call('DUMP', 'rank')
                    redis.call('RESTORE', 'next', 3600000, payload)
                    redis.call('ZINCRBY', 'next', 5, 'player:1')
                    redis.call('RENAME', 'next', 'rank')
                    redis.call('RENAME', 'rank', 'rank')
                    redis.call('SELECT', 1)
                    redis.call('RESTORE', 'other', 0, payload)""");
            awaitApplied(sync, target);

            assertThat(restores(target.primary())).isZero();
            awaitLazilyFreed(1);
            assertEqual();
        }
    }

    @Test
    void aRenameAcrossSlotsIsBuiltInPieces() throws Exception {
        fill(source, "rank");
        try (LocalDeployment cluster =
                        LocalRedis.cluster().shards(3).replicas(0).start();
                Sync sync = Copies.inStep(Copies.slow(source, cluster, folder), BOUND)) {
            source.primary().command("RENAME", "rank", "b");
            awaitApplied(sync, cluster);

            assertThat(cluster.primary(3300).command("ZCARD", "b")).isEqualTo(MEMBERS);
            await().atMost(BOUND).until(() -> Copies.count(cluster, "rank") == 0);
            assertThat(restores(cluster.primary(3300))).isZero();
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"KEEP", "REPLACE"})
    void aLoadSplitsSnapshotValuesAndRestoreCommands(Existing existing) throws Exception {
        fill(source, "rank");
        try (RunningBackup backup = new RunningBackup(RunningBackup.of(source, folder), folder)) {
            backup.awaitMoment();
            eval(source, "redis.call('RESTORE', 'next', 3600000, redis.call('DUMP', 'rank'))");
            backup.awaitMoment();
        }

        Restore.latest(folder)
                .to(Deployment.parse(Copies.slow(target.uri())))
                .with(settings -> settings.existing(existing))
                .run();

        assertThat(restores(target.primary())).isZero();
        assertEqual();
    }

    @ParameterizedTest
    @ValueSource(strings = {"-rename", "-zadd", "-unlink"})
    void withoutAPermissionALoadFallsBackToRestore(String right) throws Exception {
        fill(source, "rank");
        Releases.setRight(target, right);

        assertThat(ServerFolders.load(target, ServerFolders.snapshot(source))
                        .run()
                        .warnings())
                .anyMatch(warning -> warning.contains("single blocking RESTORE"));
        assertEqual();
    }

    @Test
    void withoutMemoryForBothValuesACopyFallsBackToRestore() throws Exception {
        fill(source, "rank");
        try (Sync sync = Copies.inStep(copy(), BOUND)) {
            target.primary()
                    .command(
                            "CONFIG", "SET", "maxmemory", "" + (counter(target.primary(), "used_memory:") + (5 << 20)));
            // Redis 6 would replicate a relative TTL, which after a silent second is repaired by another RESTORE.
            eval(
                    source,
                    "redis.call('RESTORE', 'rank', '4000000000000', redis.call('DUMP', 'rank'), 'REPLACE', 'ABSTTL')");
            awaitApplied(sync, target);

            assertThat(restores(target.primary())).isOne();
        }
        target.primary().command("CONFIG", "SET", "maxmemory", "0");
        assertEqual();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void progressMovesWithinAValue(boolean isCollection) throws Exception {
        if (isCollection) {
            fill(source, "value");
        } else {
            eval(source, "for i = 1, 80000 do redis.call('APPEND', 'value', redis.sha1hex(i)) end");
        }
        Set<Long> positions = new HashSet<>();
        try (Sync sync = copy().bytesPerSecond(200_000).start()) {
            await().atMost(Duration.ofSeconds(30)).until(() -> {
                sync.progress().lanes().forEach(lane -> positions.add(lane.snapshotBytes()));
                return positions.size() > 4;
            });
            if (isCollection) {
                assertThat(target.primary().command("ZCARD", "value")).isIn(0L, MEMBERS);
            }
        }
    }

    @Test
    void aValueThatLosesItsFirstPiecesIsNotPublished() throws Exception {
        fill(source, "rank");
        try (Sync sync = copy().bytesPerSecond(600_000).start()) {
            String delete = "local part = redis.call('KEYS', '*:part')[1] return part and redis.call('DEL', part)";
            await().atMost(Duration.ofSeconds(30)).until(() -> target.primary().command("EVAL", delete, "0") != null);
            Copies.awaitInStep(sync, BOUND);
            assertEqual();
        }
    }

    @Test
    void aHashOfExpiringFieldsThatLosesItsFirstPiecesIsNotPublished() throws Exception {
        assumeTrue(Releases.knows(source, "HEXPIRE"));
        eval(source, """
                for i = 1, 35000 do
                  redis.call('HSET', 'a', i, i) redis.call('HEXPIRE', 'a', 3600, 'FIELDS', 1, i)
                end
                redis.call('COPY', 'a', 'b')""");
        try (Sync sync = copy().bytesPerSecond(1_500_000).start()) {
            String delete = "local part = redis.call('KEYS', '*:part')[1] return part and redis.call('DEL', part)";
            await().atMost(BOUND).until(() -> target.primary().command("EVAL", delete, "0") != null);
            Copies.awaitInStep(sync, BOUND);

            assertThat(target.primary().command("HLEN", "a")).isEqualTo(35_000L);
            assertThat(target.primary().command("HLEN", "b")).isEqualTo(35_000L);
            assertThat(restores(target.primary())).isOne();
        }
    }

    @Test
    void aTargetThatFillsUpDuringThePiecesGetsARestore() throws Exception {
        fill(source, "rank");
        long valueBytes = (Long) source.primary().command("MEMORY", "USAGE", "rank", "SAMPLES", "0");
        // The old value appears after the check for memory, so only the error can cause the fallback.
        List<String> warnings = new CopyOnWriteArrayList<>();
        try (Sync sync = copy().bytesPerSecond(300_000)
                .listener(Releases.collecting(warnings))
                .start()) {
            await().atMost(BOUND).until(() -> !((List<?>) target.primary().command("KEYS", "*:part")).isEmpty());
            target.primary().command("SETRANGE", "rank", "" + (9 << 20), "x");
            // Room for the payload of a RESTORE, but not for the value.
            long maxBytes = counter(target.primary(), "used_memory:") + valueBytes * 3 / 4;
            target.primary().command("CONFIG", "SET", "maxmemory", "" + maxBytes);
            Copies.awaitInStep(sync, BOUND);

            assertThat(warnings)
                    .anyMatch(warning -> warning.contains("does not have enough memory to write the value in chunks"));
        }
        assertEqual();
    }

    @ParameterizedTest
    @ValueSource(strings = {"all", "keep", "include", "map"})
    void aStandbysBackupRestoresPiecesOutsideDatabaseZero(String option, @TempDir Path archive) throws Exception {
        fill(source, "rank");
        source.primary().command("MOVE", "rank", "1");
        try (LocalDeployment standby = LocalRedis.standalone().start();
                RunningBackup backup = new RunningBackup(RunningBackup.of(standby, archive), archive)) {
            backup.awaitMoment();
            Copies.inStep(Copies.slow(source, standby, folder), BOUND).close();
            backup.awaitMoment();
        }

        Restore.latest(archive)
                .to(Deployment.parse(Copies.slow(target.uri())))
                .with(settings -> switch (option) {
                    case "keep" -> settings.existing(Existing.KEEP);
                    case "include" -> settings.include("rank");
                    case "map" -> settings.mapPrefix("old:", "new:");
                    default -> settings;
                })
                .run();

        assertEqual();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aSecondCopyKeepsTheOldValueUntilItHasTheNewOne(boolean isMapped, @TempDir Path spool) throws Exception {
        fill(source, "a:next");
        source.primary().command("ZADD", "a:rank", "1", "old");
        try (LocalDeployment middle = LocalRedis.standalone().start();
                Sync first = Copies.inStep(Copies.slow(source, middle, spool), BOUND)) {
            SyncSettings settings = Copies.slow(middle, target, folder).exclude("a:next");
            try (Sync second = Copies.inStep(isMapped ? settings.mapPrefix("a:", "b:") : settings, BOUND)) {
                eval(source, "redis.call('RESTORE', 'a:rank', 3600000, redis.call('DUMP', 'a:next'), 'REPLACE')");
                Set<Object> sizes = new HashSet<>();
                await().atMost(BOUND).pollInterval(Duration.ofMillis(2)).until(() -> {
                    sizes.add(target.primary().command("ZCARD", isMapped ? "b:rank" : "a:rank"));
                    return sizes.contains(MEMBERS);
                });

                assertThat(sizes).isSubsetOf(1L, MEMBERS);
                Copies.awaitInStep(first, BOUND);
                Copies.awaitInStep(second, BOUND);
            }
        }
    }

    @Test
    void mostSmallValuesOverwriteWithOneCommand() throws Exception {
        String script = "for i = 1, 10000 do redis.call('HSET', 'h' .. i, 'f', %1$d) redis.call('SET', i, %1$d) end";
        eval(source, script.formatted(1));
        eval(target, script.formatted(2));

        Copies.inStep(copy().existing(Existing.REPLACE), BOUND).close();

        assertThat(counter(target.primary(), "cmdstat_unlink:calls=")).isLessThan(5_100);
        assertEqual();
    }

    @Test
    void oneMsetOverwritesAtMost64Keys() throws Exception {
        eval(source, "for i = 1, 6400 do redis.call('SET', i, i) end");
        eval(target, "for i = 1, 6400 do redis.call('SADD', i, i) end");

        Copies.inStep(copy().existing(Existing.REPLACE), BOUND).close();

        assertThat(counter(target.primary(), "cmdstat_mset:calls=")).isGreaterThanOrEqualTo(100);
        assertEqual();
    }
}
