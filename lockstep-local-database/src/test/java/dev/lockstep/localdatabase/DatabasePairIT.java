package dev.lockstep.localdatabase;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** On PostgreSQL, or on what {@code -Dlockstep.database-bin} or {@code -Dlockstep.pgpool-bin} names. */
@Tag("long")
@Execution(ExecutionMode.SAME_THREAD) // a test looks at all child processes
class DatabasePairIT {

    private static final String PROGRAM = System.getProperty("lockstep.database-bin", "");
    private static final String PGPOOL = System.getProperty("lockstep.pgpool-bin", "");

    private static DatabasePair start() {
        if (!PGPOOL.isEmpty()) {
            return DatabasePair.behindPgpool(Path.of(PGPOOL));
        }
        return PROGRAM.isEmpty() ? DatabasePair.postgresql() : DatabasePair.of(Path.of(PROGRAM));
    }

    @Test
    void eachFaultHitsOpenConnectionsAndLosesNoCommit() throws SQLException {
        Path folder;
        try (DatabasePair pair = start()) {
            folder = pair.primary().workspace.file("");
            pair.run("create table item (id int primary key)");
            List<Runnable> faults =
                    List.of(pair::switchOver, pair::endConnections, pair::restart, pair::switchOver, pair::switchOver);
            for (int i = 0; i < faults.size(); i++) {
                LocalDatabase before = pair.primary();
                try (Connection open = DriverManager.getConnection(pair.url())) {
                    open.createStatement().execute("insert into item values (" + i + ")");
                    assertThat(count(pair.replica())).as("the replica lags").isLessThan(i + 1);
                    faults.get(i).run();
                    assertThatThrownBy(() -> open.createStatement().execute("insert into item values (-1)"))
                            .isInstanceOf(SQLException.class);
                    assertThat(open.isValid(5)).isEqualTo(before.isMysql() && before == pair.replica());
                }
                assertThat(count(pair.primary())).isEqualTo(i + 1);
            }
            pair.run("delete from item");
            assertThat(count(pair.replica())).isZero();
            if (!PGPOOL.isEmpty()) {
                assertThat(Sql.run(pair.url(), "select current_setting('port')"))
                        .containsExactly(List.of("" + pair.replica().port()));
            }
        }
        assertThat(folder).doesNotExist();
        assertThat(ProcessHandle.current().descendants()).isEmpty();
    }

    @Test
    void theFormerPrimaryGetsTheVeryFirstCommitOfTheNext() throws SQLException {
        assumeThat(PROGRAM).as("MariaDB or MySQL").isNotEmpty();
        try (DatabasePair pair = start();
                Connection early =
                        DriverManager.getConnection(pair.replica().url(DatabasePair.DATABASE, DatabasePair.USER))) {
            pair.run("create table item (id int primary key)");
            CompletableFuture<Void> switchover = CompletableFuture.runAsync(pair::switchOver);
            await().pollInSameThread()
                    .pollInterval(Duration.ofMillis(1))
                    .atMost(Duration.ofMinutes(1))
                    .ignoreException(SQLException.class)
                    .until(() -> early.createStatement().executeUpdate("insert into item values (1)") == 1);
            switchover.join();
            pair.awaitReplica();
            assertThat(count(pair.replica())).isOne();
        }
    }

    @Test
    @Tag("full")
    void aRouteHasFaultsOfItsOwn() throws Exception {
        try (DatabasePair pair = DatabasePair.postgresql()) {
            DatabaseRoute struck = pair.route();
            DatabaseRoute other = pair.route();

            struck.cut();
            CompletableFuture<Integer> held = CompletableFuture.supplyAsync(() -> port(struck));
            assertThat(port(other)).isEqualTo(pair.primary().port());
            assertThat(held).isNotDone();
            struck.heal();
            assertThat(held.get()).isEqualTo(pair.primary().port());

            struck.stay();
            pair.switchOver();
            assertThat(port(struck)).isEqualTo(pair.replica().port());
            assertThat(port(other)).isEqualTo(pair.primary().port());
            struck.follow();
            assertThat(port(struck)).isEqualTo(pair.primary().port());
        }
    }

    private static int port(DatabaseRoute route) {
        return Integer.parseInt(
                Sql.run(route.url(), "select current_setting('port')").get(0).get(0));
    }

    private static int count(LocalDatabase server) {
        return Sql.run(server.url(DatabasePair.DATABASE), "select id from item").size();
    }
}
