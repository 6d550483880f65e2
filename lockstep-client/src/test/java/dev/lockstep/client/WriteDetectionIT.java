package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.BitFieldArgs;
import io.lettuce.core.GetExArgs;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisNoScriptException;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.SortArgs;
import io.lettuce.core.TransactionResult;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Which calls count as writes for the journal, for durability and for sessions. Renamed commands stand in for those of modules. */
@Timeout(120)
class WriteDetectionIT {

    private static final Durability DURABLE = Durability.replicas(1).within(Duration.ofMillis(100));
    private static final String WRITE = "redis.call('set', KEYS[1], 'new') ";
    private static final String WRITE_AND_FAIL = WRITE + "return redis.call('incr', KEYS[1])";
    private static final String WRITE_AND_NEST_ERROR = WRITE + "return {1, redis.pcall('incr', KEYS[1])}";

    private enum Via {
        VIEW,
        EXCLUSIVE,
        TRANSACTION,
        WITNESS
    }

    private final Set<String> lostKeys = ConcurrentHashMap.newKeySet();
    private LocalDeployment redis;
    private Lockstep client;

    private View<String, String> start(LocalRedis plan) {
        redis = plan.start();
        client = Lockstep.builder(redis.uri())
                .listener(new LockstepListener() {
                    @Override
                    public void onWritesLost(LostWrites lost) {
                        lost.writes().forEach(write -> lostKeys.add(write.keyText()));
                    }
                })
                .connect();
        return client.primary().repairing(RepairPolicy.INVALIDATE);
    }

    /** A server without a replica, whose restart loses all but the key "kept". */
    private View<String, String> start() {
        View<String, String> view = start(LocalRedis.standalone()
                .config("appendonly", "no")
                .config("rename-command", "STRLEN MODULE.READ")
                .config("rename-command", "BITCOUNT JSON.GET")
                .config("rename-command", "PTTL JSON.UNLISTED")
                .config("rename-command", "OBJECT MODULE.CONTAINER")
                .config("rename-command", "DECR MODULE.WRITE"));
        redis.primary().command("SET", "kept", "text");
        redis.primary().command("SAVE");
        return view;
    }

    @AfterEach
    void stop() {
        client.close();
        redis.close();
    }

    private void assertRestartLoses(String... keys) {
        LocalServer server = redis.primary();
        server.kill();
        server.restart();
        assertThat(client.primary().sync().get("kept")).isEqualTo("text");
        assertThat(lostKeys).containsExactlyInAnyOrder(keys);
    }

    private static void send(View<String, String> view, Via via, String name, String... arguments) {
        var type = new Keyword(name);
        var output = new IntegerOutput<>(StringCodec.UTF8);
        var args = new CommandArgs<>(StringCodec.UTF8).addValues(arguments);
        switch (via) {
            case VIEW -> view.sync().dispatch(type, output, args);
            case WITNESS ->
                Witness.over(view)
                        .proven(new Command<>(type, output, args))
                        .toCompletableFuture()
                        .join();
            case EXCLUSIVE -> {
                try (var own = view.exclusive()) {
                    own.sync().dispatch(type, output, args);
                }
            }
            case TRANSACTION -> {
                try (var own = view.exclusive()) {
                    own.sync().multi();
                    own.sync().dispatch(type, output, args);
                    assertThat(own.sync().exec()).singleElement().isInstanceOf(Long.class);
                }
            }
        }
    }

    @ParameterizedTest
    @EnumSource
    void aReadOnlyCommandIsNotJournalled(Via via) {
        View<String, String> view = start();
        send(view, via, "MODULE.WRITE", "written");
        send(view, via, "MODULE.READ", "kept");
        send(view, via, "MODULE.READ", "kept"); // with cached flags
        send(view, via, "JSON.GET", "kept");
        send(view, via, "JSON.UNLISTED", "kept");
        send(view, via, "MODULE.CONTAINER", "refcount", "kept");
        assertRestartLoses("written");
    }

    @ParameterizedTest
    @EnumSource
    void aReadOnlyCommandDoesNotWaitForReplicas(Via via) {
        View<String, String> view = start().writing(DURABLE);
        send(view, via, "MODULE.READ", "kept");
        assertThatThrownBy(() -> send(view, via, "MODULE.WRITE", "written"))
                .hasStackTraceContaining("NotDurableException");
    }

    @ParameterizedTest
    @EnumSource(names = {"VIEW", "EXCLUSIVE", "TRANSACTION"})
    void aWriteCommandThatOnlyReadsOrFindsItsKeyTakenIsNotJournalled(Via via) {
        View<String, String> view = start();
        try (var own = view.exclusive()) {
            RedisCommands<String, String> commands = via == Via.VIEW ? view.sync() : own.sync();
            if (via == Via.TRANSACTION) {
                commands.multi();
            }
            commands.getex("kept", new GetExArgs());
            commands.bitfield("kept", new BitFieldArgs().get(BitFieldArgs.unsigned(4), 0));
            commands.msetnx(Map.of("kept", "mine"));
            commands.set("kept", "mine", SetArgs.Builder.nx());
            commands.bitfield("bits", new BitFieldArgs().set(BitFieldArgs.unsigned(4), 0, 1));
            commands.msetnx(Map.of("free", "mine"));
            commands.set("lock", "mine", SetArgs.Builder.nx());
            if (via == Via.TRANSACTION) {
                commands.exec();
            }
        }
        assertRestartLoses("bits", "free", "lock");
    }

