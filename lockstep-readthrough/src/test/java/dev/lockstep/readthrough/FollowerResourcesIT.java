package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.PATIENCE;
import static dev.lockstep.readthrough.FollowingPod.TEXT;
import static dev.lockstep.readthrough.FollowingPod.awaitStatus;
import static dev.lockstep.readthrough.FollowingPod.awaitValue;
import static dev.lockstep.readthrough.FollowingPod.fill;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A follower leaves no session state on PostgreSQL, and retains a bounded amount of WAL. */
@Tag("long")
class FollowerResourcesIT {

    private static final String ROW = "select v from t where id = %s";
    private static final long MAX_WAL_BYTES = 32L << 20;

    /** The driver sets the two excluded settings on every connection. */
    private static final String SESSION_STATE = """
            select string_agg(name, ', ') from (
              select name from pg_settings where source = 'session' and name not in ('application_name', 'extra_float_digits')
              union all select name from pg_prepared_statements
              union all select locktype from pg_locks where locktype = 'advisory' and pid = pg_backend_pid()) state""";

    @AutoClose
    private final LocalDatabase server = LocalDatabase.postgresql();

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private final TestDatabase database = FollowingPod.databaseOn(server, "shop", """
            create table t (id int primary key, v int); insert into t values (1, 1); create table audit (id int);
            create publication lockstep for table t""");

    private static void assertNoSessionState(SessionKeepingDriver pooler) {
        assertThat(pooler.sessions)
                .isNotEmpty()
                .allSatisfy(session ->
                        assertThat(Sql.queryString(session, SESSION_STATE)).isEmpty());
    }

    @Test
    void nothingStaysOnAPooledSession() throws SQLException {
        try (var pooler = new SessionKeepingDriver(database.url, false)) {
            try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
                pod.caches.followAs(pooler.url, null, null);
                ReadThrough<String, String> cache = pod.following("pooled", "t(id)", ROW);
                for (int v = 2; v < 10; v++) { // past the driver's prepareThreshold
                    fill(cache, "1");
                    database.run("update t set v = " + v);
                    awaitValue(cache, "1", Integer.toString(v));
                }
            }
            assertNoSessionState(pooler);
        }
    }

    @Test
    void nothingStaysOnAPooledSessionThatWasMeantForReplication() throws SQLException {
        try (var pooler = new SessionKeepingDriver(database.url, true)) {
            String problem;
            try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
                pod.caches.followAs(pooler.url, null, null);
                ReadThrough<String, String> cache = pod.cache("pooled", ROW, TEXT.follow("t(id)"));
                awaitStatus(cache, status -> status.problem() != null);
                problem = FollowingPod.status(cache).problem();
            }
            assertNoSessionState(pooler);
            assertThat(problem).contains("without a pooler");
        }
    }

    @Test
    void eachSlotIsDroppedAtTheLimitWhileATransactionStaysOpen() throws SQLException {
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url);
                Connection admin = database.open();
                Connection open = database.open()) {
            pod.caches.maxSlotWalBytes(MAX_WAL_BYTES);
            ReadThrough<String, String> cache = pod.cache("limited", ROW, TEXT.follow("t(id)", Duration.ofSeconds(3)));
            awaitStatus(cache, FollowStatus::isProven);
            open.setAutoCommit(false);
            String pid = Sql.queryString(open, "insert into audit values (1) returning pg_backend_pid()");

            for (int round = 0; round < 3; round++) { // the first slot streams; the others wait for the transaction
                String slot = await().atMost(PATIENCE)
                        .until(
                                () -> Sql.queryString(
                                        admin,
                                        "select slot_name from pg_replication_slots where restart_lsn is not null"),
                                name -> !name.isEmpty());
                String start = Sql.queryString(admin, "select pg_current_wal_insert_lsn()");
                while (Sql.queryBoolean(admin, "pg_current_wal_lsn() - '" + start + "'::pg_lsn <= " + MAX_WAL_BYTES)) {
                    database.run("insert into audit values (2)", "select pg_switch_wal()");
                }
                await().atMost(PATIENCE)
                        .until(() -> Sql.queryBoolean(
                                admin,
                                "not exists (select from pg_replication_slots where slot_name = '" + slot + "')"));
                // The lock timeout of a waiting slot would give another reason.
                awaitStatus(cache, status -> status.problem() != null);
                assertThat(FollowingPod.status(cache).problem()).contains("32 MB of WAL", "pid " + pid);
            }
            fill(cache, "1");
            database.run("update t set v = 2");
            awaitValue(cache, "1", "2");
            assertThat(FollowingPod.status(cache).problem()).contains("32 MB of WAL");

            open.commit();
            awaitStatus(cache, status -> status.isProven() && status.problem() == null);
        }
    }
}
