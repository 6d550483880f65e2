package dev.lockstep.readthrough.internal.follow.sql;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.TestDatabase;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Changes random rows under random queries, with the database as the judge: a result may change only with a row that the scanner says the
 * query reads. Choose other draws with {@code -Dlockstep.seed}.
 */
class SqlScannerDifferentialIT {

    private static final long SEED = Long.getLong("lockstep.seed", 1);
    private static final int QUERIES_AT_A_TIME = 6;
    private static final int WRITES_PER_ROUND = 25;

    private final boolean isMysql = !TestDatabase.program().isEmpty();
    private final Random random = new Random(SEED);
    private final QueryGenerator generator = new QueryGenerator(random);
    private final Map<String, Map<Integer, List<Integer>>> rowsByTable = new HashMap<>();
    private int changedResults;
    private int sparedByFilters;

    @Tag("long")
    @Test
    void noChangeIsMissedInFiveThousandWrites() throws SQLException {
        run(5_000);
    }

    @Tag("full")
    @Test
    void noChangeIsMissedInAHundredThousandWrites() throws SQLException {
        run(100_000);
    }

    private void run(int writes) throws SQLException {
        try (Connection connection = DriverManager.getConnection(TestDatabase.emptyOnServer());
                Statement statement = connection.createStatement()) {
            for (var table : QueryGenerator.TABLES.entrySet()) {
                statement.execute(
                        "create table %s (%s int)".formatted(table.getKey(), String.join(" int, ", table.getValue())));
                rowsByTable.put(table.getKey(), new HashMap<>());
            }
            statement.execute(isMysql ? "set autocommit = 0" : "set synchronous_commit = off; set jit = off");
            for (int done = 0; done < writes; done += WRITES_PER_ROUND) {
                runRound(statement);
            }
        }
        System.out.printf(
                "Seed %d: %d results changed, and filters spared %d%n", SEED, changedResults, sparedByFilters);
        assertThat(changedResults).isGreaterThan(writes / 4);
        assertThat(sparedByFilters).isGreaterThan(writes / 4);
    }

    private void runRound(Statement statement) throws SQLException {
        Map<String, List<String>> resultsByQuery = new HashMap<>();
        while (resultsByQuery.size() < QUERIES_AT_A_TIME) {
            String sql = random.nextBoolean() ? generator.next() : generator.mutate(generator.next());
            List<String> result = SqlScanner.scan(sql, isMysql).problem() == null ? resultOf(statement, sql) : null;
            if (result != null) {
                resultsByQuery.put(sql, result);
            }
        }
        for (int i = 0; i < WRITES_PER_ROUND; i++) {
            String table =
                    List.copyOf(QueryGenerator.TABLES.keySet()).get(random.nextInt(QueryGenerator.TABLES.size()));
            List<List<Integer>> changedRows = write(statement, table);
            for (var entry : resultsByQuery.entrySet()) {
                List<Query.TableRead> reads = SqlScanner.scan(entry.getKey(), isMysql).reads().stream()
                        .filter(read -> read.table().equals(table))
                        .toList();
                boolean isEvicted = reads.stream().anyMatch(read -> passesAllFilters(read, changedRows));
                List<String> result = resultOf(statement, entry.getKey());
                boolean hasChanged = result != null && entry.getValue() != null && !result.equals(entry.getValue());
                assertThat(isEvicted || !hasChanged)
                        .as("seed %d: %s changed with the rows %s of %s", SEED, entry.getKey(), changedRows, table)
                        .isTrue();
                changedResults += hasChanged ? 1 : 0;
                sparedByFilters += isEvicted || reads.isEmpty() ? 0 : 1;
                entry.setValue(result);
            }
        }
    }

    /** A cache may choose any one filter, so each must notice the change. */
    private static boolean passesAllFilters(Query.TableRead read, List<List<Integer>> rows) {
        List<String> columns = QueryGenerator.TABLES.get(read.table());
        return read.allFilters().stream() // all columns have one type, so likely filters hold too
                .filter(filter -> columns.contains(filter.column())
                        && !filter.values().isEmpty()
                        && filter.values().stream().allMatch(BigDecimal.class::isInstance))
                .allMatch(filter -> rows.stream()
                        .map(row -> row.get(columns.indexOf(filter.column())))
                        .anyMatch(value -> value != null && filter.values().contains(BigDecimal.valueOf(value))));
    }

    /** Inserts, updates or deletes a row, and returns its versions. */
    private List<List<Integer>> write(Statement statement, String table) throws SQLException {
        int id = random.nextInt(QueryGenerator.VALUES);
        List<Integer> after = random.nextInt(5) == 0 ? null : Arrays.asList(id, nullableValue(), nullableValue());
        List<Integer> before = rowsByTable.get(table).put(id, after);
        statement.execute("delete from " + table + " where id = " + id);
        if (after != null) {
            statement.execute("insert into " + table
                    + after.stream().map(String::valueOf).collect(Collectors.joining(", ", " values (", ")")));
        }
        if (isMysql && random.nextInt(100) == 0) {
            statement.execute("commit");
        }
        return Stream.of(before, after).filter(Objects::nonNull).toList();
    }

    private Integer nullableValue() {
        return random.nextInt(8) == 0 ? null : random.nextInt(QueryGenerator.VALUES);
    }

    /** Null if the database refuses the query. */
    private static List<String> resultOf(Statement statement, String sql) {
        try (ResultSet rows = statement.executeQuery(sql)) {
            List<String> result = new ArrayList<>();
            while (rows.next()) {
                StringBuilder row = new StringBuilder();
                for (int i = 1; i <= rows.getMetaData().getColumnCount(); i++) {
                    row.append(rows.getString(i)).append(' ');
                }
                result.add(row.toString());
            }
            Collections.sort(result);
            return result;
        } catch (SQLException e) {
            return null;
        }
    }
}
