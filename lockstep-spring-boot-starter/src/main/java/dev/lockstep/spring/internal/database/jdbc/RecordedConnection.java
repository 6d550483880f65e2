package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.spring.internal.database.load.PendingLoad;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.Statement;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A JDBC connection proxy that shows its SQL to the thread's loads of followed caches. Other statements are not wrapped. */
record RecordedConnection(Connection connection, JdbcSource source) implements InvocationHandler {

    /** These affect what later statements read, or whether they can be seen. */
    private static final Set<String> OTHER_RECORDED_METHODS = Set.of("setCatalog", "setSchema", "unwrap");

    static Connection wrap(Connection connection, JdbcSource source) {
        return WatchedConnection.proxy(connection, Connection.class, new RecordedConnection(connection, source));
    }

    /** Lockstep's own queries use the result, since they are not part of a load. */
    static Connection unwrap(Connection connection) {
        return Proxy.isProxyClass(connection.getClass())
                        && Proxy.getInvocationHandler(connection) instanceof RecordedConnection recorded
                ? recorded.connection
                : connection;
    }

    @Override
    public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        Connection target = connection;
        if (Statement.class.isAssignableFrom(method.getReturnType())
                || OTHER_RECORDED_METHODS.contains(method.getName())) {
            String hiddenReads = source.hiddenReads;
            for (PendingLoad load : PendingLoad.recordedLoads()) {
                if (hiddenReads != null) {
                    load.markUnobserved(hiddenReads);
                }
                target = load.source == source ? load.observe(target) : target;
            }
        }
        return WatchedConnection.forward(proxy, target, method, arguments);
    }
}
