package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.spring.internal.database.load.CachedCall;
import dev.lockstep.spring.internal.database.load.ManualLoad;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.Statement;
import java.util.Arrays;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.AopUtils;
import org.springframework.util.ClassUtils;

/**
 * A JDBC connection proxy that reports its statements to the thread's pending cache loads, and lets them check which server answered before
 * it returns to the pool.
 */
final class WatchedConnection implements InvocationHandler {

    /** All interfaces of a class that a proxy can implement, so that casts to a driver's interfaces keep working. */
    private static final ClassValue<Class<?>[]> INTERFACES = new ClassValue<>() {
        @Override
        protected Class<?>[] computeValue(Class<?> type) {
            return Arrays.stream(ClassUtils.getAllInterfacesForClass(type))
                    .filter(candidate -> Modifier.isPublic(candidate.getModifiers()) && !candidate.isSealed())
                    .toArray(Class<?>[]::new);
        }
    };

    /** A load may begin a transaction to keep its statements on the primary. It ends before these methods, which would reveal it. */
    private static final Set<String> TRANSACTION_METHODS =
            Set.of("getAutoCommit", "setAutoCommit", "setReadOnly", "setTransactionIsolation");

    private final Connection connection;
    private final JdbcSource source;

    /** Whether its transaction began before it was handed out, and outlasts {@code close()}. */
    private final boolean enlisted;

    private boolean hasCreatedStatement;

    private WatchedConnection(Connection connection, JdbcSource source, boolean enlisted) {
        this.enlisted = enlisted;
        this.connection = connection;
        this.source = source;
    }

    static Connection wrap(Connection connection, JdbcSource source, boolean enlisted) {
        return proxy(connection, Connection.class, new WatchedConnection(connection, source, enlisted));
    }

    /** A proxy with the target's interfaces; the target itself if these do not include the required one. */
    static <T> T proxy(T target, Class<T> interfaceType, InvocationHandler handler) {
        Class<?> type = target.getClass();
        Object watched = Proxy.newProxyInstance(type.getClassLoader(), INTERFACES.get(type), handler);
        return interfaceType.isInstance(watched) ? interfaceType.cast(watched) : target;
    }

    /** Passes a call on to the target. A proxy equals only itself. */
    @SuppressWarnings("ReferenceEquality")
    static @Nullable Object forward(Object proxy, Object target, Method method, Object[] arguments) throws Throwable {
        if (method.getName().equals("equals")) {
            return proxy == arguments[0];
        }
        return AopUtils.invokeJoinpointUsingReflection(target, method, arguments);
    }

    @Override
    public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        if (Statement.class.isAssignableFrom(method.getReturnType())) {
            hasCreatedStatement = true;
            reportSql(arguments);
            CachedCall.forEachLoad(load -> load.onStatement(source, connection, enlisted));
            if (method.getName().equals("createStatement") && ManualLoad.isPending()) {
                return wrapStatement((Statement) Objects.requireNonNull(forward(proxy, connection, method, arguments)));
            }
        } else if (hasCreatedStatement && method.getName().equals("close")) {
            hasCreatedStatement = false;
            CachedCall.forEachLoad(load -> load.onConnectionClosing(connection));
            if (!enlisted) {
                source.onConnectionReturned(connection);
            }
        } else if (TRANSACTION_METHODS.contains(method.getName())) {
            CachedCall.forEachLoad(load -> load.connections.release(connection));
        }
        return forward(proxy, connection, method, arguments);
    }

    /** A statement that is not prepared gets its SQL only when it is executed, so it needs a proxy of its own to report that. */
    private static Statement wrapStatement(Statement statement) {
        return proxy(statement, Statement.class, (proxy, method, arguments) -> {
            if (!method.getName().equals("equals")) {
                reportSql(arguments);
            }
            return forward(proxy, statement, method, arguments);
        });
    }

    /** Lets the thread's manual loads see the SQL, since a statement that may write ends them. */
    private static void reportSql(Object @Nullable [] arguments) {
        if (arguments != null && arguments[0] instanceof String sql) {
            ManualLoad.beforeStatement(sql);
        }
    }
}
