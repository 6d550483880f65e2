package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.RepairPolicy;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.api.reactive.RedisReactiveCommands;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandType;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/**
 * Marks the commands that this thread sends through Spring Data as part of a cache's put, eviction or clear. If a failover lost such a
 * write, an old value would come back. So the {@code route} methods send deletions, and commands on the entry's key, over an
 * <em>invalidating</em> connection ({@link RepairPolicy#INVALIDATE}), which deletes the keys of lost writes. Other commands keep the
 * factory's policy, since a custom cache writer may also keep a counter or an index, which must not be deleted. Commands on the lock of
 * Spring's locking cache writer are watched, so that a failure does not leave the lock behind.
 *
 * @param entryKey the Redis key of the entry; null if it is not known
 * @param filter null to delete all keys that the commands name
 */
@SuppressWarnings("ArrayRecordComponent")
public record CacheWrite(
        byte @Nullable [] entryKey, @Nullable DeletionFilter filter) {

    /** Decides which keys a blocking connection deletes. */
    public interface DeletionFilter {

        /** Calls {@code send}, which does not block, with the keys to delete, and returns its result. */
        <T> T delete(byte[][] keys, Function<byte[][], T> send);
    }

    private static final ScopedValue<CacheWrite> CURRENT = ScopedValue.newInstance();

    public static CacheWrite of(byte @Nullable [] entryKey) {
        return new CacheWrite(entryKey, null);
    }

    public static CacheWrite deletion(@Nullable DeletionFilter filter) {
        return new CacheWrite(null, filter);
    }

    public <T extends @Nullable Object> T call(Supplier<T> write) {
        return ScopedValue.where(CURRENT, this).call(write::get);
    }

    public void run(Runnable write) {
        ScopedValue.where(CURRENT, this).run(write);
    }

    /** Routes the commands of this thread's next blocking call. Outside a cache write, it returns the ordinary commands. */
    @SuppressWarnings("unchecked")
    static RedisAsyncCommands<byte[], byte[]> route(
            RedisAsyncCommands<byte[], byte[]> ordinary, ViewConnections connections) {
        if (!CURRENT.isBound()) {
            return ordinary;
        }
        CacheWrite write = CURRENT.get();
        return InterfaceProxy.of(RedisAsyncCommands.class, (method, arguments) -> {
            byte[] lock = WriterLocks.keyOf(method, arguments);
            if (lock != null) {
                var reply = (RedisFuture<?>) InterfaceProxy.invokeOn(ordinary, method, arguments);
                Objects.requireNonNull(reply)
                        .whenComplete((_, failure) -> WriterLocks.releaseIfStuck(failure, method, lock, connections));
                return reply;
            }
            if (!write.invalidates(method, arguments)) {
                return InterfaceProxy.invokeOn(ordinary, method, arguments);
            }
            RedisAsyncCommands<byte[], byte[]> invalidating =
                    connections.invalidating().shared(ByteArrayCodec.INSTANCE).async();
            if (write.filter != null && arguments != null && arguments[0] instanceof byte[][] keys) {
                return write.filter.delete(keys, remaining -> delete(invalidating, method, remaining));
            }
            return InterfaceProxy.invokeOn(invalidating, method, arguments);
        });
    }

    private static RedisFuture<Long> delete(RedisAsyncCommands<byte[], byte[]> commands, Method method, byte[][] keys) {
        if (keys.length > 0) {
            return method.getName().equals("del") ? commands.del(keys) : commands.unlink(keys);
        }
        var none = new AsyncCommand<>(new Command<>(CommandType.DEL, new IntegerOutput<>(ByteArrayCodec.INSTANCE)));
        none.complete(0L); // the reply to a deletion of no keys, which Lettuce would refuse to send
        return none;
    }

    /** The same for a reactive connection. The result stays tied to this thread's write, even if other threads send its commands. */
    @SuppressWarnings("unchecked")
    public static StatefulRedisConnection<ByteBuffer, ByteBuffer> route(
            StatefulRedisConnection<ByteBuffer, ByteBuffer> ordinary,
            StatefulRedisConnection<ByteBuffer, ByteBuffer> invalidating,
            ViewConnections connections) {
        if (!CURRENT.isBound()) {
            return ordinary;
        }
        CacheWrite write = CURRENT.get();
        Object commands = InterfaceProxy.of(RedisReactiveCommands.class, (method, arguments) -> {
            byte[] lock = WriterLocks.keyOf(method, arguments);
            boolean invalidates = lock == null && write.invalidates(method, arguments);
            Object reply = InterfaceProxy.invokeOn(
                    ViewConnections.reactive(invalidates ? invalidating : ordinary), method, arguments);
            return lock != null && reply instanceof Mono<?> mono
                    ? mono.doOnError(failure -> WriterLocks.releaseIfStuck(failure, method, lock, connections))
                    : reply;
        });
        return InterfaceProxy.of(
                StatefulRedisConnection.class,
                (method, arguments) -> method.getName().equals("reactive")
                        ? commands
                        : InterfaceProxy.invokeOn(ordinary, method, arguments));
    }

    private boolean invalidates(Method method, @Nullable Object @Nullable [] arguments) {
        if (method.getName().equals("del") || method.getName().equals("unlink")) {
            return true;
        }
        Object key = arguments == null ? null : arguments[0];
        return entryKey != null
                && (key instanceof byte[] bytes
                        ? Arrays.equals(bytes, entryKey)
                        : ByteBuffer.wrap(entryKey).equals(key));
    }
}
