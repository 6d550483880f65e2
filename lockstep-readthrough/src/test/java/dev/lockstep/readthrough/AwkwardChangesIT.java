package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.awaitStatus;
import static dev.lockstep.readthrough.FollowingPod.awaitValue;
import static dev.lockstep.readthrough.FollowingPod.fill;
import static dev.lockstep.readthrough.FollowingPod.status;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** However a row is changed, a follower deletes its key or empties the cache. */
@Tag("full")
@Execution(ExecutionMode.SAME_THREAD) // the tests change settings of one server
class AwkwardChangesIT {

    private static final String TABLE =
            "create table t (id int primary key, v int); insert into t values (1, 1), (2, 2), (3, 3)";
    private static final String UPDATE = "update t set v = 9 where id = 1";
    private static final String OFFERS =
            "create table t (id int primary key, p int not null); insert into t values (1, 1), (2, 2), (3, 3)";
    private static final String MOVE = "update t set p = 3 where id = 1";
    private static final String CHILD = """
            create table u (id int primary key, x int); insert into u values (1, 1), (2, 2);
            create table t (id int primary key, v int, foreign key (v) references u (id) on delete cascade on update cascade);
            insert into t values (1, 1), (2, 2)""";
    private static final String TEXT_KEYS =
            "create table t (id %s primary key, v int); insert into t values ('茶é', 1), ('2', 2)";
    private static final AtomicInteger NUMBER = new AtomicInteger();

    @AutoClose
    private static final LocalDatabase SERVER = TestDatabase.program().isEmpty()
            ? LocalDatabase.postgresql("max_prepared_transactions=2")
            : TestDatabase.newServer();

    @AutoClose
    private static final LocalDeployment REDIS = LocalRedis.standalone().start();

    private static boolean isMariaDb() {
        return TestDatabase.program().contains("mariadb");
    }

    /** @param emptiedBy null if only the changed keys go, and the key 2 stays */
    private record Change(
            String what,
            String setUp,
            String rules,
            String query,
            String key,
            String sql,
            @Nullable String emptiedBy) {

        Change(String what, String setUp, String sql, @Nullable String emptiedBy) {
            this(what, setUp, "t(id)", "select v from t where id = '%s'", "1", sql, emptiedBy);
        }

        Change of(String otherKey) {
            return new Change(what, setUp, rules, query, otherKey, sql, emptiedBy);
        }

        Change following(String others) {
            return new Change(what, setUp, others, query, key, sql, emptiedBy);
        }

        Change reading(String otherQuery) {
            return new Change(what, setUp, rules, otherQuery, key, sql, emptiedBy);
        }

        Change list() {
            return new Change(what, setUp, "t(p)", "select count(*) from t where p = %s", key, sql, emptiedBy);
        }

        @Override
        public String toString() {
            return what;
        }
    }

    static Stream<Change> changes() {
        String cascade = SERVER.isMysql() ? "cascade" : null;
        return Stream.concat(
                Stream.of(
                        new Change("an update", TABLE, UPDATE, null),
                        new Change(
                                        "an insert of a row that was cached as absent",
                                        TABLE,
                                        "insert into t values (7, 7)",
                                        null)
                                .of("7"),
                        new Change("a new primary key", TABLE, "update t set id = 8 where id = 1", null),
                        new Change("a negative key", TABLE, "insert into t values (-7, 7)", null).of("-7"),
                        new Change("a cascading delete", CHILD, "delete from u where id = 1", cascade),
                        new Change("a cascading update", CHILD, "update u set id = 5 where id = 1", cascade),
                        new Change(
                                "a parent's other column",
                                CHILD,
                                "update u set x = 5; delete from t where id = 1",
                                null),
                        // PostgreSQL also gives the table a new file, which the next beat may see first.
                        new Change(
                                "a truncation",
                                TABLE,
                                "truncate table t",
                                SERVER.isMysql() ? "truncate" : "truncate|ddl"),
                        new Change(
                                "DDL on another table",
                                TABLE,
                                "create table tt (id int); drop table tt; " + UPDATE,
                                null),
                        new Change(
                                        "a view over a view",
                                        TABLE + "; create view a as select * from t; create view b as select * from a",
                                        "create or replace view b as select * from a where id > 1",
                                        "ddl")
                                .reading("select v from b where id = %s"),
                        new Change(
                                        "a UUID without dashes",
                                        "create table t (id char(32) primary key, v int)",
                                        "insert into t values ('f47ac10b58cc4372a5670e02b2c3d479', 1)",
                                        null)
                                .reading("select v from t where id = replace('%s', '-', '')")
                                .of("f47ac10b-58cc-4372-a567-0e02b2c3d479"),
                        new Change("a whole table", TABLE, UPDATE, "table").following("t(*)"),
                        new Change("a rule in capitals", TABLE, UPDATE, null).following(" T ( ID ) ")),
                SERVER.isMysql() ? ofMysql() : ofPostgresql());
    }

