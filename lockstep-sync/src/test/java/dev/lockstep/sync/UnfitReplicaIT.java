package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.topology.TopologyWatcher;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A copy takes nothing from a replica whose keys may not be those of its primary. */
@Tag("long")
class UnfitReplicaIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    @Test
    void aReplicaFollowsAServerOutsideItsShard() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().replicas(1).start();
                LocalDeployment other = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer replica = filledReplica(source);
            LocalServer primary = source.primary();
            other.primary().command("SET", "foreign", "1");
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                replica.command(
                        "REPLICAOF",
                        other.primary().host(),
                        "" + other.primary().port());
                await().atMost(BOUND).ignoreExceptions().until(() -> replica.command("GET", "foreign") != null);
                primary.command("SET", "later", "1");

                await(sync.progress().toString())
                        .atMost(BOUND)
                        .failFast(
                                () -> assertThat(Copies.count(target, "order:")).isEqualTo(100))
                        .until(() -> target.primary().command("GET", "later") != null);
                assertThat(target.primary().command("GET", "foreign")).isNull();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aReplicaHasEvictedKeys(boolean copiedBefore) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().replicas(1).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer replica = filledReplica(source);
            SyncSettings settings = Copies.slow(source, target, spool);
            if (copiedBefore) {
                Copies.inStep(settings, BOUND).close();
            }
            replica.command("CONFIG", "SET", "replica-ignore-maxmemory", "no");
            replica.command("CONFIG", "SET", "maxmemory-policy", "allkeys-random");
            replica.command("CONFIG", "SET", "maxmemory", "1");
            await().atMost(BOUND).until(() -> replica.command("RANDOMKEY") == null);
            replica.command("CONFIG", "SET", "maxmemory", "0");
            replica.command("CONFIG", "SET", "repl-backlog-size", "16384");
            Copies.fill(source, "past-the-backlog:", 100, 2_000);
            awaitKeys(replica, 100);

            Copies.inStep(settings, BOUND).close();
            assertThat(Copies.count(target, "order:")).isEqualTo(100);
            assertThat(Copies.count(target, "past-the-backlog:")).isEqualTo(100);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aReplicaHasAcceptedWrites(boolean isReadOnlyAgain) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().replicas(1).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer replica = filledReplica(source);
            replica.command("CONFIG", "SET", "replica-read-only", "no");
            replica.command("SET", "order:1", "only here");
            if (isReadOnlyAgain) {
                IntStream.range(50, 90).forEach(i -> replica.command("DEL", "order:" + i));
                replica.command("CONFIG", "SET", "replica-read-only", "yes");
            }

            Copies.inStep(Copies.slow(source, target, spool), BOUND).close();
            assertThat(target.primary().command("GET", "order:1")).isEqualTo("x");
        }
    }

    @Test
    void aReplicaIsDetachedAndFlushedBeforeThePrimaryDies() throws InterruptedException {
        try (LogLines log = new LogLines(TopologyWatcher.class.getName());
                LocalDeployment source = LocalRedis.standalone().replicas(1).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer replica = filledReplica(source);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                LocalServer primary = source.primary();
                replica.command("REPLICAOF", "NO", "ONE");
                replica.command("FLUSHALL");
                // Unless the copy has seen both answer as primaries, this would be a failover.
                await().atMost(BOUND).until(() -> log.hasLineWith(":" + replica.port() + " PRIMARY"));
                primary.command("SET", "later", "x".repeat(10_000));
                await().atMost(BOUND).until(() -> sync.progress().lanes().get(0).lagBytes() > 10_000);
                primary.kill();

                Copies.awaitTrouble(sync, BOUND, "neither the primary nor an in-sync replica");
                assertThat(Copies.count(target, "order:")).isEqualTo(100);
            }
        }
    }

    @Test
    void withoutSentinelsTheCopyFollowsAPromotedReplicaAndWarnsOfItsUri() throws InterruptedException {
        try (LogLines log = new LogLines("dev.lockstep.sync.internal.transfer.server.OutdatedUriWarner");
                LocalDeployment source = LocalRedis.standalone().replicas(1).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer replica = filledReplica(source);
            LocalServer former = source.primary();
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                former.kill();
                replica.command("REPLICAOF", "NO", "ONE");
                replica.command("SET", "later", "1");
                await().atMost(BOUND).until(() -> log.hasLineWith(":" + replica.port() + " was promoted in place of"));
                former.restartEmpty();
                await().atMost(BOUND)
                        .until(() -> log.hasLineWith(":" + former.port() + " is responding as a primary again"));

                Copies.awaitInStep(sync, BOUND);
                assertThat(target.primary().command("GET", "later")).isEqualTo("1");
            }
        }
    }

    @Test
    void aPrimaryThatStallsDuringADetachAndWritesOnIsAProblemUntilItFollows() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().replicas(1).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer replica = filledReplica(source);
            LocalServer former = source.primary();
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                former.pause();
                Copies.awaitTrouble(sync, BOUND, "the source has no reachable primary");
                replica.command("REPLICAOF", "NO", "ONE");
                replica.command("SET", "detached", "1");
                await().atMost(BOUND).until(() -> target.primary().command("GET", "detached") != null);
                former.resume();
                await().atMost(BOUND).until(() -> {
                    former.command("INCR", "later");
                    return sync.progress().lanes().get(0).isHindered();
                });

                Copies.awaitTrouble(sync, BOUND, ":" + former.port() + " are not being copied");
                assertThat(sync.progress().isInStep()).isFalse();
                former.command("REPLICAOF", replica.host(), "" + replica.port());
                await().atMost(BOUND).until(() -> sync.progress().isInStep());
            }
        }
    }

    private static LocalServer filledReplica(LocalDeployment source) {
        LocalServer replica = source.replicas().get(0);
        Copies.fill(source, "order:", 100, 1);
        awaitKeys(replica, 100);
        return replica;
    }

    private static void awaitKeys(LocalServer replica, long keys) {
        await().atMost(BOUND)
                .untilAsserted(() -> assertThat(replica.command("DBSIZE")).isEqualTo(keys));
    }
}
