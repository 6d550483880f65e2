package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotTags;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.SlotRange;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Several processes share the slots of one source. */
@Timeout(180)
class MembersIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private static LocalDeployment cluster() {
        return LocalRedis.cluster().replicas(0).start();
    }

    private static void count(LocalDeployment source) {
        try (Writer writer = new Writer(source)) {
            for (int i = 0; i < 1_000; i++) {
                writer.send("INCR", "counter:" + i % 100);
            }
        }
    }

    @Tag("long")
    @Test
    void oneProcessGoesOnAsMembersAndBackWithoutAFullCopy() throws InterruptedException {
        try (LocalDeployment source = cluster();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool);
            for (int members : new int[] {1, 2, 4, 1}) {
                count(source);
                try (Members all = new Members(settings, members)) {
                    count(source);
                    SyncIT.assertEqual(source, target);
                    assertThat(all.each().stream()
                                    .flatMap(sync -> sync.slots().stream())
                                    .mapToInt(SlotRange::size)
                                    .sum())
                            .isEqualTo(16_384);
                    assertThat(all.shards()).isEqualTo(Math.max(3, members));
                }
            }
            assertThat(Copies.fullCopies(source.primaries())).matches("(sync_full:1)+");
            assertThat(target.primary().command("HGET", MetadataKeys.UNNAMED.recordsKey(), "format"))
                    .hasToString("2");
        }
    }

    @Tag("full")
    @Test
    void whoDoesNotFitIsRefusedByNameAndDisturbsNobody() throws InterruptedException {
        try (LocalDeployment source = cluster();
                LocalDeployment other = cluster();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool.resolve("more"));
            SyncSettings second = settings.member(new Member(1, 2));
            count(source);
            try (Members all = new Members(Copies.slow(source, target, spool), 2)) {
                Map.of(
                                second,
                                "(member 1/2, run",
                                settings,
                                "as one of 2 sync processes, but this process has no --member",
                                settings.member(new Member(2, 3)),
                                "as one of 2 sync processes, but this process has --member 2/3",
                                second.exclude("counter:1"),
                                "(--member 1/2) uses \"keys: databases=all exclude=counter:1",
                                Copies.slow(other, target, spool).member(new Member(1, 2)),
                                "from another source")
                        .forEach((misfit, words) -> {
                            assertThatThrownBy(misfit::start)
                                    .isInstanceOf(SyncException.class)
                                    .hasMessageContaining("(member ")
                                    .hasMessageContaining(words);
                            assertThat(obstacles(misfit)).contains(words);
                        });
                assertThatThrownBy(Copies.slow(target, source, spool).member(new Member(0, 2))::start)
                        .hasMessageContaining("has only one shard");
                count(source);
                SyncIT.assertEqual(source, target);
                all.awaitInStep();
            }
            assertThat(Copies.fullCopies(source.primaries())).matches("(sync_full:1)+");
        }
    }

    private static String obstacles(SyncSettings settings) {
        try {
            return settings.preflight().obstacles().toString();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource(names = {"PSYNC", "KEY_BY_KEY"})
    void aSlotStaysWithItsMemberWhereverItMoves(Way way) throws InterruptedException {
        try (LocalDeployment source = cluster();
                LocalDeployment target = cluster()) {
            LocalServer one = source.primary(0);
            LocalServer other = source.primary(8_000);
            count(source);
            try (SlotWriter load = new SlotWriter(source);
                    Members all = new Members(Copies.slow(source, target, spool).way(way), 3)) {
                SourceSlotsIT.move(source, one, other, 0, 39);
                Awaitility.await().atMost(BOUND).until(() -> all.shards() == 4);
                all.awaitInStep();
                SourceSlotsIT.move(source, other, one, 0, 39);
                Awaitility.await().atMost(BOUND).until(() -> all.shards() == 3);
                load.end();
                SyncIT.assertEqual(source, target);
                all.awaitInStep();
            }
        }
    }

    @Tag("full")
    @Test
    void slotsThatMoveWhileTheirMemberIsAwayAreFollowedAndASingleProcessCopiesThemAnew() throws InterruptedException {
        try (LocalDeployment source = cluster();
                LocalDeployment target = cluster()) {
            SyncSettings settings = Copies.slow(source, target, spool);
            count(source);
            for (int first : new int[] {0, 20}) {
                try (SlotWriter load = new SlotWriter(source);
                        Members all = new Members(settings, 3)) {
                    all.get(0).close();
                    SourceSlotsIT.move(source, source.primary(first), source.primary(8_000), first, first + 19);
                    load.end();
                    source.primary(first).command("SET", "{" + SlotTags.of(first) + "}moved", "1");
                    Copies.awaitInStep(all.get(1), BOUND); // its record of the shard is now past those writes
                }
                try (Members all = new Members(settings, first == 0 ? 3 : 1)) {
                    SyncIT.assertEqual(source, target);
                    all.awaitInStep();
                }
            }
        }
    }

    @Tag("full")
    @Test
    void membersRestoreTheirDealInATargetThatWasEmptied() throws InterruptedException {
        try (LocalDeployment source = cluster();
                LocalDeployment target = LocalRedis.standalone().start()) {
            count(source);
            SyncSettings settings = Copies.slow(source, target, spool);
            try (Members all = new Members(settings, 3)) {
                Object deal = target.primary().command("GET", MetadataKeys.UNNAMED.slotAssignmentKey());
                target.primary().command("FLUSHALL");
                SyncIT.assertEqual(source, target);
                all.awaitInStep();
                assertThat(target.primary().command("GET", MetadataKeys.UNNAMED.slotAssignmentKey()))
                        .isEqualTo(deal);
                assertThat(target.primary().command("HGET", MetadataKeys.UNNAMED.recordsKey(), "format"))
                        .hasToString("3");
            }
        }
    }

    @Tag("full")
    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void aTargetThatIsEmptiedAfterTheLeaseHasMovedIsNoStranger(int members) throws InterruptedException {
        try (LocalDeployment source = cluster();
                LocalDeployment target = cluster()) {
            count(source);
            try (Members all = new Members(Copies.slow(source, target, spool), members)) {
                LocalServer next = target.primary(8_000);
                SourceSlotsIT.move(target, target.primary(0), next, 0, 0);
                // The copy's own writes reach a flushed server before the next renewal.
                next.command(
                        "EVAL",
                        "redis.call('FLUSHALL'); redis.call('SET', KEYS[1], 'v')",
                        "1",
                        "{" + SlotTags.of(0) + "}");
                SyncIT.assertEqual(source, target);
                all.awaitInStep();
            }
        }
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource(names = {"PSYNC", "KEY_BY_KEY"})
    void aFlushOfOneShardLeavesTheKeysOfTheOtherMembers(Way way) throws InterruptedException {
        try (LocalDeployment source = cluster();
                LocalDeployment target = LocalRedis.standalone().start()) {
            count(source);
            try (Members all = new Members(Copies.slow(source, target, spool).way(way), 3)) {
                source.primary(0).command("FLUSHALL");
                SyncIT.assertEqual(source, target);
                all.awaitInStep();
                assertThat(Copies.count(target, "counter:")).isBetween(1, 99);
                assertThat((List<?>) target.primary().command("KEYS", MetadataKeys.UNNAMED.leaseOwnerKey() + ":*"))
                        .hasSize(3);
            }
        }
    }
}
