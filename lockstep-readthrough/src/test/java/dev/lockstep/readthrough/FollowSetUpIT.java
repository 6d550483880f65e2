package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.TEXT;
import static dev.lockstep.readthrough.FollowingPod.awaitStatus;
import static dev.lockstep.readthrough.FollowingPod.awaitValue;
import static dev.lockstep.readthrough.FollowingPod.fill;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.DatabasePair;
import dev.lockstep.localdatabase.DatabaseRoute;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A wrong set-up stops the start, the printed SQL mends it, and following does the database no harm. */
@Tag("full")
@Execution(ExecutionMode.SAME_THREAD) // the tests change settings of one server
class FollowSetUpIT {

    private static final boolean IS_MYSQL = !TestDatabase.program().isEmpty();
    private static final String TABLE = "create table t (id int primary key, v int); insert into t values (1, 1)";
    private static final String ROW = "select v from t where id = %s";
    private static final String PASSWORD = "s3cret&word";
    private static final AtomicInteger NUMBER = new AtomicInteger();

    @AutoClose
    private static final LocalDatabase SERVER = TestDatabase.newServer();

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private final String name = "setup" + NUMBER.incrementAndGet();

    private TestDatabase database(String statements) {
        return FollowingPod.databaseOn(SERVER, name, IS_MYSQL ? statements.replace('"', '`') : statements);
    }

    private static String refusal(FollowingPod pod, String rules) {
        Throwable refusal = catchThrowable(() -> pod.cache("refused", ROW, TEXT.follow(rules)));
        assertThat(refusal).isInstanceOf(DatabaseException.class).hasMessageNotContaining(PASSWORD);
        return refusal.getMessage();
    }

    /** Runs what the message prints, one statement after the other, as an administrator would paste it. */
    private static void mend(TestDatabase database, String refusal, Runnable afterEach) {
        List<String> statements =
                refusal.lines().filter(line -> line.endsWith(";")).toList();
        assertThat(statements).as(refusal).isNotEmpty();
        for (String statement : statements) {
            database.run(statement);
            afterEach.run();
        }
    }

