package dev.lockstep.spring.internal.connection;

import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.springframework.data.redis.connection.ReactiveRedisConnection;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * Retries a reactive command that was refused for spanning several slots, such as RENAME, on Spring Data's own cluster connection, which
 * emulates it with other commands.
 *
 * @param cluster opens that connection
 */
public record ReactiveCrossSlotFallback(Supplier<? extends ReactiveRedisConnection> cluster) {

    /** The reply to a refused command; null if it failed otherwise, or if Spring Data cannot compose it. */
    public @Nullable Publisher<?> fallbackFor(
            Throwable failure, Method method, @Nullable Object @Nullable [] arguments) {
        Function<ReactiveRedisConnection, Publisher<?>> emulation =
                CrossSlotFallback.isCrossSlotRefusal(failure) && arguments != null
                        ? emulationOf(method.getName(), arguments)
                        : null;
        return emulation == null
                ? null
                : Flux.usingWhen(
                        Mono.fromSupplier(cluster).subscribeOn(Schedulers.boundedElastic()), // it may connect, and wait
                        emulation,
                        ReactiveRedisConnection::closeLater);
    }

    private static @Nullable Function<ReactiveRedisConnection, Publisher<?>> emulationOf(
            String command, @Nullable Object[] args) {
        return switch (command) {
            case "rename" ->
                connection -> connection
                        .keyCommands()
                        .rename(key(args[0]), key(args[1]))
                        .map(done -> done ? "OK" : "");
            case "renamenx" -> connection -> connection.keyCommands().renameNX(key(args[0]), key(args[1]));
            case "rpoplpush" -> connection -> connection.listCommands().rPopLPush(key(args[0]), key(args[1]));
            case "smove" -> connection -> connection.setCommands().sMove(key(args[0]), key(args[1]), key(args[2]));
            case "sunion" -> connection -> connection.setCommands().sUnion(keys(args[0]));
            case "sinter" -> connection -> connection.setCommands().sInter(keys(args[0]));
            case "sdiff" -> connection -> connection.setCommands().sDiff(keys(args[0]));
            case "sunionstore" -> connection -> connection.setCommands().sUnionStore(key(args[0]), keys(args[1]));
            case "sinterstore" -> connection -> connection.setCommands().sInterStore(key(args[0]), keys(args[1]));
            case "sdiffstore" -> connection -> connection.setCommands().sDiffStore(key(args[0]), keys(args[1]));
            default -> null;
        };
    }

    private static ByteBuffer key(@Nullable Object argument) {
        return (ByteBuffer) Objects.requireNonNull(argument);
    }

    private static List<ByteBuffer> keys(@Nullable Object argument) {
        return Arrays.stream((Object[]) Objects.requireNonNull(argument))
                .map(ByteBuffer.class::cast)
                .toList();
    }
}
