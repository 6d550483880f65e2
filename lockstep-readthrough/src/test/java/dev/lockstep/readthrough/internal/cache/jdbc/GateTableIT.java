package dev.lockstep.readthrough.internal.cache.jdbc;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.GateText;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** What the gate's row says, who may change it, and when it counts. */
@Execution(ExecutionMode.SAME_THREAD)
@ParameterizedClass
@MethodSource("dev.lockstep.readthrough.TestDatabase#all")
@Tag("long")
class GateTableIT {

    private final TestDatabase database;
    private final GateTable gate;
    private Connection own;

    GateTableIT(TestDatabase database) {
        this.database = database;
        gate = new GateTable(database.kind);
    }

    @BeforeEach
    void connect() throws SQLException {
        database.run("drop table if exists lockstep_gate", "drop table if exists lockstep_alive");
        database.migrate();
        own = database.open();
    }

    @AfterEach
    void disconnect() throws SQLException {
        own.close();
    }

    @Test
    void itCountsOnceSomebodyHasChangedIt() throws SQLException {
        GateRow first = gate.read(own);
        assertThat(first).isEqualTo(new GateRow(0, GateState.INITIAL, false));
        assertThat(gate.compareAndSet(own, first, open(17))).isTrue();
        assertThat(gate.read(own)).isEqualTo(new GateRow(1, open(17), true));
    }

    @Test
    void whoSawAnOlderVersionChangesNothing() throws SQLException {
        GateRow first = gate.read(own);
        gate.compareAndSet(own, first, open(17));
        assertThat(gate.compareAndSet(own, first, open(18))).isFalse();
        assertThat(gate.read(own)).isEqualTo(new GateRow(1, open(17), true));
    }

    @Test
    void eachVersionIsMadeByOne() throws Exception {
        int changes = 200;
        ExecutorService threads = Executors.newFixedThreadPool(4);
        try {
            List<Future<Integer>> all = new ArrayList<>();
            for (int i = 0; i < 4; i++) {
                all.add(threads.submit(() -> change(changes)));
            }
            int made = 0;
            for (Future<Integer> one : all) {
                made += one.get();
            }
            assertThat(gate.read(own)).isEqualTo(new GateRow(made, open(made), true));
            assertThat(made).isGreaterThanOrEqualTo(changes);
        } finally {
            threads.shutdownNow();
        }
    }

    private int change(int until) throws SQLException {
        int made = 0;
        try (Connection connection = database.open()) {
            for (GateRow seen; (seen = gate.read(connection)).version() < until; ) {
                made += gate.compareAndSet(connection, seen, open((int) seen.version() + 1)) ? 1 : 0;
            }
        }
        return made;
    }

    /** A server that has started again, or has taken over, finds another mark. */
    @Test
    void whatTheDatabaseMayHaveForgottenDoesNotCount() throws SQLException {
        gate.compareAndSet(own, gate.read(own), open(17));
        database.run("update lockstep_gate set state = replace(state, 'near9999:', 'near9999:other')");
        GateRow forgotten = gate.read(own);
        assertThat(forgotten).isEqualTo(new GateRow(1, open(17), false));
        gate.compareAndSet(own, forgotten, open(18));
        assertThat(gate.read(own)).isEqualTo(new GateRow(2, open(18), true));

        database.run(database.kind.isMysql() ? "update lockstep_gate set state = ''" : "delete from lockstep_alive");
        assertThat(gate.read(own).isValid()).isFalse();
    }

    /** Where the two tables are not read at the same moment: the gate as it was, beside the row that speaks for its next version. */
    @Test
    void aRowThatSpeaksForALaterVersionDoesNotCount() throws SQLException {
        assumeThat(database.kind.isMysql()).as("has only one table").isFalse();
        gate.compareAndSet(own, gate.read(own), open(17));
        database.run("update lockstep_alive set since = 2");
        assertThat(gate.read(own)).isEqualTo(new GateRow(1, open(17), false));
    }

