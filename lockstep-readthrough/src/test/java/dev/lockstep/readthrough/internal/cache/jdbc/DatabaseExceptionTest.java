package dev.lockstep.readthrough.internal.cache.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.TestDatabase;
import java.sql.Connection;
import java.sql.SQLException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A caller learns from a method, and not from the message, whether the migration would help. */
class DatabaseExceptionTest {

    @ParameterizedTest
    @ValueSource(
            strings = {
                "drop table lockstep_gate",
                "drop table lockstep_alive",
                "drop table lockstep_lock",
                "delete from lockstep_gate",
                "delete from lockstep_lock where id = 7"
            })
    void aMissingTableOrRowIsReportedAndTheMigrationRestoresIt(String damage) throws SQLException {
        TestDatabase database = TestDatabase.h2();
        database.run(damage);
        try (Connection connection = database.open()) {
            assertThatExceptionOfType(DatabaseException.class)
                    .isThrownBy(() -> useTheTables(connection))
                    .matches(DatabaseException::isTableMissing);
            database.migrate();
            useTheTables(connection);
        }
    }

    private static void useTheTables(Connection connection) throws SQLException {
        new WriterLocks(Dialect.H2, "").verifyTable(connection);
        new GateTable(Dialect.H2).read(connection);
    }

    @ParameterizedTest
    @CsvSource({
        "POSTGRESQL, 42P01, 0, TABLE_MISSING",
        "POSTGRESQL, 42501, 0, RIGHT_MISSING",
        "POSTGRESQL, 25006, 0, REPLICA",
        "MYSQL, 42S02, 1146, TABLE_MISSING",
        "MYSQL, 42000, 1142, RIGHT_MISSING",
        "MARIADB, HY000, 1290, REPLICA"
    })
    void theServersCodeDecidesTheReason(Dialect database, String state, int code, DatabaseException.Reason reason) {
        assertThat((Throwable) SqlErrors.translate(database, new SQLException("Run the migration", state, code)))
                .isInstanceOfSatisfying(DatabaseException.class, explained -> {
                    assertThat(explained.reason()).isEqualTo(reason);
                    assertThat(explained.isTableMissing()).isEqualTo(reason == DatabaseException.Reason.TABLE_MISSING);
                });
    }

    @Test
    void theMessageDoesNotDecideTheReason() {
        assertThat(new DatabaseException("Run the migration").isTableMissing()).isFalse();
    }
}
