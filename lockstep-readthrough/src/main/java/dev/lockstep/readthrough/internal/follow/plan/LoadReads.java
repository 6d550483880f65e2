package dev.lockstep.readthrough.internal.follow.plan;

import dev.lockstep.readthrough.internal.follow.catalog.FollowedSchema;
import dev.lockstep.readthrough.internal.follow.catalog.FollowedSchema.KeyColumn;
import dev.lockstep.readthrough.internal.follow.catalog.FollowedSchema.Relation;
import dev.lockstep.readthrough.internal.follow.rule.KeyKind;
import dev.lockstep.readthrough.internal.follow.sql.Query;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog.Execution;
import dev.lockstep.readthrough.internal.follow.tokens.Dependency;
import dev.lockstep.readthrough.internal.follow.tokens.TableTokens;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The followed tables and rows that the statements of one load have read. */
final class LoadReads {

    /** A lookup of more keys depends on the whole table. */
    static final int MAX_ROWS = 16;

    private static final int MAX_PROBLEMS = 32;
    private static final int UUID_BYTES = 16;

    static final String SEE_RULES =
            ". Lockstep cannot tell when the result of such SQL changes. Rewrite the SQL, or replace follow=auto with"
                    + " follow rules that list the tables it reads";

    /**
     * One read of a table.
     *
     * @param table a {@link Dependency}
     * @param lookups sets of dependencies on rows, each of which covers the read by itself; the most selective first
     */
    record Read(String table, List<NavigableSet<String>> lookups) {}

    private final TableTokens tokens;
    private final Set<Read> reads = new LinkedHashSet<>();
    private final Set<Relation> expandedViews = new HashSet<>();
    private final Set<String> problems = new LinkedHashSet<>();

    LoadReads(StatementLog statements, TableTokens tokens) {
        this.tokens = tokens;
        Optional.ofNullable(statements.incompleteReason()).ifPresent(this::report);
        statements.executions().forEach(execution -> add(execution, "ran a statement that "));
        if (reads.isEmpty() && problems.isEmpty()) {
            report("ran no query that Lockstep could observe. Query the database on the calling thread, using the"
                    + " loader's connection, JdbcTemplate, JPA or MyBatis. If the values do not come from the"
                    + " database, remove the follow setting or set lockstep.cache.NAME.database=none");
        }
    }

    Collection<Read> reads() {
        return reads;
    }

    /** Why the value may depend on more, each as the end of the sentence "A load …"; empty if the reads are complete. */
    Collection<String> problems() {
        return problems;
    }

    private void report(String text) {
        if (problems.size() < MAX_PROBLEMS) {
            problems.add(text);
        }
    }

    private void add(Execution execution, String subject) {
        Query query = execution.query();
        String function = tokens.schema().storedFunctionIn(query);
        if (Query.WRITE_PROBLEM.equals(query.problem())) {
            report(subject + Query.WRITE_PROBLEM
                    + ". Lockstep runs the loader more often than an ordinary cache would, and each"
                    + " run repeats the write. If that does harm, as for a payment, use an ordinary cache: with Spring, set"
                    + " lockstep.cache.NAME.database=none");
        } else if (query.problem() != null || function != null) {
            report(subject + (function == null ? query.problem() : "calls " + function + "()") + SEE_RULES);
        }
        for (Query.TableRead read : query.reads()) {
            Relation relation = tokens.schema().resolve(read, execution.searchPath());
            FollowedSchema.Table table = relation.table();
            Query view = relation.view();
            if (table != null) {
                reads.add(new Read(
                        Dependency.ofTable(relation.name()), lookupsOf(relation.name(), table, read, execution)));
            } else if (view == null) {
                report("read " + relation.name() + ", which " + relation.problem());
            } else if (expandedViews.add(relation)) {
                // MariaDB and PostgreSQL qualify the tables of a view, and MySQL those of another schema.
                add(
                        new Execution(view, Map.of(), List.of(relation.schema())),
                        "read the SQL view " + relation.name() + ", which ");
            }
        }
    }

    private List<NavigableSet<String>> lookupsOf(
            String tableName, FollowedSchema.Table table, Query.TableRead read, Execution execution) {
        List<NavigableSet<String>> lookups = new ArrayList<>();
        for (KeyColumn key : table.keyColumns()) {
            String column = Dependency.ofColumn(tableName, key.name());
            for (Query.Filter filter : read.filters()) {
                List<Object> values = filter.column().equals(key.name()) && key.kind() == tokens.kindOf(column)
                        ? execution.valuesOf(filter)
                        : null;
                NavigableSet<String> rows = values == null ? null : rowsOf(column, key.kind(), values);
                if (rows != null) {
                    lookups.add(rows);
                }
            }
        }
        return lookups;
    }

    /** The dependencies on the rows in which a column equals one of these values; null if they are unknown or too many. */
    static @Nullable NavigableSet<String> rowsOf(String column, KeyKind kind, Collection<?> values) {
        if (values.isEmpty() || values.size() > MAX_ROWS) {
            return null;
        }
        NavigableSet<String> rows = new TreeSet<>();
        for (Object value : values) {
            boolean isBinaryUuid =
                    kind == KeyKind.BINARY_UUID && value instanceof byte[] bytes && bytes.length == UUID_BYTES;
            String canonical = kind.canonicalize(isBinaryUuid ? HexFormat.of().formatHex((byte[]) value) : value);
            if (canonical == null) {
                return null;
            }
            rows.add(Dependency.ofRows(column, canonical));
        }
        return rows;
    }
}