    private static Stream<Change> ofPostgresql() {
        String parts = """
                create table t (id int primary key, v int) partition by range (id); create table t1 partition of t for values from (0) to (2);
                create table t2 partition of t for values from (2) to (9); insert into t values (1, 1), (2, 2)""";
        String toast = "; alter table t add x text, replica identity full;"
                + " update t set x = (select string_agg(md5(n::text), '') from generate_series(1, 3000) n)";
        return Stream.of(
                new Change(
                                "a list by an index",
                                OFFERS
                                        + "; create unique index i on t (p, id); alter table t replica identity using index i",
                                MOVE,
                                null)
                        .list(),
                new Change("a list with TOAST beside it", OFFERS + toast, MOVE, null).list(),
                new Change(
                                "a text key outside ASCII",
                                TEXT_KEYS.formatted("text"),
                                "update t set v = 9 where v = 1",
                                null)
                        .of("茶é"),
                new Change(
                        "a partition with a generated column",
                        parts + "; alter table t add g int generated always as (v * 2) stored",
                        UPDATE,
                        null),
                new Change(
                                "a renamed enum value in an array",
                                "create type e as enum ('old'); " + TABLE + "; alter table t add x e[] default '{old}'",
                                "alter type e rename value 'old' to 'new'",
                                "ddl")
                        .reading("select x from t where id = %s"),
                new Change(
                        "an unrelated enum and view",
                        TABLE,
                        "create type e as enum ('old'); create view a as select 1; select pg_sleep(2); " + UPDATE,
                        null),
                new Change(
                                "a row policy",
                                TABLE
                                        + "; create role clerk; grant select on t to clerk; alter table t enable row level security; create policy p on t using (true);"
                                        + " create view a as select * from t; alter view a owner to clerk",
                                "alter policy p on t using (id > 1)",
                                "ddl")
                        .reading("select v from a where id = %s"),
                new Change(
                        "a replaced primary key",
                        TABLE,
                        "alter table t replica identity full, drop constraint t_pkey; " + UPDATE
                                + "; alter table t add primary key (id, v), replica identity default",
                        "ddl"),
                new Change("an update in a partition", parts, UPDATE, null),
                new Change("a truncated partition", parts, "truncate t1", "truncate|ddl"),
                new Change("a detached partition", parts, "alter table t detach partition t1", "ddl"),
                new Change("a rewrite by DDL", TABLE, "alter table t alter v type bigint using v * 100", "ddl"),
                new Change(
                        "a swap by rename",
                        TABLE,
                        "create table u (like t including all); insert into u values (1, 9), (2, 2); begin; drop table t; alter table u rename to t; commit",
                        "ddl"),
                new Change(
                        "a moment out of the publication",
                        TABLE,
                        "alter publication lockstep drop table t; " + UPDATE
                                + "; alter publication lockstep add table t",
                        "ddl"),
                new Change("triggers that are off", TABLE, "set session_replication_role = replica; " + UPDATE, null),
                new Change("a savepoint", TABLE, "begin; savepoint s; " + UPDATE + "; release s; commit", null),
                new Change(
                        "a foreign message",
                        TABLE,
                        "select pg_logical_emit_message(true, 'lockstep', 'text'); " + UPDATE,
                        null),
                new Change(
                        "a two-phase commit",
                        TABLE,
                        "begin; " + UPDATE + "; prepare transaction 'x'; select pg_sleep(0.3); commit prepared 'x'",
                        null));
    }

