package dev.lockstep.spring.internal.connection;

import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.api.async.RedisAsyncCommands;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Repeats a command that the primary has refused with {@code NOREPLICAS}, as Redisson does. Such a command has written nothing. Each call
 * blocks until its reply, so this is only for callers that would wait anyway.
 */
record NoReplicasRetry(RedisAsyncCommands<byte[], byte[]> commands, Duration maxWait) implements InterfaceProxy {

    private static final long BACKOFF_MILLIS = 100;

    @Override
    public @Nullable Object call(Method method, @Nullable Object @Nullable [] arguments) throws Throwable {
        Object reply = InterfaceProxy.invokeOn(commands, method, arguments);
        // The arguments of dispatch include its output, which keeps the error.
        long maxRetries = method.getName().equals("dispatch") ? 0 : maxWait.toMillis() / BACKOFF_MILLIS;
        try {
            for (long retry = 0;
                    retry < maxRetries && reply instanceof RedisFuture<?> pending && isRefused(pending);
                    retry++) {
                Thread.sleep(BACKOFF_MILLIS);
                reply = InterfaceProxy.invokeOn(commands, method, arguments);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return reply;
    }

    /** The client's timeout ends the wait. */
    private static boolean isRefused(RedisFuture<?> reply) throws InterruptedException {
        try {
            reply.get();
            return false;
        } catch (ExecutionException e) {
            return e.getCause() instanceof RedisCommandExecutionException error
                    && String.valueOf(error.getMessage()).startsWith("NOREPLICAS Not enough");
        }
    }
}
