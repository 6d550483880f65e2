package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.TEXT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** No statement that a refusal prints makes a table of PostgreSQL refuse updates or deletes, now or when it is created later. */
@Tag("full")
@Execution(ExecutionMode.SAME_THREAD) // the server has few replication slots
class FollowPublicationIT {

    private static final String TABLES = """
            create table keyed (id int primary key, v int);
            create table keyless (id int, v int);
            create table keyed_child () inherits (keyed);
            create table computed (id int primary key, v int not null, w int not null, g int generated always as (v * 2) stored);
            create table parts (id int, v int) partition by list (id);
            create table parts1 partition of parts for values in (1)""";

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private final TestDatabase database = TestDatabase.onServer();

    @BeforeAll
    static void onlyPostgresql() {
        assumeTrue(TestDatabase.program().isEmpty(), "only PostgreSQL has publications");
    }

    private List<String> printedSql(FollowingPod pod, String rules) {
        Throwable refusal = catchThrowable(() -> pod.cache("refused", "select 1", TEXT.follow(rules)));
        assertThat(refusal).isInstanceOf(DatabaseException.class);
        return refusal.getMessage().lines().filter(line -> line.endsWith(";")).toList();
    }

    private void changeAllTables() {
        for (String table : List.of("keyed", "keyless", "keyed_child", "computed", "parts")) {
            database.run("update " + table + " set v = 1", "delete from " + table);
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
        keyed(id)                 | false |
        key*(id), parts(*)        | false |
        computed(v), computed(w)  | false |
        computed(id)              | true  | for all tables with (publish = 'insert')
        computed(id)              | true  | for table keyless with (publish = 'insert')
        keyless(id)               | true  | for table keyless, parts with (publish = 'insert, truncate')
        keyless(id)               | false | for table computed with (publish = 'insert')
        keyless(id)               | false | for table computed with (publish_via_partition_root = true)
        """)
    void thePrintedSqlBreaksNoTable(String rules, boolean replaces, String publication) throws SQLException {
        FollowingPod.run(database, TABLES);
        if (publication != null) {
            database.run("create publication lockstep " + publication);
        }
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            List<String> statements = printedSql(pod, rules);
            assertThat(statements.contains("    drop publication lockstep;")).isEqualTo(replaces);
            for (String statement : statements) {
                database.run(statement);
                changeAllTables();
            }
            pod.following("mended", rules, "select 1");
            database.run(
                    "create table key_later (id int)",
                    "delete from key_later",
                    "create table parts2 partition of parts for values in (2)");
            changeAllTables();
        }
    }

    @Test
    void aPublicationOfASchemaIsReplacedToo() throws SQLException {
        try (Connection connection = database.open()) {
            assumeTrue(connection.getMetaData().getDatabaseMajorVersion() >= 15, "needs publications of schemas");
        }
        thePrintedSqlBreaksNoTable("computed(id)", true, "for tables in schema public with (publish = 'insert')");
    }

    @Test
    void lockstepItselfPublishesNothing() throws SQLException {
        FollowingPod.run(database, TABLES + "; create publication lockstep");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url);
                Connection connection = database.open()) {
            assertThat(printedSql(pod, "computed(id), key*(*)")).isNotEmpty();
            assertThat(Sql.queryString(connection, "select count(*) from pg_publication_tables"))
                    .isEqualTo("0");
        }
    }
}
