package dev.lockstep.readthrough.internal.cache.read;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.LoadException;
import dev.lockstep.readthrough.Loader;
import dev.lockstep.readthrough.TestConfigs;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.cache.primary.ConnectionChecks;
import dev.lockstep.readthrough.internal.cache.primary.PrimaryVerifier;
import dev.lockstep.readthrough.internal.cache.primary.WritablePrimaryTracker;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LoadExecutorIT {

    private final TestDatabase database = TestDatabase.h2();
    private final HikariDataSource pool = database.pool(1);

    @AfterEach
    void close() {
        pool.close();
    }

    private LoadExecutor<Integer, String> loads(Loader<Integer, String> loader) {
        return loads(pool, loader, new ConnectionChecks(() -> null, System::nanoTime), System::nanoTime);
    }

    private static LoadExecutor<Integer, String> loads(
            DataSource source, Loader<Integer, String> loader, ConnectionChecks checks, LongSupplier clock) {
        CacheConfig<String> spec =
                TestConfigs.of(CacheSpec.of(ValueCodec.text()).replicas(true));
        return new LoadExecutor<>(
                source, loader, spec, checks, new ReplicaLoadHandler("loads", spec, () -> {}, clock), clock);
    }

    @Test
    void aLoaderSeesTheNewestCommitsWhateverThePoolIsSetTo() throws Exception {
        HikariConfig transactions = new HikariConfig();
        transactions.setJdbcUrl(pool.getJdbcUrl());
        transactions.setAutoCommit(false);
        try (HikariDataSource other = new HikariDataSource(transactions)) {
            LoadExecutor<Integer, String> loads = loads(
                    other,
                    (connection, key) -> key + " " + connection.getAutoCommit(),
                    new ConnectionChecks(() -> null, System::nanoTime),
                    System::nanoTime);
            assertThat(loads.load(1, 0, null).payload()).isEqualTo("=1 true");
            try (Connection after = other.getConnection()) {
                assertThat(after.getAutoCommit()).isFalse();
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"true, =first", "false, =second"})
    void aCallerGetsTheLoadOfAnotherOnlyIfThePrimaryAnsweredIt(boolean byPrimary, String expected) throws Exception {
        PrimaryVerifier primary = new PrimaryVerifier(new WritablePrimaryTracker(Dialect.H2, System::nanoTime));
        if (!byPrimary) {
            primary.tracker.classify("another server", false); // so that the first load finds a server that is new
        }
        CompletableFuture<String> first = new CompletableFuture<>();
        AtomicInteger begun = new AtomicInteger();
        LoadExecutor<Integer, String> loads = loads(
                pool,
                (connection, key) -> begun.incrementAndGet() == 1 ? first.get(1, TimeUnit.MINUTES) : "second",
                new ConnectionChecks(() -> primary, System::nanoTime),
                () -> 1);
        FutureTask<String> loading =
                new FutureTask<>(() -> loads.load(1, 0, null).payload());
        FutureTask<String> waiting =
                new FutureTask<>(() -> loads.load(1, 0, null).payload());
        Thread waiter = new Thread(waiting);

        new Thread(loading).start();
        await().atMost(Duration.ofSeconds(30)).until(() -> begun.get() == 1);
        waiter.start();
        await().atMost(Duration.ofSeconds(30)).until(() -> waiter.getState() == Thread.State.WAITING);
        first.complete("first");

        assertThat(loading.get(1, TimeUnit.MINUTES)).isEqualTo("=first");
        assertThat(waiting.get(1, TimeUnit.MINUTES)).isEqualTo(expected);
    }

    @Test
    void aTransactionThatALoaderBeganIsRolledBack() throws Exception {
        database.run("create table item (id int primary key)");
        LoadExecutor<Integer, String> loads = loads((connection, key) -> {
            connection.setAutoCommit(false);
            connection.createStatement().execute("insert into item values (" + key + ")");
            return "found";
        });
        assertThat(loads.load(1, 0, null).payload()).isEqualTo("=found");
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
                        .load(1, 0, null))
                .isInstanceOf(LoadException.class)
                .hasMessageContaining("no such column");
        RuntimeException own = new IllegalStateException("not today");
        assertThatThrownBy(() -> loads((connection, key) -> {
                            throw own;
                        })
                        .loadAll(Set.of(1, 2), null))
                .isSameAs(own);
        assertThat(pool.getHikariPoolMXBean().getActiveConnections()).isZero();
    }
}
