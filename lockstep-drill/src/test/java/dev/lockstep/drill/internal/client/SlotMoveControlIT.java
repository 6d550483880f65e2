package dev.lockstep.drill.internal.client;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.DrillFixtures;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.faults.ObservedShards;
import dev.lockstep.drill.internal.faults.SlotOwners;
import dev.lockstep.drill.internal.faults.SlotPlacement;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.ReplicationInfo;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisCommands;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A client that holds one shard's offset against another shard's: the drill has to find what it reads then. */
@Tag("long")
class SlotMoveControlIT {
    private static final WorkloadKeys KEYS = new WorkloadKeys("control", 1);
    private static final Key REGISTER = KEYS.register(0, 0);
    private static final Actor ACTOR = new Actor(0, 0, 0);

    private final long origin = System.nanoTime();
    private final List<RecordedCall> calls = new ArrayList<>();

    private long now() {
        return System.nanoTime() - origin;
    }

    @Test
    void findsAClientThatKeepsTheOldShardsTokenWhenASlotHasMoved() {
        try (LocalDeployment redis = DrillFixtures.started(LocalRedis.cluster().password("drill"))) {
            ObservedShards observed = new ObservedShards(3);
            SlotPlacement placement = SlotOwners.assignShards(redis, observed);
            LocalServer from = redis.primary(REGISTER.slot());
            LocalServer to = redis.primaries().stream()
                    .filter(node -> !node.equals(from))
                    .findFirst()
                    .orElseThrow();
            LocalServer replica = redis.replicas(to).get(0);
            RedisClient client = RedisClient.create();
            try (var writes = client.connect(uri(from));
                    var reads = client.connect(uri(replica))) {
                reads.sync().readOnly();
                write(writes.sync());
                long token = offset(from);
                runAhead(to, replica, token);
                leave(replica);
                SlotPlacement.Move move = new SlotPlacement.Move(
                        Set.of(REGISTER.slot()),
                        observed.shardAt(from.port()),
                        observed.shardAt(to.port()),
                        now(),
                        Long.MAX_VALUE);
                placement.recordMoveStarted(move);
                assertThat(redis.moveSlots(from, to, List.of(REGISTER.slot())).run())
                        .isTrue();
                placement.recordMoveCompleted(move, now());

                assertThat(offset(replica)).isGreaterThan(token); // and so the client thinks that it is fresh enough
                await().atMost(10, SECONDS).until(() -> reads(reads.sync()));
            } finally {
                client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
            }

            ClientHistory history = new ClientHistory(
                    KEYS.keys(),
                    calls,
                    ClientReports.NONE,
                    List.of(),
                    Map.of(),
                    placement,
                    new ApplicationPauses(List.of()));
            assertThat(new SessionChecker()
                            .check(history).stream()
                                    .flatMap(finding -> finding.violations().stream())
                                    .map(Violation::anomaly))
                    .containsExactly(Anomaly.OWN_WRITE_NOT_READ);
        }
    }

    private static RedisURI uri(LocalServer node) {
        return RedisURI.builder()
                .withHost(node.host())
                .withPort(node.port())
                .withPassword("drill".toCharArray())
                .build();
    }

    private static long offset(LocalServer node) {
        return ReplicationInfo.parse(String.valueOf(node.command("INFO", "replication")))
                .position()
                .offset();
    }

    /** Offsets of different shards have nothing to do with each other: the new owner's is the greater number. */
    private static void runAhead(LocalServer to, LocalServer replica, long token) {
        Key other =
                KEYS.keys().stream().filter(key -> isOwner(to, key)).findFirst().orElseThrow();
        to.command("SET", other.name(), "x".repeat((int) token + 10_000));
        await().atMost(10, SECONDS).until(() -> offset(replica) > token);
    }

    private static boolean isOwner(LocalServer node, Key key) {
        try {
            node.command("EXISTS", key.name());
            return true;
        } catch (LocalRedisException e) {
            return false; // MOVED
        }
    }

    /** The replica loses its primary, not the cluster: it still learns whose slots are whose. */
    private static void leave(LocalServer replica) {
        replica.command("CONFIG", "SET", "masterauth", "another");
        replica.command("CLIENT", "KILL", "TYPE", "master");
    }

    private void write(RedisCommands<String, String> redis) {
        long invoked = now();
        redis.set(REGISTER.name(), WorkloadKeys.formatValue(REGISTER, 1));
        calls.add(new RecordedCall(ACTOR, Op.WRITE, REGISTER.id(), 1, invoked, now(), CallOutcome.OK));
    }

    /** Whether the replica serves the slot by now. */
    private boolean reads(RedisCommands<String, String> redis) {
        long invoked = now();
        try {
            long value = WorkloadKeys.parseSequence(REGISTER, redis.get(REGISTER.name()));
            return calls.add(
                    new RecordedCall(ACTOR, Op.READ_REPLICA, REGISTER.id(), value, invoked, now(), CallOutcome.OK));
        } catch (RedisCommandExecutionException e) {
            return false; // MOVED: it has not heard yet
        }
    }
}
