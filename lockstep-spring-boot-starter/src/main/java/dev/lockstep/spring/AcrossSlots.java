package dev.lockstep.spring;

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
record AcrossSlots(RedisConnection connection, Supplier<RedisClusterConnection> cluster) {

    /** Finds the same kind of commands on another connection. */
    interface Kind<T> {
        T of(RedisClusterConnection other);
    }

    /** Wraps the commands so that a refused call, which has executed nothing, is repeated on Spring's connection. */
    <T> T also(Class<T> type, T commands, Kind<T> kind) {
        return InterfaceProxy.of(type, (method, arguments) -> {
            try {
                return InterfaceProxy.pass(commands, method, arguments);
            } catch (DataAccessException e) {
                if (!isForSeveralSlots(e)) {
                    throw e;
                }
            }
            try (RedisClusterConnection other = cluster.get()) {
                return InterfaceProxy.pass(kind.of(other), method, arguments);
            }
        });
    }

    /** Other refusals must stand: Spring's connection would make a refused durable write, without its replicas. */
    static boolean isRefusal(@Nullable Throwable failure) {
        return failure instanceof RefusedException refusal && refusal.isAcrossSlots();
    }

    private boolean isForSeveralSlots(DataAccessException failure) {
        return isRefusal(failure.getCause())
                && !connection.isPipelined()
                && !connection.isQueueing()
                && !(Thread.currentThread() instanceof FastThreadLocalThread); // it would block the event loop
    }
}
