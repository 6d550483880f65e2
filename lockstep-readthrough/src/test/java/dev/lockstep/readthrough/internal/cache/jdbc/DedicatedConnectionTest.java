package dev.lockstep.readthrough.internal.cache.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.h2.jdbcx.JdbcDataSource;
import org.junit.jupiter.api.Test;

class DedicatedConnectionTest {

    private final AtomicInteger opened = new AtomicInteger();
    private boolean takenBack;

    private static Object nothing(Class<?> type) {
        return Map.of(int.class, 0, boolean.class, false).get(type);
    }

    private Connection open() {
        opened.incrementAndGet();
        return (Connection) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Connection.class}, (proxy, method, arguments) -> {
                    if (takenBack) {
                        throw new NullPointerException("no connection"); // as Druid does
                    }
                    return nothing(method.getReturnType());
                });
    }

    @Test
    void afterThePoolHasTakenItBackTheNextOneGetsAnother() throws SQLException {
        DataSource pool = (DataSource) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {DataSource.class}, (proxy, method, arguments) -> open());
        DedicatedConnection own = new DedicatedConnection(pool);
        own.open();
        takenBack = true;
        assertThatThrownBy(() -> own.use(connection -> {
                    throw new SQLException("closed");
                }))
                .hasMessage("closed");
        takenBack = false;
        own.open();
        assertThat(opened).hasValue(2);
    }

    @Test
    void nobodyWhoClosesItWaitsForAPoolWhoseDatabaseIsAway() throws Exception {
        CountDownLatch asked = new CountDownLatch(1);
        CountDownLatch back = new CountDownLatch(1);
        AtomicInteger givenBack = new AtomicInteger();
        DataSource pool = (DataSource) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {DataSource.class}, (proxy, method, arguments) -> {
                    asked.countDown();
                    back.await();
                    return Proxy.newProxyInstance(
                            getClass().getClassLoader(), new Class<?>[] {Connection.class}, (same, called, with) -> {
                                if (called.getName().equals("close")) {
                                    givenBack.incrementAndGet();
                                }
                                return nothing(called.getReturnType());
                            });
                });
        DedicatedConnection own = new DedicatedConnection(pool);
        // Not in the common pool: on Java 25 with two cores it has one thread, which close needs.
        FutureTask<Boolean> waiting = new FutureTask<>(own::open);
        new Thread(waiting).start();
        asked.await();
        assertThatThrownBy(() -> own.use(connection -> true)).isInstanceOf(SQLTransientConnectionException.class);

        assertThat(CompletableFuture.runAsync(own::close)).succeedsWithin(Duration.ofSeconds(20));

        back.countDown();
        assertThat(waiting).succeedsWithin(Duration.ofSeconds(20));
        assertThat(givenBack).hasValue(1);
    }

    @Test
    void nobodyWaitsWithoutABoundForAStatementThatHangs() throws SQLException {
        JdbcDataSource database = new JdbcDataSource();
        database.setURL("jdbc:h2:mem:");
        try (DedicatedConnection shared = new DedicatedConnection(database, Duration.ofMillis(10))) {
            shared.open();
            FutureTask<Boolean> other = new FutureTask<>(() -> shared.use(Connection::isClosed));

            shared.use(held -> {
                new Thread(other).start();
                return assertThatThrownBy(() -> other.get(30, TimeUnit.SECONDS))
                        .hasCauseInstanceOf(SQLTransientConnectionException.class);
            });

            Thread.currentThread().interrupt();
            assertThat(shared.<Boolean>use(held -> Thread.interrupted())).isTrue();
        }
    }
}
