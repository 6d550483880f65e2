package dev.lockstep.readthrough.internal.follow.sql;

import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What an SQL statement reads, as far as its text shows. Names are folded as the database does: on PostgreSQL unless they are quoted,
 * and on MySQL always.
 *
 * @param reads one for each mention of a table or view
 * @param callableNames the names that may call a stored function: those before a parenthesis, and those after a dot
 * @param problem why the result may also depend on something else; null if it does not
 */
public record Query(
        List<TableRead> reads,
        Set<String> callableNames,
        @Nullable String problem) {

    /** The problem of a statement that changes rows. */
    public static final String WRITE_PROBLEM = "writes to the database";

    /**
     * One mention of a table.
     *
     * @param schema null if the name is unqualified
     * @param filters each alone selects all rows that can affect the result, provided that the table has its column
     * @param likelyFilters hold unless the database converts types: those that a join passes on from another table, and equalities with a
     *     converted constant, which have no values
     */
    public record TableRead(@Nullable String schema, String table, List<Filter> filters, List<Filter> likelyFilters) {
        public List<Filter> allFilters() {
            return Stream.concat(filters.stream(), likelyFilters.stream()).toList();
        }
    }

    /** A column equals one of these values: each is a {@link Parameter}, a String or a BigDecimal. */
    public record Filter(String column, List<Object> values) {}

    /** A placeholder, counted from 1 as in JDBC. */
    public record Parameter(int index) {}

    static Query notUnderstood(String problem) {
        return new Query(List.of(), Set.of(), problem);
    }
}
