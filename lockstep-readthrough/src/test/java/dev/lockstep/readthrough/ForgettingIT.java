package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.cache.jdbc.GateRow;
import dev.lockstep.readthrough.internal.cache.jdbc.GateTable;
import dev.lockstep.readthrough.internal.cache.jdbc.WriterLocks;
import dev.lockstep.readthrough.internal.cache.primary.ConnectionChecks;
import dev.lockstep.readthrough.internal.cache.primary.PrimarySearch;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.GateText;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.BitSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What becomes of the gate when the server of the database dies, or is a replica. */
@Tag("long")
class ForgettingIT {

    @Test
    void theGateDoesNotCountAfterACrashAndIsNotReadFromAReplica() throws Exception {
        try (LocalDatabase server = TestDatabase.newServer()) {
            String url = server.url(server.isMysql() ? "mysql" : "postgres");
            Dialect database = migrated(url);
            GateTable gate = new GateTable(database);
            try (Connection own = DriverManager.getConnection(url)) {
                gate.compareAndSet(own, gate.read(own), open(17));
                assertThat(gate.read(own)).isEqualTo(new GateRow(1, open(17), true));
            }

            TestDatabase.crashAndRestart(server);
            try (Connection own = DriverManager.getConnection(url)) {
                GateRow seen = gate.read(own);
                assertThat(seen.isValid()).isFalse();
                gate.compareAndSet(own, seen, open(18));
                assertThat(gate.read(own)).isEqualTo(new GateRow(seen.version() + 1, open(18), true));
            }

            server.demote();
            try (Connection replica = DriverManager.getConnection(url)) {
                refuses(replica, database, gate);
            }
        }
    }

    private static PrimaryCheck check() {
        return new PrimaryCheck(new ConnectionChecks(() -> null, System::nanoTime), PrimarySearch.Goal.NO_REPLICA);
    }

    /** A replica would call every lock free, and show an older gate. */
    private static void refuses(Connection replica, Dialect database, GateTable gate) throws SQLException {
        WriterLocks locks = new WriterLocks(database, "");
        BitSet some = new BitSet();
        some.set(7);
        assertThatThrownBy(() -> gate.read(replica))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll("is read-only", "connection to the primary");
        assertThatThrownBy(() -> locks.findFree(replica, some))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContaining("is read-only");
        assertThat(check().mayKeep(replica, false)).isFalse();
        replica.setAutoCommit(false);
        assertThat(check().mayKeep(replica, true)).isFalse();
        assertThatThrownBy(() -> locks.acquire(replica, some))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContaining("is read-only");
    }

    private static Dialect migrated(String url) throws SQLException {
        try (Connection connection = DriverManager.getConnection(url)) {
            Dialect database = Dialect.of(connection);
            TestDatabase.runAt(
                    url, TestDatabase.statements(database.migration()).toArray(String[]::new));
            return database;
        }
    }

    @Test
    void theGateDoesNotCountOnAReplicaThatTakesOver() throws Exception {
        assumeThat(TestDatabase.program()).as("MariaDB or MySQL").isNotEmpty();
        try (LocalDatabase primary = TestDatabase.newServer("--server-id=1", "--log-bin");
                LocalDatabase replica = TestDatabase.newServer("--server-id=2", "--log-bin")) {
            replica.follow(primary);
            TestDatabase.runAt(primary.url(""), "create database shop");
            GateTable gate = new GateTable(migrated(primary.url("shop")));
            try (Connection own = DriverManager.getConnection(primary.url("shop"))) {
                gate.compareAndSet(own, gate.read(own), open(17));
                assertThat(gate.read(own)).isEqualTo(new GateRow(1, open(17), true));
            }
            await().atMost(Duration.ofSeconds(60))
                    .ignoreExceptions()
                    .until(() -> rows(replica, "lockstep_gate where version = 1") == 1);
            replica.takeOver();
            try (Connection own = DriverManager.getConnection(replica.url("shop"))) {
                GateRow seen = gate.read(own);
                assertThat(seen).isEqualTo(new GateRow(1, open(17), false));
                gate.compareAndSet(own, seen, open(18));
                assertThat(gate.read(own)).isEqualTo(new GateRow(2, open(18), true));
            }
        }
    }

    private static int rows(LocalDatabase server, String table) throws SQLException {
        try (Connection connection = DriverManager.getConnection(server.url("shop"));
                ResultSet row = connection.createStatement().executeQuery("select count(*) from " + table)) {
            row.next();
            return row.getInt(1);
        }
    }

    @Test
    void theGateOfH2DoesNotCountAfterItsEnd(@TempDir Path folder) throws Exception {
        String url = "jdbc:h2:file:" + folder.resolve("data");
        GateTable gate = new GateTable(Dialect.H2);
        try (Connection own = DriverManager.getConnection(url)) {
            TestDatabase.runAt(
                    url, TestDatabase.statements(Dialect.H2.migration()).toArray(String[]::new));
            gate.compareAndSet(own, gate.read(own), open(17));
            assertThat(gate.read(own)).isEqualTo(new GateRow(1, open(17), true));
            own.createStatement().execute("shutdown");
        }
        try (Connection own = DriverManager.getConnection(url)) {
            assertThat(gate.read(own)).isEqualTo(new GateRow(1, open(17), false));
        }
    }

    private static GateState open(int epoch) {
        return GateText.parse("0:n" + epoch + ":aa");
    }
}
