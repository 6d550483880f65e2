package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class LoadsIT {

    private final TestDatabase database = TestDatabase.h2();
    private final HikariDataSource pool = database.pool(1);

    @AfterEach
    void close() {
        pool.close();
    }

    private Loads<Integer, String> loads(Loader<Integer, String> loader) {
        return new Loads<>(
                pool,
                loader,
                CacheSpec.of(ValueCodec.text()),
                new ConnectionChecks(() -> null, System::nanoTime),
                System::nanoTime);
    }

    @Test
    void aLoaderSeesTheNewestCommitsWhateverThePoolIsSetTo() throws Exception {
        HikariConfig transactions = new HikariConfig();
        transactions.setJdbcUrl(pool.getJdbcUrl());
        transactions.setAutoCommit(false);
        try (HikariDataSource other = new HikariDataSource(transactions)) {
            Loads<Integer, String> loads = new Loads<>(
                    other,
                    (connection, key) -> key + " " + connection.getAutoCommit(),
                    CacheSpec.of(ValueCodec.text()),
                    new ConnectionChecks(() -> null, System::nanoTime),
                    System::nanoTime);
            assertThat(loads.load(1, 0).payload()).isEqualTo("=1 true");
            try (Connection after = other.getConnection()) {
                assertThat(after.getAutoCommit()).isFalse();
            }
        }
    }

    @Test
    void aTransactionThatALoaderBeganIsRolledBack() throws Exception {
        database.run("create table item (id int primary key)");
        Loads<Integer, String> loads = loads((connection, key) -> {
            connection.setAutoCommit(false);
            connection.createStatement().execute("insert into item values (" + key + ")");
            return "found";
        });
        assertThat(loads.load(1, 0).payload()).isEqualTo("=found");
        try (Connection after = pool.getConnection();
                var rows = after.createStatement().executeQuery("select count(*) from item")) {
            rows.next();
            assertThat(rows.getInt(1)).isZero();
            assertThat(after.getAutoCommit()).isTrue();
        }
    }

    @Test
    void whatALoaderThrowsReachesTheCallerAndTheConnectionComesBack() {
        assertThatThrownBy(() -> loads((connection, key) -> {
                            throw new SQLException("no such column");
                        })
                        .load(1, 0))
                .isInstanceOf(LoadException.class)
                .hasMessageContaining("no such column");
        RuntimeException own = new IllegalStateException("not today");
        assertThatThrownBy(() -> loads((connection, key) -> {
                            throw own;
                        })
                        .loadAll(Set.of(1, 2)))
                .isSameAs(own);
        assertThat(pool.getHikariPoolMXBean().getActiveConnections()).isZero();
    }
}
