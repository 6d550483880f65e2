package dev.lockstep.spring.internal.connection;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/**
 * Finds out what an application's own cache writer does in a {@code get}, without contacting Redis. Such a writer may add a tenant to keys,
 * or decode values, and a cache that answers without it has to know that. While a probe runs the writer, the connection factory hands out a
 * stub, which records the key of a GET, gives a prepared reply, and aborts the probe at other commands.
 */
public record WriterProbe(RedisCacheWriter writer, RedisConnectionFactory factory, String cacheName) {

    private static final ScopedValue<Stub> ACTIVE_STUB = ScopedValue.newInstance();
    private static final byte[] SAMPLE = "lockstep-probe".getBytes(StandardCharsets.UTF_8);

    /** What a connection factory must return on this thread; null unless a probe is running. */
    @SuppressWarnings("ReferenceEquality")
    public static @Nullable RedisConnection stubConnection(RedisConnectionFactory requester) {
        if (!ACTIVE_STUB.isBound()) {
            return null;
        }
        Stub stub = ACTIVE_STUB.get();
        if (stub.factory != requester) { // the writer also uses other servers, which a probe must not reach
            throw new Abort();
        }
        return stub.proxyAs(RedisConnection.class);
    }

    /** The Redis key that the writer would GET for the calling thread; null if it reads in another way. */
    public byte @Nullable [] redisKey(byte[] key) {
        Stub stub = new Stub(factory, /* reply= */ null);
        get(key, stub);
        return stub.key;
    }

    /** What the writer returns if Redis holds this value; null if the writer sends a further command, which aborts the probe. */
    public byte @Nullable [] decode(byte[] key, byte[] stored) {
        return get(key, new Stub(factory, stored));
    }

    /** Whether the writer does more than return the result of a GET. False if it sends nothing, as it may without a tenant. */
    public boolean transformsValues() {
        Stub stub = new Stub(factory, SAMPLE);
        try {
            return !Arrays.equals(get(SAMPLE, stub), SAMPLE) && stub.sawCommand;
        } catch (RuntimeException e) {
            return stub.sawCommand;
        }
    }

    private byte @Nullable [] get(byte[] key, Stub stub) {
        try {
            return ScopedValue.where(ACTIVE_STUB, stub).call(() -> writer.get(cacheName, key));
        } catch (Abort e) {
            return null;
        }
    }

    /** Ends a probe. It is an Error so that the writer neither counts a miss nor catches it as a failure. */
    private static final class Abort extends Error {
        Abort() {
            super(
                    "Not an error: Lockstep throws this internally while inspecting a RedisCacheWriter",
                    null,
                    false,
                    false);
        }
    }

    private static final class Stub implements InvocationHandler {
        private final RedisConnectionFactory factory;
        private final byte @Nullable [] reply;
        private byte @Nullable [] key;
        private boolean sawCommand;

        /** @param reply null to abort at the first GET */
        Stub(RedisConnectionFactory factory, byte @Nullable [] reply) {
            this.factory = factory;
            this.reply = reply;
        }

        <T> T proxyAs(Class<T> type) {
            return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, this));
        }

        @Override
        public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) {
            return switch (method.getName()) {
                case "commands", "stringCommands", "keyCommands" -> proxyAs(method.getReturnType());
                case "exists", "isPipelined", "isQueueing", "isClosed", "equals" -> false;
                case "close" -> null;
                case "get" -> {
                    sawCommand = true;
                    key = (byte[]) arguments[0];
                    if (reply == null) {
                        throw new Abort();
                    }
                    yield reply;
                }
                default -> {
                    sawCommand = true;
                    throw new Abort();
                }
            };
        }
    }
}
