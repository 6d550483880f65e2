package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.key.SlotTags;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.topology.SlotRange;
import java.nio.file.Path;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Copies of a Redis Cluster whose slots move from shard to shard meanwhile. */
@Timeout(180)
class SourceSlotsIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private Sync start(LocalDeployment source, LocalDeployment target) throws InterruptedException {
        return Copies.inStep(Copies.between(source, target, spool), BOUND);
    }

    /** Once a move has ended, a node may need a moment to hear of it. */
    static void move(LocalDeployment source, LocalServer from, LocalServer to, int first, int last) {
        Awaitility.await()
                .atMost(BOUND)
                .ignoreExceptions()
                .until(() -> source.moveSlots(from, to, first, last).run());
    }

    /** Waits until the lane of one slot is the only one that has another. */
    private static void awaitTaken(LocalDeployment target, int slot, int with) {
        Awaitility.await().atMost(BOUND).until(() -> {
            List<?> told = (List<?>) target.primary(0).command("HVALS", MetadataKeys.UNNAMED.recordsKey());
            List<BitSet> have = told.stream()
                    .filter(text -> String.valueOf(text).startsWith("generation="))
                    .map(text -> SlotRange.toSet(ShardRecord.parse(1, String.valueOf(text), MetadataKeys.UNNAMED)
                            .slots()))
                    .filter(slots -> slots.get(slot))
                    .toList();
            return have.size() == 1 && have.get(0).get(with);
        });
    }

    @Tag("long")
    @Test
    void slotsGoFromShardToShardAndNothingIsCopiedAnew() throws Exception {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer one = source.primary(0);
            LocalServer other = source.primary(16_000);
            try (SlotWriter load = new SlotWriter(source);
                    Sync sync = start(source, target)) {
                String copies = Copies.fullCopies(source.primaries());
                move(source, one, other, 0, 19);
                move(source, one, other, 20, 39);
                awaitTaken(target, 39, 16_000);
                move(source, other, one, 0, 19);
                load.end();
                SyncIT.assertEqual(source, target);
                Copies.awaitInStep(sync, BOUND);
                assertThat(Copies.fullCopies(source.primaries())).isEqualTo(copies);
            }
        }
    }

    @Tag("long")
    @Test
    void aShardThatComesToTheSourceIsCopiedToo() throws Exception {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.cluster().replicas(0).start()) {
            try (SlotWriter load = new SlotWriter(source);
                    Sync sync = start(source, target)) {
                LocalServer one = source.primary(0);
                String copies = Copies.fullCopies(source.primaries());
                move(source, one, source.addShard(), 0, 39);
                load.end();
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() -> sync.progress().lanes().size() == 4);
                SyncIT.assertEqual(source, target);
                Copies.awaitInStep(sync, BOUND);
                SyncIT.assertEqual(source, target);
                assertThat(Copies.fullCopies(source.primaries())).isEqualTo(copies + "sync_full:1");
            }
        }
    }

    @Tag("long")
    @Test
    void whatCannotBeFollowedIsCopiedAnew() throws Exception {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer one = source.primary(0);
            LocalServer other = source.primary(16_000);
            try (SlotWriter load = new SlotWriter(source)) {
                start(source, target).close();
                move(source, one, other, 0, 39);
                move(source, other, one, 0, 39);
                load.end();
            }
            try (Sync sync = start(source, target)) {
                SyncIT.assertEqual(source, target);
                Copies.awaitInStep(sync, BOUND);
                assertThat(Copies.fullCopies(List.of(one))).isEqualTo("sync_full:2");
            }
        }
    }

    private static boolean isValkey(LocalServer server) {
        return String.valueOf(server.command("INFO", "server")).contains("valkey_version");
    }

    private static void assumeMovesAtOnce(LocalDeployment source) {
        assumeThat(Releases.knows(source, "CLUSTER|MIGRATESLOTS") || Releases.knows(source, "CLUSTER|MIGRATION"))
                .isTrue();
    }

    /** Begins to move the slots 0 to 19 and 25 to 39, once both nodes know who has them. */
    private static void beginAtOnce(LocalServer from, LocalServer to) {
        String id = (String) to.command("CLUSTER", "MYID");
        Awaitility.await()
                .atMost(BOUND)
                .ignoreExceptions()
                .until(
                        () -> isValkey(from)
                                ? from.command(
                                        "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "19", "25", "39", "NODE", id)
                                : to.command("CLUSTER", "MIGRATION", "IMPORT", "0", "19", "25", "39"),
                        reply -> String.valueOf(reply).matches("OK|[0-9a-f]{40}"));
    }

    private static void moveAtOnce(LocalServer from, LocalServer to) {
        beginAtOnce(from, to);
        Awaitility.await()
                .atMost(BOUND)
                .until(() -> String.valueOf(to.command("CLUSTER", "NODES"))
                        .lines()
                        .anyMatch(line -> line.contains("myself") && line.contains(" 0-")));
    }

    /** Lists that expire, in the slots that move: Valkey imports each by several commands. */
    private static void fillMovingSlots(LocalDeployment source) {
        try (Writer writer = new Writer(source)) {
            for (int i = 0; i < 400; i++) {
                String key = "{" + SlotTags.of(i % 40) + "}resting:" + i;
                writer.send("RPUSH", key, "a", "b".repeat(2_000));
                writer.send("PEXPIRE", key, "3600000");
            }
        }
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void slotsThatMoveAllAtOnceAreFollowed(boolean toCluster) throws Exception {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start()) {
            assumeMovesAtOnce(source);
            fillMovingSlots(source);
            LocalServer one = source.primary(0);
            LocalServer other = source.primary(16_000);
            try (LocalDeployment target = toCluster
                            ? LocalRedis.cluster().shards(2).replicas(0).start()
                            : LocalRedis.standalone().start();
                    SlotWriter load = new SlotWriter(source)) {
                String copies;
                try (Sync sync = start(source, target)) {
                    copies = Copies.fullCopies(source.primaries());
                    moveAtOnce(one, other);
                    awaitTaken(target, 39, 16_000);
                    Copies.awaitInStep(sync, BOUND);
                }
                moveAtOnce(other, one); // while nothing copies
                try (Sync sync = start(source, target)) {
                    load.end();
                    SyncIT.assertEqual(source, target);
                    Copies.awaitInStep(sync, BOUND);
                }
                assertThat(Copies.fullCopies(source.primaries())).isEqualTo(copies);
                assertThat(one.calls("DUMP") + other.calls("DUMP")).isLessThan(100);
            }
        }
    }

    @Tag("long")
    @Test
    void aMoveAtOnceThatIsCalledOffChangesNothing() throws Exception {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            assumeMovesAtOnce(source);
            fillMovingSlots(source);
            LocalServer one = source.primary(0);
            LocalServer other = source.primary(16_000);
            try (SlotWriter load = new SlotWriter(source);
                    Sync sync = start(source, target)) {
                String copies = Copies.fullCopies(source.primaries());
                one.command("CONFIG", "SET", "rdb-key-save-delay", "50000");
                beginAtOnce(one, other);
                Awaitility.await().atMost(BOUND).until(() -> other.calls("RPUSH") + other.calls("RESTORE") > 0);
                if (isValkey(one)) {
                    one.command("CLUSTER", "CANCELSLOTMIGRATIONS");
                } else {
                    other.command("CLUSTER", "MIGRATION", "CANCEL", "ALL");
                }
                load.end();
                other.command("SET", "{" + SlotTags.of(16_000) + "}after", "1");
                SyncIT.assertEqual(source, target);
                Copies.awaitInStep(sync, BOUND);
                assertThat(Copies.fullCopies(source.primaries())).isEqualTo(copies);
            }
        }
    }

    @Tag("long")
    @Test
    void aNewShardThatImportsAtOnceIsTheOnlyOneToBeCopied() throws Exception {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            assumeMovesAtOnce(source);
            fillMovingSlots(source);
            List<LocalServer> old = List.copyOf(source.primaries());
            try (SlotWriter load = new SlotWriter(source);
                    Sync sync = start(source, target)) {
                String copies = Copies.fullCopies(old);
                LocalServer added = source.addShard();
                added.command("CONFIG", "SET", "repl-diskless-sync-delay", "1");
                moveAtOnce(source.primary(0), added);
                added.command("DEL", "{" + SlotTags.of(0) + "}resting:0"); // before its snapshot, so no stream says it
                awaitTaken(target, 39, 0);
                load.end();
                SyncIT.assertEqual(source, target);
                Copies.awaitInStep(sync, BOUND);
                assertThat(Copies.fullCopies(old)).isEqualTo(copies);
            }
        }
    }
}
