package dev.lockstep.client;

import static dev.lockstep.client.WitnessedLoad.statement;
import static dev.lockstep.client.WitnessedLoad.truth;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Whether an answer names the history in which it was given, while slots move and primaries of a Redis Cluster change. */
@Tag("long")
class WitnessOnClusterIT {

    private static final int SLOT = SlotHash.getSlot("count");

    private LocalDeployment redis;
    private Lockstep cache;
    private Witness<String, String> witness;

    @BeforeEach
    void start() {
        redis = LocalRedis.cluster().start();
        cache = Lockstep.connect(redis.uri());
        witness = Witness.over(cache.primary());
    }

    @AfterEach
    void stop() {
        cache.close();
        redis.close();
    }

    private static <T> Testimony<T> reported(CompletionStage<Testimony<T>> stage) throws Exception {
        return stage.toCompletableFuture().get(20, TimeUnit.SECONDS);
    }

    private static Command<String, String, Long> del(String... keys) {
        return new Command<>(
                CommandType.DEL,
                new IntegerOutput<>(StringCodec.UTF8),
                new CommandArgs<>(StringCodec.UTF8).addKeys(keys));
    }

    private LocalServer anotherThan(LocalServer owner) {
        return redis.primaries().stream()
                .filter(primary -> !primary.equals(owner))
                .findFirst()
                .orElseThrow();
    }

    private static String id(LocalServer server) {
        return String.valueOf(server.command("CLUSTER", "MYID"));
    }

    @Test
    void aKeyIsNotLookedForWhereItsSlotMoves() throws Exception {
        String gone = "{moving}gone";
        String here = "{moving}here";
        int slot = SlotHash.getSlot(gone);
        cache.primary().sync().mset(java.util.Map.of(gone, "1", here, "2"));
        LocalServer from = redis.primary(slot);
        LocalServer to = anotherThan(from);
        String old = reported(witness.proven(statement(here))).replicationId();
        to.command("CLUSTER", "SETSLOT", "" + slot, "IMPORTING", id(from));
        from.command("CLUSTER", "SETSLOT", "" + slot, "MIGRATING", id(to));
        assertThat(from.command("MIGRATE", to.host(), "" + to.port(), gone, "0", "5000"))
                .isEqualTo("OK");

        assertThat(reported(witness.proven(del(gone)))).isEqualTo(new Testimony<>(null, null, null, 0, true));
        assertThat(reported(witness.proven(del(gone, here))).slotMoves()).isTrue();
        assertThat(reported(witness.proven(statement("{moving}new"))).slotMoves())
                .isTrue();
        assertThat(cache.primary().sync().get(gone)).as("by ASK, as ever").isEqualTo("1");
        assertThat(cache.primary().sync().exists("{moving}new")).isZero();
        Testimony<String> stays = reported(witness.proven(statement(here)));
        assertThat(stays.replicationId()).isEqualTo(truth(stays)).isEqualTo(old);

        assertThat(redis.moveSlots(from, to, List.of(slot)).run()).isTrue();
        Testimony<String> arrived = reported(witness.proven(statement(gone))); // by MOVED
        assertThat(arrived.replicationId()).isEqualTo(truth(arrived)).isNotEqualTo(old);
        assertThat(reported(witness.proven(del(gone, here))).value()).isEqualTo(2);
    }

    @Test
    void theHistoryIsThatOfTheShardThatHasTheSlotNow() throws Exception {
        LocalServer from = redis.primaries().get(0);
        LocalServer to = redis.primaries().get(1);
        int slot = SlotHash.getSlot("witnessed-0-0");
        try (WitnessedLoad load = WitnessedLoad.of(4, key -> witness.proven(statement(key)))) {
            load.awaitAnswers(500);
            LocalServer home = redis.primary(slot);
            LocalServer away = anotherThan(home);
            assertThat(redis.moveSlots(home, away, List.of(slot)).run()).isTrue();
            assertThat(redis.moveSlots(from, to, 0, 20).run()).isTrue();
            load.awaitAnswers(500);
            load.stop();
            assertThat(load.wrong()).isEmpty();
            assertThat(load.failures()).isEmpty();
        }
    }

    /** A replica becomes the primary without asking anybody. Nobody cuts connections to the former one. */
    private void takeOver(LocalServer replica) {
        await().atMost(Duration.ofSeconds(20))
                .until(() ->
                        String.valueOf(replica.command("INFO", "replication")).contains("master_link_status:up"));
        replica.command("CLUSTER", "FAILOVER", "TAKEOVER");
        await().atMost(Duration.ofSeconds(20)).until(() -> redis.primary(SLOT).equals(replica));
    }

    @Test
    void aNodeThatIsDemotedAndPromotedAgainNamesItsNewHistory() throws Exception {
        LocalServer node = redis.primary(SLOT);
        LocalServer replica = redis.replicas(node).get(0);
        String first = reported(witness.proven(statement("count"))).replicationId();
        try (WitnessedLoad load = WitnessedLoad.of(2, key -> witness.proven(statement(key)))) {
            load.awaitAnswers(500);
            takeOver(replica);
            takeOver(node);
            load.awaitAnswers(500);
            load.stop();
            assertThat(load.wrong()).isEmpty();
            assertThat(load.failures()).isEmpty();
        }
        assertThat(redis.primary(SLOT)).isEqualTo(node);
        Testimony<String> now = reported(witness.proven(statement("count")));
        assertThat(now.replicationId()).isEqualTo(truth(now)).isNotEqualTo(first);
    }

    @Test
    void keysOfSeveralSlotsOrNoneAreRefused() {
        assertThatThrownBy(() -> reported(witness.proven(del("a", "b"))))
                .hasCauseInstanceOf(RefusedException.class)
                .hasMessageContaining("different slots");
        assertThatThrownBy(() -> reported(
                        witness.proven(new Command<>(CommandType.DBSIZE, new IntegerOutput<>(StringCodec.UTF8), null))))
                .hasCauseInstanceOf(RefusedException.class)
                .hasMessageContaining("requires a command with a key");
    }
}
