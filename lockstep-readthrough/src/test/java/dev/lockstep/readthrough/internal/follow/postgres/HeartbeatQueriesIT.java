package dev.lockstep.readthrough.internal.follow.postgres;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.log.SetUpProblems;
import dev.lockstep.readthrough.internal.follow.mysql.MysqlTables;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Each heartbeat checks the catalog for all rules, while invalidations wait. */
@Tag("long")
class HeartbeatQueriesIT {

    private final AtomicInteger queryCount = new AtomicInteger();

    @Test
    void fiftyRulesTakeAsManyQueriesAsOneOnPostgresql() throws SQLException {
        try (LocalDatabase server = LocalDatabase.postgresql();
                Connection connection = DriverManager.getConnection(server.url("postgres"))) {
            Row.executeUnprepared(connection, "create publication lockstep for all tables");
            Map<String, List<Rule>> rulesByCache = new HashMap<>();
            for (int i = 0; i < 50; i++) {
                // The second column is the key of another rule.
                Row.executeUnprepared(
                        connection, "create table t%d (id%d int primary key, id%d int)".formatted(i, i, i + 1));
                rulesByCache.put(Integer.toString(i), Rule.parse("t%d(id%d)".formatted(i, i)));
            }
            resolve(connection, Map.of("0", rulesByCache.get("0")));
            int queriesForOneRule = queryCount.getAndSet(0);

            PostgresTables tables = resolve(connection, rulesByCache);

            assertThat(queryCount).hasPositiveValue().hasValue(queriesForOneRule);
            assertThat(tables.dependenciesByOid().values().stream().flatMap(List::stream))
                    .hasSize(50)
                    .allSatisfy(dependency -> {
                        assertThat(dependency.table()).isEqualTo("public.t" + dependency.cache());
                        assertThat(dependency.columns()).containsExactly("id" + dependency.cache());
                    });
        }
    }

    @Test
    void twoQueriesDetectANewTableOfAnyPatternOnMysql() throws SQLException {
        assumeThat(TestDatabase.program()).as("MariaDB or MySQL").isNotEmpty();
        try (Connection connection = DriverManager.getConnection(TestDatabase.emptyOnServer())) {
            Map<String, List<Rule>> rulesByCache = new HashMap<>();
            for (String prefix : List.of("offer_", "price_", "stock_")) {
                Row.executeUnprepared(connection, "create table " + prefix + "0 (id int primary key)");
                rulesByCache.put(prefix, Rule.parse(prefix + "*(id)"));
            }
            String schema = connection.getCatalog();
            MysqlTables tables =
                    MysqlTables.read(connection, schema, "", any -> true, rulesByCache, new SetUpProblems());
            for (String prefix : rulesByCache.keySet()) {
                queryCount.set(0);
                String before = tables.readFingerprint(counting(connection), schema, rulesByCache);
                assertThat(queryCount).hasValue(2);

                Row.executeUnprepared(connection, "create table " + prefix + "1 (id int primary key)");

                assertThat(tables.readFingerprint(connection, schema, rulesByCache))
                        .isNotEqualTo(before);
            }
        }
    }

    private PostgresTables resolve(Connection connection, Map<String, List<Rule>> rulesByCache) throws SQLException {
        return PostgresTables.read(
                new PostgresQueries(counting(connection)),
                List.of("public"),
                rulesByCache,
                List.of(),
                new SetUpProblems());
    }

    private Connection counting(Connection connection) {
        return (Connection) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Connection.class}, (proxy, method, arguments) -> {
                    if (method.getName().endsWith("Statement")) {
                        queryCount.incrementAndGet();
                    }
                    return method.invoke(connection, arguments);
                });
    }
}
