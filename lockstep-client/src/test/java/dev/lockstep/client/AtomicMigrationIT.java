package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.AtomicMigration;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("long")
class AtomicMigrationIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(40);

    private final LocalRedis plan =
            LocalRedis.cluster().nodeTimeout(Duration.ofSeconds(3)).config("enable-debug-command", "local");

    @BeforeEach
    void requireFeature() {
        assumeTrue(plan.supportsAtomicMigration(), "needs atomic slot migration");
    }

    @Test
    void aSessionReadsItsWritesWhileTheReplicasLag() {
        try (LocalDeployment redis = plan.links(true).start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            int slot = SlotHash.getSlot("foo");
            List<LocalServer> owners = List.of(redis.primary(slot), redis.primary(0));
            owners.forEach(
                    owner -> redis.link(owner, redis.replicas(owner).get(0)).slow(Duration.ofMillis(200)));
            var commands = cache.replica().sync();
            long count = 0;
            for (int round = 0; round < 2; round++) {
                AtomicMigration migration = redis.moveSlots(owners.get(round), owners.get(1 - round), slot, slot)
                        .atomically();
                var moved = CompletableFuture.runAsync(() -> {
                    migration.startHeld().cancel();
                    migration.startHeld().complete();
                });
                do {
                    assertThat(commands.incr("foo")).isEqualTo(++count);
                    assertThat(commands.get("foo")).isEqualTo("" + count);
                } while (!moved.isDone());
                moved.join();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void durableWritesAreReportedOnlyIfTheFailoverLosesTheirSlot(boolean replicated) {
        List<LostWrites> reports = new CopyOnWriteArrayList<>();
        LockstepListener listener = new LockstepListener() {
            @Override
            public void onWritesLost(LostWrites lost) {
                reports.add(lost);
            }
        };
        try (LocalDeployment redis = plan.start();
                Lockstep cache = Lockstep.builder(Deployment.parse(redis.uri()).toBuilder()
                                .timeout(TIMEOUT)
                                .build())
                        .listener(listener)
                        .connect()) {
            int slot = SlotHash.getSlot("foo");
            LocalServer target = redis.primary(0);
            var durable = cache.primary().writing(Durability.allReplicas()).sync();
            durable.set("foo", "kept");
            durable.set("bar", "in the target's shard");
            if (!replicated) {
                target.command("ACL", "SETUSER", "default", "-psync", "-sync");
                target.command("CLIENT", "KILL", "TYPE", "replica");
            }
            redis.moveSlots(redis.primary(slot), target, slot, slot)
                    .atomically()
                    .start()
                    .complete();
            assertThat(durable.get("foo")).isEqualTo("kept");
            if (replicated) {
                durable.set("bar", "after the import");
            }

            target.kill();

            assertThat(durable.get("foo")).isEqualTo(replicated ? "kept" : null);
            assertThat(reports).hasSize(replicated ? 0 : 1).allMatch(LostWrites::confirmedToo);
        }
    }
}
