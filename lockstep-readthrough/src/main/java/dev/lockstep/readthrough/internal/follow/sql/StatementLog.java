package dev.lockstep.readthrough.internal.follow.sql;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The statements that one load has run. Thread-safe. */
public final class StatementLog {

    /** Later statements are kept without their parameters, so that the repetitions of a loop are equal and take no memory. */
    private static final int MAX_WITH_PARAMETERS = 100;

    private static final int MAX_STATEMENTS = 1_000;

    /**
     * One execution of a statement.
     *
     * @param parameters by index; without those that the database may convert
     * @param searchPath the schemas in which the connection looks for tables; null if that is unknown
     */
    public record Execution(
            Query query,
            Map<Integer, Object> parameters,
            @Nullable List<String> searchPath) {

        /** The constants of a filter; null if one is unknown. */
        public @Nullable List<Object> valuesOf(Query.Filter filter) {
            List<Object> values = new ArrayList<>();
            for (Object value : filter.values()) {
                Object bound = value instanceof Query.Parameter parameter ? parameters.get(parameter.index()) : value;
                if (bound == null) {
                    return null;
                }
                values.add(bound);
            }
            return values;
        }
    }

    private final QueryCache queries;
    private final Predicate<Query> needsSearchPath;
    private final Set<Execution> executions = new LinkedHashSet<>();
    private final IdentityHashMap<Connection, List<String>> searchPaths = new IdentityHashMap<>(2);
    private @Nullable String incompleteReason;
    private volatile boolean isOfBatch;

    /** @param needsSearchPath whether to ask the connection for its schemas, which takes a round trip */
    public StatementLog(QueryCache queries, Predicate<Query> needsSearchPath) {
        this.queries = queries;
        this.needsSearchPath = needsSearchPath;
    }

    /** Returns a view of the connection whose statements are added to this log. */
    public Connection observe(Connection connection) {
        return ObservedConnection.wrap(connection, this);
    }

    /** Call it before the statement runs, while the connection has no open result. */
    synchronized void add(Connection connection, String sql, Map<Integer, Object> parameters) {
        Query query = queries.scan(sql);
        if (query.reads().isEmpty() || query.problem() != null) {
            searchPaths.clear(); // a statement such as SET or USE may change them
        }
        if (executions.size() >= MAX_STATEMENTS) {
            markIncomplete("ran more than " + MAX_STATEMENTS + " different statements, too many for Lockstep to track");
            return;
        }
        executions.add(new Execution(
                query,
                executions.size() < MAX_WITH_PARAMETERS ? Map.copyOf(parameters) : Map.of(),
                needsSearchPath.test(query) ? searchPaths.computeIfAbsent(connection, this::readSearchPath) : null));
    }

    private @Nullable List<String> readSearchPath(Connection connection) {
        try (PreparedStatement statement = connection.prepareStatement(
                        "select " + (queries.isMysql() ? "lower(database())" : "unnest(current_schemas(false))")
                                + " as lockstep_schema");
                ResultSet rows = statement.executeQuery()) {
            List<String> schemas = new ArrayList<>();
            while (rows.next()) {
                schemas.add(String.valueOf(rows.getString(1)));
            }
            return Collections.unmodifiableList(schemas);
        } catch (SQLException e) {
            return null; // the application's own statement reports the failure
        }
    }

    /** Call it when a connection's schema is set by other means than a statement. */
    public synchronized void forgetSearchPaths() {
        searchPaths.clear();
    }

    /** @param reason completes the sentence "The load …" */
    public synchronized void markIncomplete(String reason) {
        incompleteReason = incompleteReason == null ? reason : incompleteReason;
    }

    /** Why the load may have read more than this log shows; null if nothing suggests that. */
    public synchronized @Nullable String incompleteReason() {
        return incompleteReason;
    }

    public void markBatch() {
        isOfBatch = true;
    }

    /** Whether the statements have loaded several keys together. */
    public boolean isOfBatch() {
        return isOfBatch;
    }

    public synchronized List<Execution> executions() {
        return List.copyOf(executions);
    }
}
