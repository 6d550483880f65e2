package dev.lockstep.readthrough.internal.follow.sql;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** A JDBC proxy that adds each executed statement, with its parameters, to the log of a load and to those of any enclosing loads. */
record ObservedConnection(Connection connection, List<StatementLog> logs) implements InvocationHandler {

    /** These pass their argument unchanged. */
    private static final Set<String> EXACT_SETTERS = SqlVocabulary.words(
            "setByte setShort setInt setLong setBigDecimal setString setNString setBytes setObject");

    /** A proxy keeps the driver's interfaces, to which applications cast. */
    private static final ClassValue<Class<?>[]> INTERFACES = new ClassValue<>() {
        @Override
        protected Class<?>[] computeValue(Class<?> type) {
            Set<Class<?>> interfaces = new LinkedHashSet<>();
            addInterfaces(type, interfaces);
            return interfaces.toArray(Class<?>[]::new);
        }
    };

    static Connection wrap(Connection connection, StatementLog log) {
        Connection target = connection;
        List<StatementLog> logs = new ArrayList<>(List.of(log));
        // Stacked proxies would log each other's queries.
        if (Proxy.isProxyClass(connection.getClass())
                && Proxy.getInvocationHandler(connection) instanceof ObservedConnection observed) {
            target = observed.connection;
            logs.addAll(observed.logs);
        }
        return (Connection) proxy(target, new ObservedConnection(target, logs));
    }

    private static void addInterfaces(@Nullable Class<?> type, Set<Class<?>> interfaces) {
        if (type != null) {
            if (type.isInterface() && Modifier.isPublic(type.getModifiers()) && !type.isSealed()) {
                interfaces.add(type);
            }
            for (Class<?> parent : type.getInterfaces()) {
                addInterfaces(parent, interfaces);
            }
            addInterfaces(type.getSuperclass(), interfaces);
        }
    }

    private static Object proxy(Object target, InvocationHandler handler) {
        return Proxy.newProxyInstance(target.getClass().getClassLoader(), INTERFACES.get(target.getClass()), handler);
    }

    @Override
    public @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] arguments) throws Throwable {
        switch (method.getName()) {
            case "setCatalog", "setSchema" -> logs.forEach(StatementLog::forgetSearchPaths);
            case "unwrap" ->
                logs.forEach(log -> log.markIncomplete("called unwrap() on its JDBC connection, which hides its queries"
                        + " from Lockstep. Run the queries without unwrapping the connection"));
            default -> {}
        }
        Object result = forward(proxy, connection, method, arguments);
        return result instanceof Statement statement
                ? proxy(statement, new ObservedStatement(statement, sqlIn(arguments), (Connection) proxy))
                : result;
    }

    private static @Nullable String sqlIn(Object @Nullable [] arguments) {
        return arguments != null && arguments[0] instanceof String sql ? sql : null;
    }

    @SuppressWarnings("ReferenceEquality")
    private static @Nullable Object forward(Object proxy, Object target, Method method, Object @Nullable [] arguments)
            throws Throwable {
        if (method.getName().equals("equals") && arguments != null) {
            return proxy == arguments[0];
        }
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }

    private final class ObservedStatement implements InvocationHandler {
        private final Statement statement;
        private final @Nullable String preparedSql;
        private final Connection owner;
        private final Map<Integer, Object> parameters = new HashMap<>();

        ObservedStatement(Statement statement, @Nullable String preparedSql, Connection owner) {
            this.statement = statement;
            this.preparedSql = preparedSql;
            this.owner = owner;
        }

        @Override
        public @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] arguments) throws Throwable {
            String name = method.getName();
            if (name.startsWith("set")
                    && arguments != null
                    && arguments.length > 1
                    && arguments[0] instanceof Integer index) {
                // With a target type, the driver may convert the value.
                boolean isExact =
                        EXACT_SETTERS.contains(name) && (arguments.length == 2 || arguments[1] instanceof UUID);
                parameters.compute(index, (any, old) -> isExact ? copyOf(arguments[1]) : null); // null removes it
            } else if (name.startsWith("execute") || name.equals("addBatch")) {
                String sql = arguments != null && arguments[0] instanceof String text ? text : preparedSql;
                if (sql != null) {
                    logs.forEach(log -> log.add(connection, sql, parameters));
                }
            } else if (name.equals("getConnection")) {
                return owner;
            }
            return forward(proxy, statement, method, arguments);
        }

        private static @Nullable Object copyOf(@Nullable Object value) {
            return value instanceof byte[] bytes ? bytes.clone() : value;
        }
    }
}