    @Test
    void theSourceKeysOfAWriteAreNotJournalled() {
        RedisCommands<String, String> commands = start().sync();
        commands.copy("kept", "copy");
        commands.bitopNot("inverse", "kept");
        commands.sunionstore("union", "source");
        commands.sort("source");
        commands.sortStore("source", new SortArgs(), "sorted");
        assertRestartLoses("copy", "inverse", "union", "sorted");
    }

    @Test
    void aTransactionIsJournalledExceptForCommandsThatFailedWithoutWriting() {
        try (var own = start().exclusive()) {
            own.sync().multi();
            own.sync().mget("kept", "absent");
            own.sync().lrange("absent", 0, -1);
            own.sync().incr("kept");
            own.sync().set("written", "new");
            own.sync().eval(WRITE_AND_FAIL, ScriptOutputType.INTEGER, "scripted");
            assertThat(own.sync().exec()).hasSize(5);
        }
        assertRestartLoses("written", "scripted");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aFailedScriptIsJournalledUnlessItNeverRan(boolean exclusive) {
        View<String, String> view = start().writing(DURABLE);
        try (var own = view.exclusive()) {
            RedisCommands<String, String> commands = exclusive ? own.sync() : view.sync();
            assertThatThrownBy(() -> commands.eval(WRITE_AND_FAIL, ScriptOutputType.INTEGER, "failed"))
                    .hasMessageContaining("not an integer");
            assertThatThrownBy(() -> commands.eval(WRITE_AND_NEST_ERROR, ScriptOutputType.MULTI, "nested"))
                    .isInstanceOf(NotDurableException.class);
            assertThatThrownBy(() -> commands.eval(
                            WRITE + "return redis.error_reply('NOPERM mine')", ScriptOutputType.INTEGER, "own"))
                    .hasMessageContaining("mine");
            assertThatThrownBy(() -> commands.evalsha("0".repeat(40), ScriptOutputType.INTEGER, "kept"))
                    .isInstanceOf(RedisNoScriptException.class);
            assertThatThrownBy(() -> commands.eval("not Lua", ScriptOutputType.INTEGER, "kept"))
                    .hasMessageContaining("compiling");
            assertThatThrownBy(() -> commands.incr("kept")).hasMessageContaining("not an integer");
        }
        assertRestartLoses("failed", "nested", "own");
    }

    @Test
    void aFailedFunctionIsJournalledUnlessItNeverRan() {
        RedisCommands<String, String> commands = start().sync();
        assumeThat(redis.primary().command("COMMAND", "INFO", "FCALL"))
                .as("functions")
                .isNotEqualTo(Collections.singletonList(null));
        commands.functionLoad(
                "#!lua name=test\nredis.register_function('fails', function(KEYS) " + WRITE_AND_FAIL + " end)");
        assertThatThrownBy(() -> commands.fcall("fails", ScriptOutputType.INTEGER, "failed"))
                .hasMessageContaining("not an integer");
        assertThatThrownBy(() -> commands.fcall("absent", ScriptOutputType.INTEGER, "kept"))
                .hasMessageContaining("not found");
        assertRestartLoses("failed");
    }

    private static TransactionResult setAndFail(View<String, String> view, String error) {
        try (var own = view.exclusive("order")) {
            own.sync().multi();
            own.sync().set("order", "paid");
            own.sync().eval("return redis.error_reply('" + error + "')", ScriptOutputType.STATUS, "order");
            return own.sync().exec();
        }
    }

    @Test
    void aDurableTransactionWaitsAlthoughOneCommandFails() {
        View<String, String> view = start(LocalRedis.standalone().replicas(1));
        assertThat(setAndFail(view.writing(Durability.replicas(1)), "ERR no stock"))
                .last()
                .isInstanceOf(RedisCommandExecutionException.class);
        assertThat(redis.replicas().get(0).command("GET", "order")).isEqualTo("paid");

        redis.replicas().get(0).command("CLIENT", "PAUSE", "120000", "WRITE");
        assertThatThrownBy(() -> setAndFail(view.writing(DURABLE), "ERR no stock"))
                .isInstanceOf(NotDurableException.class);
    }

    @Test
    void aFailedScriptRaisesTheFloorsOfAJoinedSession() {
        start(LocalRedis.standalone().replicas(1))
                .writing(Durability.replicas(1))
                .sync()
                .set("key", "old");
        assertThat(client.replica().sync().get("key")).isEqualTo("old");
        redis.replicas().get(0).command("CLIENT", "PAUSE", "120000", "WRITE");

        Session session = client.newJoinedSession();
        assertThatThrownBy(() -> session.primary().sync().eval(WRITE_AND_FAIL, ScriptOutputType.INTEGER, "key"))
                .hasMessageContaining("not an integer");

        assertThat(client.session().sync().get("key")).isEqualTo("new");
        assertThat(session.hasWritten()).isTrue();
    }

    @Test
    @Tag("long")
    void anErrorInsideATransactionIsNoRedirect() {
        assertThat(setAndFail(start(LocalRedis.cluster().replicas(0)), "TRYAGAIN later"))
                .hasSize(2)
                .first()
                .isEqualTo("OK");
    }

    @Test
    @Tag("long")
    void theExecutedPartOfASplitCommandCountsAlthoughAnotherFails() {
        start(LocalRedis.cluster().replicas(0).config("user", "default on nopass ~allowed &* +@all"));
        Session session = client.newSession();
        assertThatThrownBy(() -> session.primary().writing(DURABLE).sync().mset(Map.of("allowed", "1", "denied", "1")))
                .isInstanceOfSatisfying(
                        PartlyFailedException.class,
                        e -> assertThat(e.failures())
                                .hasSize(2)
                                .filteredOn(failure -> failure.why() instanceof NotDurableException)
                                .hasSize(1));
        assertThat(session.hasWritten()).isTrue();
    }
}
