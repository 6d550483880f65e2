package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.TransactionResult;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.cluster.SlotHash;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.netty.handler.codec.DecoderException;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A transaction is executed as a whole or not at all, and its EXEC says which. */
class TransactionIT {

    private static final int SEED = 1;
    private static final int ROUNDS = 12;

    private static LocalDeployment servers;
    private static Lockstep cache;

    /** What stands in the way of one command of a transaction. */
    private enum Trouble {
        NONE,
        /** The codec cannot write its value. */
        UNWRITABLE,
        /** Its key belongs to another slot. */
        ELSEWHERE,
        /** The server does not take it into the transaction. */
        MISSHAPEN,
        /** It fails when it is executed, which does not keep the others from being executed. */
        FAILING,
        /** Its caller does not want it any more. */
        CANCELLED,
        /** The connection is lost. */
        LOST
    }

    /** Cannot write "!", and cannot read "?". */
    private static final class Picky implements RedisCodec<String, String> {
        @Override
        public String decodeKey(ByteBuffer bytes) {
            return StringCodec.UTF8.decodeKey(bytes);
        }

        @Override
        public ByteBuffer encodeKey(String key) {
            return StringCodec.UTF8.encodeKey(key);
        }

        @Override
        public String decodeValue(ByteBuffer bytes) {
            String value = StringCodec.UTF8.decodeValue(bytes);
            if (value.equals("?")) {
                throw new IllegalStateException("unreadable");
            }
            return value;
        }

        @Override
        public ByteBuffer encodeValue(String value) {
            if (value.equals("!")) {
                throw new IllegalStateException("unwritable");
            }
            return StringCodec.UTF8.encodeValue(value);
        }
    }

    @BeforeAll
    static void start() {
        servers = LocalRedis.cluster().replicas(0).start();
        cache = Lockstep.connect(servers.uri() + "?connectTimeout=5000ms");
    }

    @AfterAll
    static void stop() {
        cache.close();
        servers.close();
    }

    private static Exclusive<String, String> own(String key) {
        return cache.primary().codec(new Picky()).exclusive(key);
    }

    @ParameterizedTest
    @EnumSource
    void allOfItIsExecutedOrNothing(Trouble trouble) {
        Random random = new Random(SEED);
        int executed = 0;
        for (int round = 0; round < ROUNDS; round++) {
            String tag = "{" + trouble + round + "}";
            int commands = 1 + random.nextInt(5);
            int place = random.nextInt(commands + 1);
            boolean isExecuted = false;
            RuntimeException failure = null;
            try (Exclusive<String, String> own = own(tag)) {
                String id = String.valueOf(own.sync().clientId());
                RedisAsyncCommands<String, String> calls = own.async();
                calls.multi();
                for (int i = 0; i < commands; i++) {
                    if (i == place) {
                        cause(trouble, calls, tag, id);
                    }
                    calls.append(tag + i, "x");
                }
                if (place == commands) {
                    cause(trouble, calls, tag, id);
                }
                TransactionResult result = calls.exec().toCompletableFuture().join();
                isExecuted = !result.wasDiscarded();
            } catch (CompletionException e) {
                failure = (RuntimeException) e.getCause();
            }
            Set<String> values = new HashSet<>();
            for (int i = 0; i < commands; i++) {
                values.add(String.valueOf(cache.primary().sync().get(tag + i)));
            }
            assertThat(values).as("round %s: %s", round, failure).hasSize(1);
            if (!(failure instanceof OutcomeUnknownException)) {
                assertThat(values).as("round %s: %s", round, failure).containsExactly(isExecuted ? "x" : "null");
            }
            executed += isExecuted ? 1 : 0;
        }
        switch (trouble) {
            case NONE, FAILING -> assertThat(executed).isEqualTo(ROUNDS);
            case UNWRITABLE, ELSEWHERE, MISSHAPEN -> assertThat(executed).isZero();
            case CANCELLED, LOST -> assertThat(executed).isLessThanOrEqualTo(ROUNDS);
        }
    }

    private static void cause(Trouble trouble, RedisAsyncCommands<String, String> calls, String tag, String id) {
        switch (trouble) {
            case NONE -> calls.get(tag);
            case UNWRITABLE -> calls.set(tag, "!");
            case ELSEWHERE -> calls.set("elsewhere", "1");
            case MISSHAPEN ->
                calls.dispatch(
                        CommandType.GET,
                        new StatusOutput<>(StringCodec.UTF8),
                        new CommandArgs<>(StringCodec.UTF8).addKey(tag).add("too many"));
            case FAILING -> {
                calls.set(tag, "no number");
                calls.incr(tag);
            }
            case CANCELLED -> calls.set(tag, "1").toCompletableFuture().cancel(true);
            case LOST -> servers.primary(SlotHash.getSlot(tag)).command("CLIENT", "KILL", "ID", id);
        }
    }

    @Test
    void whatWasRefusedIsToldByExecAndTheConnectionGoesOn() {
        try (Exclusive<String, String> own = own("{a}")) {
            own.sync().multi();
            RedisFuture<String> before = own.async().set("{a}1", "1");
            own.sync().set("b", "1"); // Lettuce gives null for every command of a transaction
            assertThatThrownBy(() -> own.sync().exec())
                    .isInstanceOf(RefusedException.class)
                    .hasMessageContaining("was discarded", "different slots");
            assertThatThrownBy(() -> before.toCompletableFuture().join()).hasCauseInstanceOf(RefusedException.class);

            own.sync().multi();
            own.sync().set("{a}1", "2");
            assertThat(own.sync().exec().<String>get(0)).isEqualTo("OK");
        }
        assertThat(cache.primary().sync().get("{a}1")).isEqualTo("2");
    }

    @Test
    void aReplyThatCannotBeReadIsAnErrorAtItsPlace() {
        cache.primary().sync().set("{r}1", "?");
        try (Exclusive<String, String> own = own("{r}")) {
            assertThatThrownBy(() -> own.sync().get("{r}1")).isInstanceOf(DecoderException.class);
            own.sync().multi();
            own.sync().set("{r}2", "x");
            own.sync().get("{r}1");
            own.sync().get("{r}2");
            List<Object> results = own.sync().exec().stream().toList();
            assertThat(results).element(0).isEqualTo("OK");
            assertThat(results)
                    .element(1)
                    .isInstanceOf(RedisCommandExecutionException.class)
                    .asString()
                    .contains("the transaction was executed");
            assertThat(results).element(2).isEqualTo("x");
        }
    }
}
