package dev.lockstep.readthrough.internal.cache.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.CachedDatabase;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.postgresql.ds.PGSimpleDataSource;

@Tag("long")
class DedicatedConnectionIT {

    @Test
    void aSessionWithAnotherClientsStatementsIsExplainedOnce() throws SQLException {
        try (LocalDatabase server = LocalDatabase.postgresql();
                LogLines log = new LogLines(CachedDatabase.class.getName())) {
            PGSimpleDataSource source = new PGSimpleDataSource();
            source.setUrl(server.url("postgres"));
            try (DedicatedConnection own = new DedicatedConnection(source)) {
                for (int i = 0; i < 2; i++) {
                    own.open();
                    assertThatThrownBy(() -> own.use(DedicatedConnectionIT::queryOnSharedSession))
                            .hasMessageContaining("already exists");
                }
            }

            assertThat(log.containing("WARN", "prepareThreshold=0", "\"S_1\" already exists"))
                    .hasSize(1);
        }
    }

    /** Behind PgBouncer in transaction mode, the driver's first statement name may be taken. */
    private static boolean queryOnSharedSession(Connection connection) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute("prepare \"S_1\" as select 2");
        }
        for (int i = 0; i < 10; i++) { // past the driver's prepareThreshold
            Sql.queryString(connection, "select 1");
        }
        return true;
    }
}