    @Test
    void aLongStateIsKeptAsItIs() throws SQLException {
        GateState state = GateText.parse(IntStream.range(0, 4000)
                .mapToObj(slot -> slot + ":n" + slot + ":" + "a".repeat(40))
                .collect(joining(" ")));
        gate.compareAndSet(own, gate.read(own), state);
        assertThat(gate.read(own).state()).isEqualTo(state);
    }

    @Test
    void itIsReadAndChangedOutsideOfTransactions() throws SQLException {
        GateRow seen = gate.read(own);
        own.setAutoCommit(false);
        own.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
        assertThatThrownBy(() -> gate.read(own))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll("REPEATABLE READ", "is in a transaction", "in autocommit mode", "Use");
        assertThatThrownBy(() -> gate.compareAndSet(own, seen, open(17))).isInstanceOf(DatabaseException.class);
    }

    @Test
    void aMissingTableOrRowIsNamedTogetherWithItsMigration() throws SQLException {
        database.run("delete from lockstep_gate");
        assertThatThrownBy(() -> gate.read(own))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll(
                        "lockstep_gate has no row", "Run the migration", database.kind.migrationFile());
        database.migrate();
        gate.read(own);
        database.run("drop table lockstep_gate");
        assertThatThrownBy(() -> gate.read(own))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll("is missing", "Run the migration", database.kind.migrationFile());
    }

    @Test
    void aConnectionForReadingOnlyCannotChangeIt() throws SQLException {
        assumeThat(database.kind)
                .as("its connections are not read-only one by one")
                .isNotEqualTo(Dialect.H2);
        GateRow seen = gate.read(own);
        try (Statement statement = own.createStatement()) {
            statement.execute(
                    database.kind == Dialect.POSTGRESQL
                            ? "set default_transaction_read_only = on"
                            : "set session transaction read only");
        }
        assertThatThrownBy(() -> gate.compareAndSet(own, seen, open(17)))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll(
                        "is read-only", "connection to the primary", "requires a read-write connection");
        assertThat(gate.read(own)).isEqualTo(seen);
    }

    /** With the rights that the migration names, and without. */
    @Test
    void aMissingRightIsNamed() throws SQLException {
        String user = "app" + System.identityHashCode(this);
        String whom = database.kind == Dialect.MYSQL || database.kind == Dialect.MARIADB ? user + "@localhost" : user;
        switch (database.kind) {
            case POSTGRESQL -> database.run("create role " + user + " login");
            case MYSQL, MARIADB -> database.run("create user " + whom, "grant create view on *.* to " + whom);
            case H2 -> database.run("create user " + user + " password ''");
        }
        try (Connection app = database.openAs(user)) {
            assertThatThrownBy(() -> gate.read(app))
                    .isInstanceOf(DatabaseException.class)
                    .hasMessageContainingAll(
                            "lacks a permission", "Grant the permissions", database.kind.migrationFile());
            for (String line : database.kind.migration().split("\n", -1)) {
                if (line.startsWith("-- grant ")) {
                    database.run(line.substring(3).replace("...", whom));
                }
            }
            assertThat(gate.compareAndSet(app, gate.read(app), open(17))).isTrue();
            assertThat(gate.read(app).isValid()).isTrue();
            WriterLocks locks = new WriterLocks(database.kind, "");
            locks.verifyTable(app);
            BitSet some = new BitSet();
            some.set(7);
            assertThat(locks.findFree(app, some)).isEqualTo(some);
            app.setAutoCommit(false);
            locks.acquire(app, some);
            app.rollback();
            app.setAutoCommit(true);
            if (database.kind == Dialect.MYSQL) { // the others ask without it
                database.run("revoke update on lockstep_lock from " + whom);
                assertThatThrownBy(() -> locks.verifyTable(app))
                        .hasMessageContainingAll(
                                "lacks a permission", "Grant the permissions", database.kind.migrationFile());
            }
        } finally {
            if (database.kind == Dialect.POSTGRESQL) {
                database.run("drop owned by " + user);
            }
            database.run("drop user " + whom);
        }
    }

    private static GateState open(int epoch) {
        return GateText.parse("0:n" + epoch + ":aa");
    }
}
