package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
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
    static void awaitTaken(LocalDeployment target, int slot, int with) {
        Awaitility.await().atMost(BOUND).until(() -> {
            List<?> reported = (List<?>) target.primary(0).command("HVALS", MetadataKeys.UNNAMED.recordsKey());
            List<BitSet> have = reported.stream()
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
}