    private static Stream<Change> ofMysql() {
        String wide = TABLE + "; alter table t add x text; update t set x = repeat('x', 2000)";
        Stream<Change> ofBoth = Stream.of(
                new Change("a list", OFFERS, MOVE, null).list(),
                new Change(
                                "an unsigned key",
                                "create table t (id int unsigned primary key, v int); insert into t values (4000000000, 1), (2, 2)",
                                "update t set v = 9 where v = 1",
                                null)
                        .of("4000000000"),
                new Change(
                                "the largest key",
                                "create table t (id bigint unsigned primary key, v int); insert into t values (18446744073709551615, 1), (2, 2)",
                                "update t set v = 9 where v = 1",
                                null)
                        .of("18446744073709551615"),
                new Change(
                                "a text key outside ASCII",
                                TEXT_KEYS.formatted("varchar(9) collate utf8mb4_bin"),
                                "update t set v = 9 where v = 1",
                                null)
                        .of("茶é"),
                new Change(
                                "a blank after a key",
                                TEXT_KEYS.formatted("varchar(9) collate utf8mb4_bin"),
                                "insert into t values ('a ', 9)",
                                null)
                        .of("a"),
                new Change("a column added in front", TABLE, "alter table t add x int first; " + UPDATE, "ddl"),
                new Change(
                        "a swap by rename",
                        TABLE,
                        "create table u like t; insert into u values (1, 9), (2, 2); rename table t to w, u to t",
                        "ddl"),
                new Change(
                                "a column moved without the log",
                                TABLE,
                                "set sql_log_bin = 0; alter table t modify v int first; set sql_log_bin = 1; insert into t (id, v) values (7, 9)",
                                "ddl")
                        .of("7"),
                new Change(
                        "a row of several packets",
                        TABLE + "; create table u (x longblob, y longblob)",
                        "insert into u values (repeat('x', 12000000), repeat('y', 12000000)); " + UPDATE,
                        null),
                new Change("a minimal row image", TABLE, "set binlog_row_image = minimal; " + UPDATE, null),
                new Change(
                                "a minimal row image of a list",
                                OFFERS,
                                "set binlog_row_image = minimal; " + MOVE,
                                "no-keys")
                        .list(),
                new Change("the statement format", TABLE, "set binlog_format = statement; " + UPDATE, "no-keys"),
                new Change(
                        "a table of the same name in another schema",
                        TABLE,
                        "set @own = database(); create database crm; use crm; create table t (id int, x text /*M! compressed */);"
                                + " insert into t values (2, 'a'); truncate t; set @change = concat('update ', @own, '.t set v = 9 where id = 1');"
                                + " prepare last from @change; execute last",
                        null),
                new Change("a new log file", TABLE, "flush logs; " + UPDATE, null),
                new Change(
                        "XA",
                        TABLE,
                        "xa start 'x'; " + UPDATE + "; xa end 'x'; xa prepare 'x'; do sleep(0.3); xa commit 'x'",
                        "no-keys"));
        return Stream.concat(
                ofBoth,
                isMariaDb()
                        ? Stream.of(new Change(
                                "a compressed log",
                                wide,
                                "set global log_bin_compress = 1; " + UPDATE + "; set global log_bin_compress = 0",
                                "no-keys"))
                        : Stream.of(
                                new Change(
                                        "a compressed transaction",
                                        wide,
                                        "set binlog_transaction_compression = 1; " + UPDATE,
                                        null),
                                new Change(
                                        "a compressed transaction of several packets",
                                        TABLE + "; create table u (x blob)",
                                        "set binlog_transaction_compression = 1; begin; insert into u select random_bytes(1000) from lockstep_lock a, lockstep_lock b limit 40000; "
                                                + UPDATE + "; commit",
                                        null),
                                new Change(
                                        "a partial update of JSON",
                                        TABLE
                                                + "; alter table t add j json; update t set j = json_object('a', 1, 'b', repeat('x', 99))",
                                        "set binlog_row_value_options = partial_json; update t set v = 9, j = json_set(j, '$.a', 2) where id = 1",
                                        "no-keys")));
    }