    @Test
    void aUserWithoutRightsGetsJustThoseThatFollowingNeeds() throws SQLException {
        TestDatabase database = database("""
                create table parent (id int primary key); insert into parent values (1);
                create table t (id int, p int references parent (id) on delete cascade, v int); insert into t values (1, 1, 1);
                alter table t add foreign key (p) references parent (id) on delete cascade""");
        database.run(
                IS_MYSQL
                        ? "create user " + name + "@localhost identified by '" + PASSWORD + "'"
                        : "create user " + name + " password '" + PASSWORD + "'");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            pod.caches.followAs(null, name, PASSWORD);
            Runnable tableTakesUpdates = () -> database.run("update t set v = 1");
            mend(database, refusal(pod, "t(id)"), tableTakesUpdates);
            ReadThrough<String, String> cache = pod.following("mended", "t(id)", ROW);
            fill(cache, "1");
            database.run("update t set v = 2");
            awaitValue(cache, "1", "2");
            fill(cache, "1");
            database.run("delete from parent");
            awaitValue(cache, "1", "");
        }
    }

    @Test
    void aServerThatDoesNotLogRowsIsNamedWithItsSetting() throws SQLException {
        try (LocalDatabase server =
                IS_MYSQL ? TestDatabase.newServer() : LocalDatabase.postgresql("wal_level=replica")) {
            TestDatabase database = FollowingPod.databaseOn(server, name, TABLE);
            if (IS_MYSQL) {
                database.run("set global binlog_format = 'MIXED'");
            }
            try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
                String refusal = refusal(pod, "t(id)");
                assertThat(refusal).contains(IS_MYSQL ? "binlog_format is MIXED" : "wal_level is replica");
                mend(database, refusal, () -> {});
                if (IS_MYSQL) {
                    pod.following("mended", "t(id)", ROW);
                } else { // the command line of this server outranks it
                    try (Connection connection = database.open()) {
                        assertThat(Sql.queryString(
                                        connection, "select setting from pg_file_settings where name = 'wal_level'"))
                                .isEqualTo("logical");
                    }
                }
            }
        }
    }

    @Test
    void aRuleThatCannotWorkIsRefusedByName() {
        TestDatabase database = database("""
                create table t (id int primary key, amount int generated always as (id * 2) %s); create view seen as select * from t""".formatted(IS_MYSQL ? "virtual" : "stored"));
        FollowingPod.publish(database, "t");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            assertThat(refusal(pod, "typo(id)")).contains("The follow rule typo(id)", "table");
            assertThat(refusal(pod, "t(typo)"))
                    .contains("The follow rule t(typo) refers to the unknown column", "amount");
            assertThat(refusal(pod, "t(amount)")).contains("t(amount) uses the generated column amount", "t(*)");
            assertThat(refusal(pod, "seen(id)")).contains("The follow rule seen(id)", "view");
            assertThat(refusal(pod, "\"t'; drop table t; --\"(id)")).contains("drop table t");
            database.run("select * from t");
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '~', textBlock = """
            Order       | order(ID)
            Order       | `Order`("Id")
            it's ? a.b  | other."it's ? a.b"(id)
            商品          | OTHER.商品(id)
            """)
    void aTableMayHaveAnyName(String table, String rule) throws SQLException {
        boolean isElsewhere = rule.toLowerCase(Locale.ROOT).startsWith("other.");
        String schema = "other" + name;
        String quoted = ((isElsewhere ? schema + "." : "") + '"' + table + '"').replace('"', IS_MYSQL ? '`' : '"');
        TestDatabase database = database("create schema " + schema + "; create table " + quoted
                + " (\"Id\" int primary key, v int);" + " insert into " + quoted + " values (1, 1)");
        String rules = rule.replaceFirst("(?i)^(other)\\.", "$1" + name + ".");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            if (!IS_MYSQL) {
                mend(database, refusal(pod, rules), () -> {});
            }
            ReadThrough<String, String> cache = pod.following("named", rules, "select v from " + quoted);
            fill(cache, "1");
            database.run("update " + quoted + " set v = 2");
            awaitValue(cache, "1", "2");
            assertThat(FollowingPod.status(cache).lastEmptying()).isNull();
        }
    }

    @Test
    void anAddressOfAnotherServerOrAWrongLoginIsRefused() {
        TestDatabase database = database(TABLE);
        FollowingPod.publish(database, "t");
        try (LocalDatabase server = TestDatabase.newServer();
                FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            TestDatabase other = FollowingPod.databaseOn(server, name, TABLE);
            FollowingPod.publish(other, "t");
            pod.caches.followAs(other.url, null, null);
            assertThat(refusal(pod, "t(id)")).contains("points to a different database");
            pod.caches.followAs(database.url + "&password=" + PASSWORD, "nobody", PASSWORD);
            assertThat(refusal(pod, "t(id)"))
                    .contains("cannot connect", "followAs")
                    .doesNotContain("s3cret");
        }
    }

    @Test
    void aRedisUserGetsTheRightsThatTheMessageNames() throws SQLException {
        TestDatabase database = database(TABLE);
        FollowingPod.publish(database, "t");
        redis.primary().command("ACL", "SETUSER", "default", "-time", "-pttl", "-pexpireat");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            String rights = refusal(pod, "t(id)").replaceFirst("(?s).*The Redis user needs ", "");
            redis.primary().command(("ACL SETUSER default " + rights).split(" ", -1));
            pod.following("allowed", "t(id)", ROW);
        }
    }

    @Test
    void theStatusTellsWhatRedisRefusesLater() throws SQLException {
        TestDatabase database = database(TABLE);
        FollowingPod.publish(database, "t");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            ReadThrough<String, String> cache = pod.following("refusing", "t(id)", ROW);
            redis.primary().command("CONFIG", "SET", "maxmemory", "1");
            database.run("truncate table t"); // a full server lets a follower extend its tokens, but not replace them
            awaitStatus(cache, now -> String.valueOf(now.problem()).contains("change log follower: OOM"));
            redis.primary().command("CONFIG", "SET", "maxmemory", "0");
            redis.primary().command("ACL", "SETUSER", "default", "-del");
            database.run("insert into t values (1, 2)");
            awaitStatus(cache, now -> String.valueOf(now.problem()).contains("change log follower: NOPERM"));
        }
    }

    @Test
    void aNumberForATextColumnGoesWithAnyChange() throws SQLException {
        assumeTrue(IS_MYSQL, "PostgreSQL compares no text with a number");
        TestDatabase database = database(
                "create table t (id varchar(9) collate utf8mb4_bin primary key, v int); insert into t values ('017', 1)");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            ReadThrough<Object, String> cache =
                    pod.cache("numbers", ROW, TEXT.follow("t(id)", FollowingPod.LONG_BOUND));
            awaitStatus(cache, FollowStatus::isProven);
            fill(cache, "017");
            assertThat(fill(cache, 17)).isEqualTo("1");
            database.run("update t set v = 2");
            awaitValue(cache, 17, "2");
        }
    }

    @Test
    void partitionsThatComeLaterTakeUpdatesAlthoughTheirTableHasNoPrimaryKey() throws SQLException {
        assumeFalse(IS_MYSQL, "only PostgreSQL has publications");
        TestDatabase database = database(
                "create table t (id int, v int) partition by list (id); create table t1 partition of t for values in (1)");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            mend(database, refusal(pod, "t(id)"), () -> database.run("update t set v = 1"));
            ReadThrough<String, String> cache = pod.following("parts", "t(id)", ROW);
            database.run(
                    "create table t2 partition of t for values in (2)",
                    "insert into t values (2, 1)",
                    "update t set v = 2");
            awaitStatus(
                    cache,
                    now -> String.valueOf(now.problem()).contains("alter table public.t2 replica identity full"));

            ReadThrough<String, String> later = pod.cache("later", ROW, TEXT.follow("t(id)", Duration.ofSeconds(1)));
            fill(later, "2");
            database.run("update t set v = 3");
            awaitValue(later, "2", "3");
            assertThat(FollowingPod.status(later).isProven()).isFalse();
            mend(database, FollowingPod.status(later).problem(), () -> {});
            awaitStatus(later, FollowStatus::isProven);
        }
    }

    /** From PostgreSQL 18 on, such a table refuses updates with a full replica identity. */
    @Test
    void aTableWithAGeneratedColumnGetsAnIndexAsItsIdentity() throws SQLException {
        assumeFalse(IS_MYSQL, "only PostgreSQL has replica identities");
        TestDatabase database = database("""
                create table t (id int primary key, p int not null, n int, g int generated always as (p * 2) stored);
                insert into t values (1, 1, 1)""");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            assertThat(refusal(pod, "t(n)")).contains("NOT NULL").doesNotContain("identity full", "add table");
            String refusal = refusal(pod, "t(p)");
            assertThat(refusal).doesNotContain("identity full");
            mend(database, refusal, () -> database.run("update t set n = 2"));
            ReadThrough<String, String> cache = pod.following("lists", "t(p)", "select count(*) from t where p = %s");
            fill(cache, "1");
            database.run("update t set p = 2");
            awaitValue(cache, "1", "0");
        }
    }

    @Test
    void aMigrationThatLocksOneTableStopsNeitherAFollowerNorAStart() throws SQLException {
        TestDatabase database = database(TABLE + "; create table m (id int primary key)");
        FollowingPod.publish(database, "t, m");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url);
                FollowingPod later = new FollowingPod(redis.uri(), database.url);
                Connection migration = database.open()) {
            ReadThrough<String, String> cache = pod.following("locked", "t(id), m(id)", ROW);
            migration.setAutoCommit(false);
            migration.createStatement().execute(IS_MYSQL ? "lock tables m write" : "lock table m");
            long beats = redis.primary().calls("pexpireat");
            await().atMost(FollowingPod.PATIENCE).until(() -> redis.primary().calls("pexpireat") > beats + 3 * 19);

            later.following("locked", "t(id), m(id)", ROW);
            fill(cache, "1");
            database.run("update t set v = 2");
            awaitValue(cache, "1", "2");
        }
    }

    @Test
    void aBackupThatLocksAllTablesLeavesNoConnectionsBehind() throws SQLException {
        assumeTrue(IS_MYSQL, "only MySQL and MariaDB have that lock");
        TestDatabase database = database(TABLE);
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url);
                Connection backup = database.open()) {
            ReadThrough<String, String> cache = pod.following("backup", "t(id)", ROW);
            backup.createStatement().execute("flush tables with read lock");
            FollowingPod.awaitStatus(cache, now -> String.valueOf(now.problem()).contains("Lock wait timeout"));
            assertThat(catchThrowable(() -> pod.cache("later", ROW, TEXT.follow("t(id)"))))
                    .isInstanceOf(SQLException.class);

            pod.caches.close();
            await().atMost(FollowingPod.PATIENCE)
                    .until(
                            () -> Sql.queryBoolean(
                                    backup,
                                    "not exists (select 1 from information_schema.processlist where command like 'Binlog Dump%')"));
        }
    }

    @Test
    void aFollowerNeverStandsInForASynchronousStandby() throws Exception {
        assumeFalse(IS_MYSQL, "MySQL counts only replicas that ask for it");
        TestDatabase database = database(TABLE);
        FollowingPod.publish(database, "t");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            ReadThrough<String, String> cache = pod.following("standby", "t(id)", ROW);
            database.run(
                    "alter system set synchronous_standby_names = '*'",
                    "select pg_reload_conf()",
                    "select pg_sleep(0.1)");
            CompletableFuture<Void> commit = CompletableFuture.runAsync(() -> database.run("update t set v = 2"));
            try {
                awaitStatus(cache, now -> String.valueOf(now.problem()).contains("as a synchronous standby"));
                assertThat(refusal(pod, "t(*)")).contains("as a synchronous standby");
                assertThat(commit).isNotDone();
            } finally {
                database.run("alter system reset synchronous_standby_names", "select pg_reload_conf()");
            }
            commit.join();
            awaitStatus(cache, FollowStatus::isFollower);
        }
    }

    /** The follower's other connection works, and the cache's bound is far longer than this test waits. */
    @Test
    void aLogConnectionWhosePathIsGoneIsOpenedAgain() throws SQLException {
        try (DatabasePair pair =
                IS_MYSQL ? DatabasePair.of(Path.of(TestDatabase.program())) : DatabasePair.postgresql()) {
            TestDatabase database = new TestDatabase(pair.url());
            FollowingPod.run(database, TABLE);
            FollowingPod.publish(database, "t");
            DatabaseRoute route = pair.route();
            try (FollowingPod pod = new FollowingPod(redis.uri(), database.url);
                    Connection connection = database.open()) {
                pod.caches.followAs(route.url(), null, null);
                ReadThrough<String, String> cache = pod.following("forgotten", "t(id)", ROW);
                String port = Sql.queryString(
                        connection,
                        IS_MYSQL
                                ? "select substring_index(host, ':', -1) from information_schema.processlist"
                                        + " where command like 'Binlog Dump%' order by id desc limit 1"
                                : "select client_port from pg_stat_replication where application_name = 'lockstep-follower'"
                                        + " order by backend_start desc limit 1");

                route.cutConnection(Integer.parseInt(port));

                FollowingPod.awaitNewProof(cache);
            }
        }
    }

    @Test
    void aLogConnectionWhosePathDiesWhileItsSlotIsCreatedIsOpenedAgain() throws SQLException {
        assumeFalse(IS_MYSQL, "only PostgreSQL has slots");
        try (DatabasePair pair = DatabasePair.postgresql()) {
            TestDatabase database = new TestDatabase(pair.url());
            FollowingPod.run(database, TABLE);
            FollowingPod.publish(database, "t");
            DatabaseRoute route = pair.route();
            try (FollowingPod pod = new FollowingPod(redis.uri(), database.url);
                    Connection open = database.open();
                    Connection connection = database.open()) {
                pod.caches.followAs(route.url(), null, null);
                open.setAutoCommit(false);
                open.createStatement().execute("update t set v = 2");
                ReadThrough<String, String> cache = pod.cache("creating", ROW, TEXT.follow("t(id)"));
                String portQuery = "select coalesce(max(client_port), 0) from pg_stat_activity"
                        + " where backend_type = 'walsender' and wait_event = 'transactionid'";
                String port = await().atMost(FollowingPod.PATIENCE)
                        .until(() -> Sql.queryString(connection, portQuery), found -> !found.equals("0"));

                route.cutConnection(Integer.parseInt(port));
                open.commit();

                awaitStatus(cache, FollowStatus::isProven);
            }
        }
    }

    @Test
    void noSlotStaysBehindAFollowerThatIsCutOffOrClosedWhileItWaits() throws SQLException {
        assumeFalse(IS_MYSQL, "only PostgreSQL has slots");
        try (DatabasePair pair = DatabasePair.postgresql()) {
            TestDatabase database = new TestDatabase(pair.url());
            FollowingPod.run(database, TABLE);
            FollowingPod.publish(database, "t");
            Callable<String> slots = () -> {
                try (Connection connection = database.open()) {
                    return Sql.queryString(connection, "select count(*) from pg_replication_slots");
                }
            };
            DatabaseRoute route = pair.route();
            try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
                pod.caches.followAs(route.url(), null, null);
                pod.following("cut", "t(id)", ROW);
                route.cut();
                await().atMost(FollowingPod.PATIENCE).until(slots, "0"::equals);
            }
            try (Connection open = database.open()) {
                open.setAutoCommit(false);
                open.createStatement().execute("update t set v = 2");
                try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
                    awaitStatus(
                            pod.cache("waits", ROW, TEXT.follow("t(id)")),
                            now -> String.valueOf(now.problem()).contains("is waiting for open write transactions"));
                    await().atMost(FollowingPod.PATIENCE).until(slots, "1"::equals);
                }
                await().atMost(Duration.ofSeconds(20)).until(slots, "0"::equals); // its lock_timeout is longer
            }
        }
    }

    @Test
    void theLogOfMysqlIsCheckedAgainstTheCertificatesOfTheUrl(@TempDir Path folder) throws Exception {
        assumeTrue(TestDatabase.program().contains("mysql-"), "only MySQL makes its own certificates");
        TestDatabase database = database(TABLE);
        KeyStore trusted = KeyStore.getInstance("PKCS12");
        trusted.load(null, null);
        try (Connection connection = database.open();
                InputStream ca =
                        Files.newInputStream(Path.of(Sql.queryString(connection, "select @@datadir"), "ca.pem"))) {
            trusted.setCertificateEntry(
                    "ca", CertificateFactory.getInstance("X.509").generateCertificate(ca));
        }
        try (var file = Files.newOutputStream(folder.resolve("trusted"))) {
            trusted.store(file, "secret".toCharArray());
        }
        database.run("create user " + name + "@localhost require ssl", "grant all on *.* to " + name + "@localhost");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            pod.caches.followAs(
                    database.url
                            + "&sslMode=VERIFY_CA&trustCertificateKeyStorePassword=secret&trustCertificateKeyStoreUrl=file:"
                            + folder.resolve("trusted"),
                    name,
                    null);
            pod.following("encrypted", "t(id)", ROW);
        }
    }
}
