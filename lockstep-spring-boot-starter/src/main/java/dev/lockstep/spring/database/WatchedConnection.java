package dev.lockstep.spring.database;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.Statement;
import java.util.Arrays;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.AopUtils;
import org.springframework.util.ClassUtils;

/** Shows the loads of a thread which connection they use, and lets them ask it before it goes back to its pool. */
final class WatchedConnection implements InvocationHandler {

    private static final ClassValue<Class<?>[]> INTERFACES = new ClassValue<>() {
        @Override
        protected Class<?>[] computeValue(Class<?> type) {
            return Arrays.stream(ClassUtils.getAllInterfacesForClass(type))
                    .filter(one -> Modifier.isPublic(one.getModifiers()) && !one.isSealed())
                    .toArray(Class<?>[]::new);
        }
    };

    /** The application must not find a transaction that it did not begin. */
    private static final Set<String> OF_TRANSACTIONS =
            Set.of("getAutoCommit", "setAutoCommit", "setReadOnly", "setTransactionIsolation");

    private final Connection connection;
    private final JdbcSource source;
    private boolean used;

    private WatchedConnection(Connection connection, JdbcSource source) {
        this.connection = connection;
        this.source = source;
    }

    static Connection of(Connection connection, JdbcSource source) {
        Class<?> type = connection.getClass();
        Object watched = Proxy.newProxyInstance(
                type.getClassLoader(), INTERFACES.get(type), new WatchedConnection(connection, source));
        return watched instanceof Connection same ? same : connection;
    }

    @Override
    public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        if (method.getName().equals("equals")) {
            return proxy == arguments[0];
        }
        if (Statement.class.isAssignableFrom(method.getReturnType())) {
            used = true;
            CachedCall.eachLoad(load -> load.uses(source, connection));
        } else if (used && method.getName().equals("close")) {
            used = false;
            CachedCall.eachLoad(load -> load.leaves(connection));
            source.takeBack(connection);
        } else if (OF_TRANSACTIONS.contains(method.getName())) {
            CachedCall.eachLoad(load -> load.connections.release(connection));
        }
        return AopUtils.invokeJoinpointUsingReflection(connection, method, arguments);
    }
}