    private static TestDatabase database(String setUp) {
        TestDatabase database = FollowingPod.databaseOn(SERVER, "awkward" + NUMBER.incrementAndGet(), setUp);
        FollowingPod.publish(database, "t");
        return database;
    }

    @ParameterizedTest
    @MethodSource("changes")
    void theNewValueAppears(Change change) throws SQLException {
        TestDatabase database = database(change.setUp);
        try (FollowingPod pod = new FollowingPod(REDIS.uri(), database.url);
                Connection connection = database.open()) {
            ReadThrough<String, String> cache = pod.following("cache" + NUMBER.get(), change.rules, change.query);
            String before = fill(cache, change.key);
            fill(cache, "2");

            FollowingPod.run(database, change.sql);
            String after = Sql.queryString(connection, change.query.formatted(change.key));
            assertThat(after).isNotEqualTo(before);
            awaitValue(cache, change.key, after);
            if (change.emptiedBy == null) {
                assertThat(cache.peek("2").isFound())
                        .as(status(cache).toString())
                        .isTrue();
            } else {
                awaitStatus(cache, now -> String.valueOf(now.lastEmptying()).matches("(" + change.emptiedBy + ") .*"));
            }
        }
    }

    /** The commit is in the log while it waits for its replica. A reader that comes then still loads the old value. */
    @Test
    void aCommitThatWaitsForASynchronousReplicaIsDeletedWhenItIsVisible() throws Exception {
        TestDatabase database = database(TABLE);
        try (FollowingPod pod = new FollowingPod(REDIS.uri(), database.url)) {
            ReadThrough<String, String> cache = pod.following("waiting", "t(id)", "select v from t where id = %s");
            fill(cache, "1");
            SERVER.holdCommits(true);
            CompletableFuture<Void> commit = CompletableFuture.runAsync(() -> database.run(UPDATE));
            try {
                await().during(Duration.ofSeconds(2))
                        .atMost(FollowingPod.PATIENCE)
                        .pollInterval(Duration.ofMillis(10))
                        .until(() -> "1".equals(cache.get("1")) && !commit.isDone());
            } finally {
                SERVER.holdCommits(false);
            }
            commit.join();
            awaitValue(cache, "1", "9");
        }
    }

    /** The one change that nobody can follow, as docs/reference/follow.md says. */
    @Test
    void aChangeThatIsNotLoggedStaysUntilTheCacheIsTold() throws SQLException {
        assumeTrue(SERVER.isMysql(), "only MySQL and MariaDB can leave a change out of their log");
        TestDatabase database = database(TABLE);
        try (FollowingPod pod = new FollowingPod(REDIS.uri(), database.url)) {
            ReadThrough<String, String> cache = pod.following("unlogged", "t(id)", "select v from t where id = %s");
            fill(cache, "1");
            fill(cache, "2");
            FollowingPod.run(
                    database,
                    "set sql_log_bin = 0; " + UPDATE + "; set sql_log_bin = 1; update t set v = 8 where id = 2");
            awaitValue(cache, "2", "8");
            assertThat(cache.get("1")).isEqualTo("1");
            cache.changedAll();
            assertThat(cache.get("1")).isEqualTo("9");
        }
    }
}
