package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.RefusedException;
import io.netty.util.concurrent.FastThreadLocalThread;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.connection.RedisClusterConnection;
import org.springframework.data.redis.connection.RedisConnection;

/**
 * Runs the commands that Redis Cluster refuses for keys of several slots, such as RENAME and SUNION. Spring Data's own cluster
 * connection composes them of other commands.
 *
 * @param connection the connection that the application calls
 * @param cluster opens Spring's own connection; it does not wait for a failover
 */
record CrossSlotFallback(RedisConnection connection, Supplier<RedisClusterConnection> cluster) {

    /** Selects a command interface, such as {@code keyCommands()}, from the cluster connection. */
    interface CommandGroup<T> {
        T of(RedisClusterConnection clusterConnection);
    }

    /** Wraps the commands so that a refused call, which has executed nothing, is repeated on Spring's connection. */
    <T> T wrap(Class<T> type, T commands, CommandGroup<T> group) {
        return InterfaceProxy.of(type, (method, arguments) -> {
            try {
                return InterfaceProxy.invokeOn(commands, method, arguments);
            } catch (DataAccessException e) {
                if (!canFallBack(e)) {
                    throw e;
                }
            }
            try (RedisClusterConnection clusterConnection = cluster.get()) {
                return InterfaceProxy.invokeOn(group.of(clusterConnection), method, arguments);
            }
        });
    }

    /** Other refusals must not fall back: Spring's connection would run a refused durable write without waiting for replicas. */
    static boolean isCrossSlotRefusal(@Nullable Throwable failure) {
        return failure instanceof RefusedException refusal && refusal.isAcrossSlots();
    }

    private boolean canFallBack(DataAccessException failure) {
        return isCrossSlotRefusal(failure.getCause())
                && !connection.isPipelined()
                && !connection.isQueueing()
                && !(Thread.currentThread() instanceof FastThreadLocalThread); // it would block the event loop
    }
}
