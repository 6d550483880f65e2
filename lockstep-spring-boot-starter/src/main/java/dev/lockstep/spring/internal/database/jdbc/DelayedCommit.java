package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.spring.internal.support.Waits;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanWrapper;
import org.springframework.beans.BeanWrapperImpl;

/**
 * Delays the commit of a transaction of the dynamic-datasource library (a routing DataSource) until the near caches of all processes have
 * dropped the evicted keys. The transaction thus waits once, instead of once per eviction.
 *
 * <p>This is a proxy around the pooled connection inside the router's connection, because the router skips its own callbacks for some
 * nested transactions. Confined to the transaction's thread.
 */
public final class DelayedCommit implements InvocationHandler {

    private static final String ROUTER_CONNECTION_CLASS = "com.baomidou.dynamic.datasource.tx.ConnectionProxy";
    private static final String TARGET_PROPERTY = "connection";

    private final Connection target;
    private long delayNanos;

    private DelayedCommit(Connection target) {
        this.target = target;
    }

    /** Puts the proxy into the router's connection, or returns the one that is there. Null if this is no connection of that library. */
    public static @Nullable DelayedCommit install(Connection transaction) {
        if (!transaction.getClass().getName().equals(ROUTER_CONNECTION_CLASS)) {
            return null;
        }
        BeanWrapper properties = new BeanWrapperImpl(transaction);
        if (!properties.isWritableProperty(TARGET_PROPERTY)
                || !(properties.getPropertyValue(TARGET_PROPERTY) instanceof Connection target)) {
            return null;
        }
        if (Proxy.isProxyClass(target.getClass())
                && Proxy.getInvocationHandler(target) instanceof DelayedCommit installed) {
            return installed;
        }
        DelayedCommit commit = new DelayedCommit(target);
        properties.setPropertyValue(
                TARGET_PROPERTY,
                Proxy.newProxyInstance(
                        DelayedCommit.class.getClassLoader(), new Class<?>[] {Connection.class}, commit));
        return commit;
    }

    /** Gives all connections of a transaction the longest delay, since any of them may have changed the rows, and may commit first. */
    public static void propagate(List<Connection> connections) {
        if (connections.size() > 1) {
            List<DelayedCommit> commits = connections.stream()
                    .map(DelayedCommit::install)
                    .filter(Objects::nonNull)
                    .toList();
            long maxDelayNanos = commits.stream()
                    .mapToLong(commit -> commit.delayNanos)
                    .max()
                    .orElse(0);
            commits.forEach(commit -> commit.delayNanos = maxDelayNanos);
        }
    }

    public void delayBy(Duration delay) {
        delayNanos = Math.max(delayNanos, delay.toNanos());
    }

    @Override
    public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        if (method.getName().equals("commit")) {
            // Not interruptible: the router may have committed on another database already.
            Waits.sleepUninterruptibly(delayNanos);
        }
        return WatchedConnection.forward(proxy, target, method, arguments);
    }
}
