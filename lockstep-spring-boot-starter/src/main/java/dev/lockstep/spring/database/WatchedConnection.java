package dev.lockstep.spring.database;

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

    /** Whether its transaction began before it was handed out, and outlasts {@code close()}. */
    private final boolean enlisted;

    private boolean used;

    private WatchedConnection(Connection connection, JdbcSource source, boolean enlisted) {
        this.enlisted = enlisted;
        this.connection = connection;
        this.source = source;
    }

    static Connection of(Connection connection, JdbcSource source, boolean enlisted) {
        return proxy(connection, Connection.class, new WatchedConnection(connection, source, enlisted));
    }

    private static <T> T proxy(T target, Class<T> as, InvocationHandler handler) {
        Class<?> type = target.getClass();
        Object watched = Proxy.newProxyInstance(type.getClassLoader(), INTERFACES.get(type), handler);
        return as.isInstance(watched) ? as.cast(watched) : target;
    }

    @Override
    public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        if (method.getName().equals("equals")) {
            return proxy == arguments[0];
        }
        if (Statement.class.isAssignableFrom(method.getReturnType())) {
            used = true;
            reportSql(arguments);
            CachedCall.eachLoad(load -> load.uses(source, connection, enlisted));
            if (method.getName().equals("createStatement") && ManualLoad.isPending()) {
                return watched((Statement)
                        Objects.requireNonNull(AopUtils.invokeJoinpointUsingReflection(connection, method, arguments)));
            }
        } else if (used && method.getName().equals("close")) {
            used = false;
            CachedCall.eachLoad(load -> load.leaves(connection));
            if (!enlisted) {
                source.takeBack(connection);
            }
        } else if (OF_TRANSACTIONS.contains(method.getName())) {
            CachedCall.eachLoad(load -> load.connections.release(connection));
        }
        return AopUtils.invokeJoinpointUsingReflection(connection, method, arguments);
    }

    /** A plain statement gets its SQL later. */
    private static Statement watched(Statement statement) {
        return proxy(statement, Statement.class, (proxy, method, arguments) -> {
            if (method.getName().equals("equals")) {
                return proxy == arguments[0];
            }
            reportSql(arguments);
            return AopUtils.invokeJoinpointUsingReflection(statement, method, arguments);
        });
    }

    private static void reportSql(Object @Nullable [] arguments) {
        if (arguments != null && arguments[0] instanceof String sql) {
            ManualLoad.beforeStatement(sql);
        }
    }
}
