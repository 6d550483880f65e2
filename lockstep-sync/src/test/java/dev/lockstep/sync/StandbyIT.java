package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A standby keeps the writes that its source has lost. */
class StandbyIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private static void awaitRefusal(Sync sync, String... words) {
        await().atMost(BOUND)
                .untilAsserted(() -> assertThatThrownBy(() -> sync.awaitInStep(Duration.ZERO))
                        .satisfies(StandbyIT::namesTheLoss)
                        .hasMessageContainingAll(words));
    }

    private static void namesTheLoss(Throwable refusal) {
        assertThat(refusal).isInstanceOf(SyncException.class).hasMessageContaining("--accept-loss");
        assertThat(((SyncException) refusal).sourceLostData()).isTrue();
    }

    private static void isRefused(SyncSettings settings, String... words) {
        try (Sync sync = settings.start()) {
            awaitRefusal(sync, words);
        }
    }

    @Tag("long")
    @Test
    void aDryRunFindsTheLossThatWouldStopTheCopy() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool);
            Copies.fill(source, "order:", 10, 4);
            Copies.inStep(settings, BOUND).close();
            assertThat(settings.preflight().obstacles()).isEmpty();

            source.primary().restartEmpty();

            assertThat(settings.preflight().obstacles().toString()).contains("has lost writes", "--accept-loss");
        }
    }

    /** Starts a server again with the files that it has, as a supervisor would. */
    private static void crash(LocalServer server) {
        server.kill();
        server.restart();
    }

    @ParameterizedTest
    @EnumSource(names = {"PSYNC", "KEY_BY_KEY"})
    void aRestartFromAnOlderSnapshotStopsTheCopy(Way way) throws InterruptedException {
        try (LocalDeployment source =
                        LocalRedis.standalone().config("appendonly", "no").start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer server = source.primary();
            Copies.fill(source, "order:", 100, 1);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool).way(way), BOUND)) {
                server.command("SAVE");
                server.command("SET", "order:1", "paid");
                await().atMost(BOUND).until(() -> "paid".equals(target.primary().command("GET", "order:1")));

                crash(server);

                awaitRefusal(sync, "has lost writes");
            }
            assertThat(target.primary().command("GET", "order:1")).isEqualTo("paid");
        }
    }

    @Tag("long")
    @Test
    void newWritesDoNotHideARestartFromASnapshotOlderThanTheCopy() throws InterruptedException {
        Releases.assumeRedis7("6.2 keeps no history through a restart");
        try (LocalDeployment source =
                        LocalRedis.standalone().config("appendonly", "no").start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer server = source.primary();
            SyncSettings settings = Copies.slow(source, target, spool);
            Copies.fill(source, "order:", 100, 1);
            server.command("SAVE");
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                Copies.fill(source, "order:", 110, 1);
                await().atMost(BOUND).until(() -> Copies.count(target, "order:") == 110);
                Copies.awaitInStep(sync, BOUND);
                await().atMost(BOUND)
                        .until(() -> target.primary().command("HGET", "lockstep:ck:{1bz}", "1:SYNCED") != null);
            }

            crash(server);
            server.command(
                    "EVAL", "for i = 1, 500 do redis.call('RPUSH', 'jobs', i) redis.call('LPOP', 'jobs') end", "0");

            isRefused(settings, "older snapshot");
            assertThat(Copies.count(target, "order:")).isEqualTo(110);
        }
    }

    @Tag("long")
    @ParameterizedTest
    @CsvSource({"PSYNC, yes", "KEY_BY_KEY, yes", "PSYNC, no", "KEY_BY_KEY, no"})
    void aRestartThatLosesNothingNeedsNoConsent(Way way, String appendOnly) throws InterruptedException {
        try (LocalDeployment source =
                        LocalRedis.standalone().config("appendonly", appendOnly).start();
                LocalDeployment target = LocalRedis.standalone()
                        .config("hash-max-listpack-entries", "2")
                        .start()) {
            LocalServer server = source.primary();
            Copies.fill(source, "order:", 100, 1);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool).way(way), BOUND)) {
                for (int i = 0; i < 200; i++) { // their encodings and their order differ between the sides
                    server.command("HSET", "hash:" + i % 20, "field" + i, "" + i);
                    server.command("SADD", "set", "member" + i);
                    server.command("ZADD", "scores:" + i % 2, i + ".5", "member" + i);
                    server.command("XADD", "stream", "*", "n", "" + i);
                }
                server.command("RPUSH", "list", "last");
                await().atMost(BOUND)
                        .until(() -> target.primary().command("EXISTS", "list").equals(1L));
                Copies.awaitInStep(sync, BOUND);
                server.command("SAVE");

                crash(server);
                server.command("SET", "order:1", "changed");
                server.command("DEL", "order:2");

                await().atMost(BOUND).until(() -> {
                    sync.awaitInStep(Duration.ZERO);
                    return target.primary().command("GET", "order:2") == null;
                });
                Copies.awaitInStep(sync, BOUND);
                SyncIT.assertEqual(source, target);
            }
        }
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(
            strings = {
                "SET string new",
                "HSET hash a 2",
                "RPUSH list b",
                "ZADD scores 2 a",
                "XADD stream 2-1 a 1",
                "SET added 1"
            })
    void oneWriteMissingFromAnAppendOnlyFileStopsTheCopy(String write) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer server = source.primary();
            Stream.of("SET string old", "HSET hash a 1", "RPUSH list a", "ZADD scores 1 a", "XADD stream 1-1 a 1")
                    .forEach(command -> server.command(command.split(" ", -1)));
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                server.command(write.split(" ", -1));
                await().atMost(BOUND).untilAsserted(() -> SyncIT.assertEqual(source, target));

                server.restartWithout(3);

                awaitRefusal(sync, "has lost writes", "more than it has changed since it started");
            }
        }
    }

    @Tag("long")
    @Test
    void aCacheMayAlwaysFollowItsSourceBackwards() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = Copies.inStep(Copies.slow(source, target, spool).acceptLoss(Instant.MAX), BOUND)) {
            for (int round = 0; round < 2; round++) {
                source.primary().command("SET", "key", "1");
                await().atMost(BOUND).until(() -> Copies.count(target, "key") == 1);
                source.primary().restartEmpty();
                await().atMost(BOUND).until(() -> Copies.count(target, "key") == 0);
                Copies.awaitInStep(sync, BOUND);
            }
        }
    }

    @Tag("long")
    @Test
    void nothingIsRemovedUntilTheLossIsAcceptedAndThatHoldsOnce() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool).existing(Existing.WIPE);
            Copies.fill(source, "order:", 2_000, 4);
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                source.primary().restartEmpty();
                source.primary().command("SET", "heartbeat", "1");
                awaitRefusal(sync, ":" + source.primary().port() + " has lost writes");
            }
            Copies.fill(source, "order:", 1_500, 1);
            isRefused(settings.spool(spool.resolve("another")), "an earlier run found that");
            assertThat(target.primary().command("GET", "order:1")).isEqualTo("xxxx");
            assertThat(Copies.count(target, "order:")).isEqualTo(2_000);
            assertThat(settings.preflight().obstacles().toString()).contains(" has lost writes", "--accept-loss");
            SyncSettings accepting = settings.acceptLoss(Instant.now());
            assertThat(accepting.preflight().obstacles()).isEmpty();

            try (Sync sync = Copies.inStep(accepting, BOUND)) {
                SyncIT.assertEqual(source, target);
                source.primary().restartEmpty();
                awaitRefusal(sync, "has lost writes");
            }
            isRefused(accepting, "has lost writes");
            assertThat(Copies.count(target, "order:")).isEqualTo(1_500);
        }
    }

    @Tag("long")
    @Test
    void onlyTheCopiedKeysCount() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool).include("order:*");
            Copies.fill(source, "order:", 100, 1);
            Copies.fill(source, "other:", 500, 1);
            Copies.fill(source, "lockstep:load:{06S}:order:", 300, 1); // of a restore, so they do not count
            Copies.fill(target, "theirs:", 500, 1);
            Copies.inStep(settings, BOUND).close();

            source.primary().restartEmpty();
            Copies.fill(source, "order:", 100, 1);
            Copies.inStep(settings, BOUND).close();

            source.primary().restartEmpty();
            Copies.fill(source, "order:", 99, 1);
            isRefused(settings, "of 100 keys checked, it lacks 1,");
        }
    }

    @Tag("long")
    @Test
    void whatTheSourceDeletesItselfGoesAlsoInAFullCopyOfANewHistory() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool);
            Copies.fill(source, "order:", 1_000, 1);
            Copies.inStep(settings, BOUND).close();
            source.primary().command("FLUSHALL");
            String replicationId = replicationId(source);
            source.primary().command("CONFIG", "SET", "repl-backlog-ttl", "1");
            await().atMost(BOUND).until(() -> !replicationId(source).equals(replicationId));
            Copies.fill(source, "session:", 100, 1);
            Copies.inStep(settings, BOUND).close();
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:2");
            SyncIT.assertEqual(source, target);
        }
    }

    @Tag("long")
    @ParameterizedTest
    @EnumSource(names = {"PSYNC", "KEY_BY_KEY"})
    void aProcessThatHasLostItsKeysAsAReplicaDoesNotEmptyTheStandby(Way way) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment other = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool).way(way);
            LocalServer server = source.primary();
            Copies.fill(source, "order:", 100, 1);
            Copies.inStep(settings, BOUND).close();
            other.primary().command("SET", "heartbeat", "1");
            server.command(
                    "REPLICAOF", other.primary().host(), "" + other.primary().port());
            await().atMost(BOUND).ignoreExceptions().until(() -> server.command("GET", "heartbeat") != null);
            server.command("REPLICAOF", "NO", "ONE");

            isRefused(settings, "of 100 keys checked, it lacks 100");
            String replicationId = replicationId(source);
            server.command("CONFIG", "SET", "repl-backlog-ttl", "1"); // then it forgets that it was promoted
            await().atMost(BOUND).until(() -> !replicationId(source).equals(replicationId));
            isRefused(settings, "an earlier run found that");
            assertThat(Copies.count(target, "order:")).isEqualTo(100);
        }
    }

    private static String replicationId(LocalDeployment of) {
        return String.valueOf(of.primary().command("INFO", "replication"))
                .replaceFirst("(?s).*master_replid:(\\w+).*", "$1");
    }

    @Tag("long")
    @Test
    void aClusterIsMadeAnewUnderTheSameAddressWhileTheCopyIsStopped() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().shards(1).replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool).existing(Existing.WIPE);
            LocalServer node = source.primaries().get(0);
            Copies.fill(source, "order:", 100, 1);
            Copies.inStep(settings, BOUND).close();
            node.restartEmpty();
            node.command("CLUSTER", "RESET", "HARD");
            node.command(Stream.concat(
                            Stream.of("CLUSTER", "ADDSLOTS"),
                            IntStream.range(0, 16_384).mapToObj(Integer::toString))
                    .toArray(String[]::new));
            await().atMost(BOUND).ignoreExceptions().until(() -> node.command("SET", "heartbeat", "1") != null);

            isRefused(settings, "of 100 keys checked, it lacks 100");
            assertThat(Copies.count(target, "order:")).isEqualTo(100);
            Copies.inStep(settings.acceptLoss(Instant.now()), BOUND).close();
            assertThat(Copies.count(target, "order:")).isZero();
            assertThat(target.primary().command("GET", "heartbeat")).isEqualTo("1");
        }
    }

    @Tag("long")
    @Test
    void oneShardOfAClusterComesBackEmpty() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target =
                        LocalRedis.cluster().shards(2).replicas(0).start();
                LocalDeployment rebuilt = LocalRedis.standalone().start()) {
            Copies.fill(source, "order:", 900, 1);
            LocalServer lost = source.primaries().get(1);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                lost.restartEmpty();
                awaitRefusal(sync, ":" + lost.port() + " has lost writes");
            }
            Copies.fill(rebuilt, "new:", 1, 1);
            assertThatThrownBy(Copies.slow(rebuilt, target, spool)::start).satisfies(StandbyIT::namesTheLoss);
            assertThat(Copies.count(target, "order:")).isEqualTo(900);
        }
    }

    @Tag("long")
    @Test
    void aPrimaryThatEmptiesItsReplicaDoesNotEmptyTheStandby() throws InterruptedException {
        try (LocalDeployment source =
                        LocalRedis.sentinel().downAfter(Duration.ofMinutes(2)).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "order:", 100, 1);
            LocalServer primary = source.primary();
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                primary.restartEmpty();
                awaitRefusal(sync, ":" + primary.port() + " has lost writes");
            }
            assertThat(Copies.count(target, "order:")).isEqualTo(100);
        }
    }
}
