package dev.lockstep.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class AtomicMigrationIT {
    private static final int SLOT_OF_FOO = 12_182;

    private final LocalRedis plan = LocalRedis.cluster().shards(2).replicas(0).nodeTimeout(Duration.ofSeconds(5));

    @Test
    void aHeldMigrationCanBeCancelledOrCompleted() {
        assumeTrue(plan.supportsAtomicMigration(), "needs atomic slot migration");
        plan.password("secret").links(true).config("enable-debug-command", "local");
        try (LocalDeployment redis = plan.start()) {
            LocalServer from = redis.primary(SLOT_OF_FOO);
            LocalServer to = redis.primary(0);
            List<Integer> slots = List.of(SLOT_OF_FOO, 13_000, 13_001);
            AtomicMigration migration = redis.moveSlots(from, to, slots).atomically();

            migration.startHeld().cancel();
            assertThat(from.command("INCR", "foo")).isEqualTo(1L);

            migration.startHeld();
            assertThat(from.command("INCR", "foo")).isEqualTo(2L);
            assertThat(migration.isRunning()).isTrue();
            migration.complete();
            migration.cancel(); // too late, and harmless
            assertThat(to.command("INCR", "foo")).isEqualTo(3L);

            redis.moveSlots(to, from, slots).atomically().start().complete();
            assertThat(from.command("INCR", "foo")).isEqualTo(4L);
        }
    }

    @Test
    void slotsCanMoveKeyByKeyAfterAMigrationHasFailed() {
        assumeTrue(plan.supportsAtomicMigration(), "needs atomic slot migration");
        try (LocalDeployment redis =
                plan.config("enable-debug-command", "local").start()) {
            LocalServer to = redis.primary(0);
            SlotMove move = redis.moveSlots(redis.primary(SLOT_OF_FOO), to, List.of(SLOT_OF_FOO));
            AtomicMigration migration = move.atomically().startHeld();
            to.kill();
            assertThatThrownBy(migration::complete).hasMessageContaining(" failed. Migration tasks on the source");
            migration.cancel();
            to.restart();
            assertThat(move.run()).isTrue();
        }
    }

    @Test
    void bothKindsOfMoveTakeEveryDatabase() throws IOException {
        assumeTrue(plan.supportsClusterDatabases(), "needs cluster-databases");
        try (LocalDeployment redis = plan.clusterDatabases(3).start()) {
            LocalServer from = redis.primary(SLOT_OF_FOO);
            LocalServer to = redis.primary(0);
            try (RespConnection connection = from.spec().endpoint().connect(Duration.ofSeconds(30))) {
                connection.call("SELECT", "2");
                connection.call("SET", "foo", "bar");
                redis.moveSlots(from, to, List.of(SLOT_OF_FOO)).run();
                assertThat(to.info("keyspace")).containsOnlyKeys("db2");
                redis.moveSlots(to, from, List.of(SLOT_OF_FOO))
                        .atomically()
                        .start()
                        .complete();
                assertThat(connection.call("GET", "foo")).isEqualTo("bar");
            }
        }
    }
}
