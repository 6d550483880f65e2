package dev.lockstep.readthrough.internal.cache.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.TestDatabase;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.BitSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** How long a writer holds a lock, when a reader finds it free, and what is refused. */
@Execution(ExecutionMode.SAME_THREAD)
@ParameterizedClass
@MethodSource("dev.lockstep.readthrough.TestDatabase#all")
@Tag("long")
class WriterLocksIT {

    private static final BitSet NONE = new BitSet();

    private final TestDatabase database;
    private final WriterLocks locks;
    private Connection writer;
    private Connection reader;

    WriterLocksIT(TestDatabase database) {
        this.database = database;
        locks = new WriterLocks(database.kind, "");
    }

    @BeforeEach
    void connect() throws SQLException {
        writer = database.open();
        writer.setAutoCommit(false);
        reader = database.open();
    }

    @AfterEach
    void disconnect() throws SQLException {
        writer.rollback();
        writer.close();
        reader.close();
        database.migrate(); // whatever a test has taken away
    }

    private static BitSet locks(int... numbers) {
        return IntStream.of(numbers).collect(BitSet::new, BitSet::set, BitSet::or);
    }

    @Test
    void aLockIsHeldUntilTheTransactionEnds() throws SQLException {
        locks.acquire(writer, locks(7, 1023));
        assertThat(locks.findFree(reader, locks(0, 7, 8, 1023))).isEqualTo(locks(0, 8));
        writer.commit();
        assertThat(locks.findFree(reader, locks(0, 7, 8, 1023))).isEqualTo(locks(0, 7, 8, 1023));

        locks.acquire(writer, locks(7));
        assertThat(locks.findFree(reader, locks(7))).isEqualTo(NONE);
        writer.rollback();
        assertThat(locks.findFree(reader, locks(7))).isEqualTo(locks(7));
    }

    @Test
    void aLockEndsWithItsConnection() throws SQLException {
        try (Connection dying = database.open()) {
            dying.setAutoCommit(false);
            locks.acquire(dying, locks(7));
            assertThat(locks.findFree(reader, locks(7))).isEqualTo(NONE);
            dying.rollback();
        }
        assertThat(locks.findFree(reader, locks(7))).isEqualTo(locks(7));
    }

    @Test
    void writersShareALock() throws SQLException {
        assumeThat(database.kind).as("has no shared locks").isNotEqualTo(Dialect.H2);
        locks.acquire(writer, locks(7));
        try (Connection another = database.open()) {
            another.setAutoCommit(false);
            locks.acquire(another, locks(7, 8));
            writer.rollback();
            assertThat(locks.findFree(reader, locks(7, 8))).isEqualTo(NONE);
            another.rollback();
        }
        assertThat(locks.findFree(reader, locks(7, 8))).isEqualTo(locks(7, 8));
    }

    @Test
    void allLocksCanBeHeldAndAskedForAtOnce() throws SQLException {
        BitSet all = new BitSet();
        all.set(0, WriterLocks.COUNT);
        assertThat(locks.findFree(reader, all)).isEqualTo(all);
        locks.acquire(writer, all);
        assertThat(locks.findFree(reader, all)).isEqualTo(NONE);
    }

    /** Else a question would keep others from filling, and writers from writing. */
    @Test
    void aQuestionLeavesNothingLocked() throws SQLException {
        assertThat(locks.findFree(reader, locks(7))).isEqualTo(locks(7));
        locks.acquire(writer, locks(7));
        writer.rollback();
        try (Connection another = database.open()) {
            assertThat(locks.findFree(another, locks(7))).isEqualTo(locks(7));
        }
    }

    /** Nothing is asked of a database for no keys, so that nothing is wrong with a connection either. */
    @Test
    void noKeysNeedNoLock() throws SQLException {
        assertThat(locks.findFree(writer, new BitSet())).isEqualTo(NONE);
    }

    @Test
    void aWriterNeedsATransaction() {
        assertThatThrownBy(() -> locks.acquire(reader, locks(7)))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll("in autocommit", "requires a transaction", "Begin a transaction");
    }

    @Test
    void aReaderAsksOutsideOfTransactions() throws SQLException {
        writer.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
        assertThatThrownBy(() -> locks.findFree(writer, locks(7)))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll(
                        "in a transaction (REPEATABLE READ)", "Use a separate connection in autocommit");
    }

    @Test
    void aMissingRowIsNoticed() throws SQLException {
        assumeThat(database.kind).as("its locks are no rows").isNotEqualTo(Dialect.POSTGRESQL);
        locks.verifyTable(reader);
        database.run("delete from lockstep_lock where id in (7, 8)");
        assertThatThrownBy(() -> locks.acquire(writer, locks(6, 7)))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll(
                        "is missing 1 of the 2 requested rows", "Expected the ids 0 to 1023", "Run the migration");
        assertThatThrownBy(() -> locks.verifyTable(reader))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContaining("is missing 2 of 1024 rows");
        writer.rollback();
        database.migrate();
        locks.verifyTable(reader);
        locks.acquire(writer, locks(6, 7));
    }

    @Test
    void theDialectOfAConnectionChangesNothing() throws SQLException {
        assumeThat(database.kind).as("a database with dialects").isIn(Dialect.MYSQL, Dialect.MARIADB);
        try (Statement statement = reader.createStatement()) {
            statement.execute("set sql_mode = '" + (database.kind == Dialect.MARIADB ? "ORACLE" : "ANSI") + "'");
        }
        assertThat(locks.findFree(reader, locks(7, 8))).isEqualTo(locks(7, 8));
    }

    @Test
    void aMissingTableIsNamedTogetherWithItsMigration() {
        assumeThat(database.kind).as("its locks are no rows").isNotEqualTo(Dialect.POSTGRESQL);
        database.run("drop table lockstep_lock");
        assertThatThrownBy(() -> locks.findFree(reader, locks(7)))
                .isInstanceOf(DatabaseException.class)
                .hasCauseInstanceOf(SQLException.class)
                .hasMessageContainingAll("table", "is missing", "Run the migration", database.kind.migrationFile())
                .message()
                .containsIgnoringCase("lockstep_lock");
        assertThatThrownBy(() -> locks.acquire(writer, locks(7))).hasMessageContaining("Run the migration");
        assertThatThrownBy(() -> locks.verifyTable(reader)).hasMessageContaining("Run the migration");
    }

    @Test
    void whatOthersMayBeShownIsWhatIsCommittedNow() throws SQLException {
        reader.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
        IsolationChecks.requireLatestCommitted(reader);
        writer.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
        IsolationChecks.requireLatestCommitted(writer);
        writer.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
        assertThatThrownBy(() -> IsolationChecks.requireLatestCommitted(writer))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll(
                        "is REPEATABLE READ", "stale or uncommitted data", "must be loaded at READ COMMITTED");
        reader.setTransactionIsolation(Connection.TRANSACTION_READ_UNCOMMITTED);
        assertThat(IsolationChecks.readsLatestCommitted(reader)).isFalse();
    }
}
