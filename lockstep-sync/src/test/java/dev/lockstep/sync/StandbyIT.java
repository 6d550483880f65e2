package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.sink.SourceLossGuard;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.slf4j.LoggerFactory;

/** A standby keeps its data when its source comes back without. */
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
    void aDryRunSaysThatItCannotJudgeASourceWithANewHistory() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool);
            Copies.fill(source, "order:", 10, 4);
            Copies.inStep(settings, BOUND).close();
            assertThat(settings.preflight().findings().toString()).doesNotContain("--accept-loss");

            source.primary().restartEmpty();
            Preflight preflight = settings.preflight();
            assertThat(preflight.obstacles()).isEmpty();
            assertThat(preflight.findings().toString()).contains("has a new replication ID", "--accept-loss");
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
                awaitRefusal(sync, ":" + source.primary().port() + " has lost its data", "2,000 of the 2,000 keys");
            }
            Copies.fill(source, "order:", 1_500, 1);
            isRefused(settings.spool(spool.resolve("another")), "500 of the 2,000 keys");
            assertThat(target.primary().command("GET", "order:1")).isEqualTo("xxxx");
            assertThat(Copies.count(target, "order:")).isEqualTo(2_000);
            assertThat(settings.preflight().obstacles().toString()).contains("has lost its data", "--accept-loss");
            assertThat(settings.acceptLoss(true).preflight().obstacles()).isEmpty();

            try (Sync sync = Copies.inStep(settings.acceptLoss(true), BOUND)) {
                SyncIT.assertEqual(source, target);
                source.primary().restartEmpty();
                awaitRefusal(sync, "1,501 of the 1,501 keys");
            }
            assertThat(Copies.count(target, "order:")).isEqualTo(1_500);
        }
    }

    @Tag("long")
    @ParameterizedTest
    @CsvSource({"49, true", "50, false"})
    void halfOfTheChosenKeysAreEnough(int left, boolean refused) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool).include("order:*");
            Copies.fill(source, "order:", 100, 1);
            Copies.fill(source, "lockstep:load:{06S}:order:", 300, 1); // of a restore, so they do not count
            Copies.fill(target, "theirs:", 500, 1);
            Copies.inStep(settings, BOUND).close();
            source.primary().restartEmpty();
            Copies.fill(source, "order:", left, 1);
            Copies.fill(source, "other:", 500, 1);
            if (refused) {
                isRefused(settings, "51 of the 100 keys");
                source.primary().restartEmpty();
                Copies.fill(source, "order:", 99, 1); // restored from a backup
                isRefused(settings, " 1 of the 100 keys");
            }
            Logger logger = (Logger) LoggerFactory.getLogger(SourceLossGuard.class);
            ListAppender<ILoggingEvent> log = new ListAppender<>();
            log.start();
            logger.addAppender(log);
            try {
                Copies.inStep(settings.acceptLoss(refused), BOUND).close();
            } finally {
                logger.detachAppender(log);
            }
            assertThat(Copies.count(target, "order:")).isEqualTo(refused ? 99 : 50);
            if (!refused) {
                assertThat(log.list)
                        .anyMatch(event -> event.getFormattedMessage().contains("is missing 50 of the 100 keys"));
            }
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

            isRefused(settings, "100 of the 100 keys");
            String replicationId = replicationId(source);
            server.command("CONFIG", "SET", "repl-backlog-ttl", "1"); // then it forgets that it was promoted
            await().atMost(BOUND).until(() -> !replicationId(source).equals(replicationId));
            isRefused(settings, "100 of the 100 keys");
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

            isRefused(settings, "100 of the 100 keys");
            assertThat(Copies.count(target, "order:")).isEqualTo(100);
            Copies.inStep(settings.acceptLoss(true), BOUND).close();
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
                awaitRefusal(sync, ":" + lost.port() + " has lost its data");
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
                awaitRefusal(sync, ":" + primary.port() + " has lost its data");
            }
            assertThat(Copies.count(target, "order:")).isEqualTo(100);
        }
    }
}
