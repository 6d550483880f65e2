package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import io.lettuce.core.cluster.SlotHash;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** With default settings, a copy destroys nothing in its target, and does not succeed without copying anything. */
@Tag("long")
class OverwriteIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private static LocalDeployment server() {
        return LocalRedis.standalone().start();
    }

    private static void copy(SyncSettings settings) throws InterruptedException {
        Copies.inStep(settings, BOUND).close();
    }

    /** A start and a dry run refuse alike. */
    private static void isRefused(SyncSettings settings, String... words) throws InterruptedException {
        assertThatThrownBy(() -> copy(settings))
                .isInstanceOf(SyncException.class)
                .hasMessageContainingAll(words);
        assertThat(settings.preflight().obstacles().toString()).contains(words);
    }

    private static void loadLibrary(LocalDeployment into, String name) {
        assumeFalse(into.serverVersion().contains("6.2"), "Requires functions");
        into.primary()
                .command(
                        "FUNCTION",
                        "LOAD",
                        "#!lua name=" + name + "\nredis.register_function('" + name + "', function() return 1 end)");
    }

    private static String libraries(LocalDeployment of) {
        return String.valueOf(of.primary().command("FUNCTION", "LIST"));
    }

    @Test
    void swappedSidesAreRefused() throws InterruptedException {
        try (LocalDeployment production = server();
                LocalDeployment fresh = server()) {
            Copies.fill(production, "order:", 100, 1);
            fresh.primary().command("SET", "health", "ok");

            isRefused(Copies.slow(fresh, production, spool), "already has 100 keys", "swapped", "--existing replace");

            assertThat(production.primary().command("DBSIZE")).isEqualTo(100L);
        }
    }

    @Test
    void aCopyResumesAfterTheServerWithItsRecordsHasRestartedEmpty() throws InterruptedException {
        try (LocalDeployment source = server();
                LocalDeployment target =
                        LocalRedis.cluster().shards(2).replicas(0).start()) {
            Copies.fill(source, "order:", 100, 1);
            SyncSettings settings = Copies.slow(source, target, spool);
            copy(settings);

            target.primary(0).command("FLUSHALL");

            assertThat(settings.preflight().obstacles()).isEmpty();
            copy(settings);
            SyncIT.assertEqual(source, target);
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"PSYNC", "KEY_BY_KEY"})
    void aSecondRunKeepsWhatAnApplicationHasWrittenToTheTarget(Way way) throws InterruptedException {
        try (LocalDeployment source = serverWithSmallBacklog();
                LocalDeployment target = server()) {
            SyncSettings settings = Copies.slow(source, target, spool).way(way);
            Copies.fill(source, "order:", 100, 1);
            copy(settings);
            Copies.fill(source, "order:", 100, 1_000); // beyond the backlog
            assertThat(settings.preflight().obstacles()).isEmpty();
            copy(settings);

            target.primary().command("RPUSH", "jobs", "1");
            isRefused(settings, "Another client has written to the target"); // the stream could overwrite them too
            Copies.fill(source, "order:", 100, 2_000);

            isRefused(settings, "Another client has written to the target", "--accept-loss");
            assertThat(Copies.count(target, "jobs")).isOne();
            copy(settings.acceptLoss(Instant.now()));
            SyncIT.assertEqual(source, target);
            assertThat(settings.preflight().obstacles()).isEmpty();
        }
    }

    @Test
    void aStoppedTargetMayBeReshardedAndRefuseOtherStarts() throws InterruptedException {
        try (LocalDeployment source = server();
                LocalDeployment target =
                        LocalRedis.cluster().shards(2).replicas(0).start()) {
            SyncSettings settings = Copies.slow(source, target, spool);
            Copies.fill(source, "{order}:", 200, 1);
            copy(settings);

            int slot = SlotHash.getSlot("order");
            target.moveSlots(target.primary(slot), target.primary(slot < 8_192 ? 16_383 : 0), slot, slot)
                    .run();
            for (int i = 0; i < 5; i++) {
                assertThatThrownBy(() -> copy(settings.include("{order}:1*")))
                        .hasMessageContaining("different key selection");
            }

            copy(settings);
        }
    }

    @Test
    void aSecondRunKeepsTheKeysOfAnApplicationAfterTheTargetHasRestarted() throws InterruptedException {
        try (LocalDeployment source = serverWithSmallBacklog();
                LocalDeployment target = server()) {
            SyncSettings settings = Copies.slow(source, target, spool);
            Copies.fill(source, "order:", 100, 1);
            copy(settings);
            Copies.fill(target, "session:", 20, 1);
            target.primary().command("SAVE");
            LocalServer server = target.primary();
            server.kill();
            server.restart();
            Copies.fill(source, "order:", 100, 1_000);

            isRefused(settings, "Another client has written to the target", "--accept-loss");
            assertThat(Copies.count(target, "session:")).isEqualTo(20);
        }
    }

    @Test
    void aTargetThatWasWrittenAfterItsRestartFromAnOlderSnapshotIsKept() throws InterruptedException {
        try (LocalDeployment source = serverWithSmallBacklog();
                LocalDeployment target =
                        LocalRedis.standalone().config("appendonly", "no").start()) {
            assumeFalse(target.serverVersion().contains("6.2"), "Requires total_net_repl_input_bytes");
            SyncSettings settings = Copies.slow(source, target, spool);
            LocalServer server = target.primary();
            Copies.fill(source, "order:", 200, 1);
            for (boolean isWritten : new boolean[] {false, true}) {
                Sync sync = Copies.inStep(settings, BOUND);
                try (sync) {
                    server.command("SAVE");
                }
                server.kill();
                server.restart();
                if (isWritten) {
                    server.command("RPUSH", "jobs", "1");
                }
                Copies.fill(source, "order:", 200, 1_000);
            }

            isRefused(settings, "Another client has written to the target", "--accept-loss");
            assertThat(Copies.count(target, "jobs")).isOne();
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"PSYNC", "KEY_BY_KEY"})
    void aFullCopyKeepsWhatAnApplicationHasWrittenWhileTheCopyWasIdle(Way way) throws InterruptedException {
        try (LocalDeployment source = serverWithSmallBacklog();
                LocalDeployment target = server()) {
            SyncSettings settings = Copies.slow(source, target, spool).way(way);
            Copies.fill(source, "order:", 100, 1);
            Sync sync = Copies.inStep(settings, BOUND);
            try (sync) {
                await().atMost(BOUND).until(() -> {
                    target.primary()
                            .command("SET", "session:" + target.primary().command("DBSIZE"), "1");
                    return target.primary().command("HGET", MetadataKeys.UNNAMED.checkpointKey(0), "FOREIGN_WRITES")
                            != null;
                });
            }
            long sessions = Copies.count(target, "session:");
            Copies.fill(source, "order:", 100, 1_000);

            isRefused(settings, "Another client has written to the target", "--accept-loss");
            assertThat(Copies.count(target, "session:")).isEqualTo(sessions);
        }
    }

    private static LocalDeployment serverWithSmallBacklog() {
        return LocalRedis.standalone().config("repl-backlog-size", "16kb").start();
    }

    @Test
    void consentToReplaceDoesNotExtendToAnotherServerAtTheSameAddress() throws InterruptedException {
        try (LocalDeployment source = server();
                LocalDeployment target = server()) {
            source.primary().command("SET", "key", "1");
            SyncSettings settings = Copies.slow(source, target, spool).existing(Existing.REPLACE);
            copy(settings);
            target.primary().restartEmpty();
            copy(settings); // an empty one has nothing to lose

            target.primary().restartEmpty();
            Copies.fill(target, "theirs:", 10, 1);

            isRefused(settings, "is not the target that this sync copied to before");
            assertThat(Copies.count(target, "theirs:")).isEqualTo(10);
        }
    }

    @Test
    void aSelectionThatMatchesNothingIsRefused() throws InterruptedException {
        try (LocalDeployment source = server();
                LocalDeployment target = server()) {
            Copies.fill(source, "order:", 3_000, 1);
            target.primary().command("SET", "theirs", "1");
            SyncSettings settings = Copies.slow(source, target, spool);

            isRefused(settings.include("oder:*").existing(Existing.WIPE), "None of the source's keys matches");
            isRefused(settings.databases(Set.of(1)), "None of the source's keys matches");

            assertThat(Copies.count(target, "theirs")).isOne();
            copy(settings.include("later:*").failOnEmpty(false));
        }
    }

    @Test
    void aCutOverOfNoKeyIsRefused() throws InterruptedException {
        try (LocalDeployment source = server();
                LocalDeployment target = server();
                Sync sync = Copies.inStep(Copies.slow(source, target, spool).include("oder:*"), BOUND)) {
            Copies.fill(source, "order:", 10, 1);

            assertThatThrownBy(() -> sync.cutOver(Duration.ZERO, () -> true, line -> {}))
                    .hasMessageContaining("None of the source's keys matches");
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"PSYNC", "KEY_BY_KEY"})
    void aFilteredCopyLeavesTheLibrariesOfOthers(Way way) throws InterruptedException {
        try (LocalDeployment source = server();
                LocalDeployment target = server()) {
            loadLibrary(source, "ours");
            loadLibrary(target, "theirs");
            source.primary().command("SET", "order:1", "1");

            try (Sync sync =
                    Copies.inStep(Copies.slow(source, target, spool).way(way).include("order:*"), BOUND)) {
                assertThat(libraries(target)).contains("ours", "theirs");
                source.primary().command("FUNCTION", "FLUSH");
                source.primary().command("SET", "order:2", "1");
                await().atMost(BOUND).until(() -> Copies.count(target, "order:") == 2);
                Copies.awaitInStep(sync, BOUND);
            }
            assertThat(libraries(target)).contains("theirs");
        }
    }

    @Test
    void aWholeCopyRemovesALibraryOnlyWithConsent() throws InterruptedException {
        try (LocalDeployment source = server();
                LocalDeployment target = server();
                LocalDeployment prepared = server()) {
            loadLibrary(source, "ours");
            loadLibrary(prepared, "ours");
            loadLibrary(target, "theirs");
            SyncSettings settings = Copies.slow(source, target, spool);

            isRefused(settings, "function library 'theirs'", "--existing replace");

            copy(Copies.slow(source, prepared, spool));
            copy(settings.existing(Existing.REPLACE));
            assertThat(libraries(target)).contains("ours").doesNotContain("theirs");
        }
    }

    @Test
    void theWayBackFromAFilteredCopyNeedsTheInverseSelection() throws InterruptedException {
        try (LocalDeployment a = server();
                LocalDeployment b = server()) {
            a.primary().command("MSET", "order:1", "1", "user:1", "1");
            copy(Copies.slow(a, b, spool).include("order:*").mapPrefix("order:", "o:"));
            Promotion.of(Deployment.parse(b.uri())).run(line -> {});
            b.primary().command("SET", "o:1", "2");
            SyncSettings back = Copies.slow(b, a, spool).existing(Existing.REPLACE);

            isRefused(back, "never had under that name", "include=order:*");
            isRefused(back.mapPrefix("o:", "order:"), "never had under that name");
            isRefused(back.include("o:*", "order:*"), "never had under that name");

            copy(back.include("o:*").mapPrefix("o:", "order:"));
            assertThat(a.primary().command("MGET", "order:1", "user:1")).isEqualTo(List.of("2", "1"));
        }
    }

    @Test
    void aTargetThatCannotFenceDelayedWritesIsRefused() throws InterruptedException {
        try (LocalDeployment source = server();
                LocalDeployment target = server()) {
            source.primary().command("SET", "key", "1");
            target.primary().command("ACL", "SETUSER", "default", "-client", "+client|setname", "+client|id", "-watch");
            SyncSettings settings = Copies.slow(source, target, spool);

            assertThatThrownBy(() -> copy(settings)).hasMessageContaining("--allow-unfenced-target");
            assertThat(Copies.count(target, "key")).isZero();
            if (!target.serverVersion().contains("6.2")) { // which cannot try a command without running it
                isRefused(settings, "--allow-unfenced-target");
            }

            copy(settings.allowUnfencedTarget(true));
            target.primary().command("ACL", "SETUSER", "default", "+watch");
            copy(settings);
        }
    }
}
