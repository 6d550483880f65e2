package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Writers harm neither their pool nor others in the database, and hear of their mistakes. */
@Tag("long")
class WritersIT {

    @AutoClose
    private final Pod pod = new Pod();

    private final TestDatabase database = Pod.withProducts(TestDatabase.onServer());

    @ParameterizedTest
    @ValueSource(ints = {Connection.TRANSACTION_READ_COMMITTED, Connection.TRANSACTION_REPEATABLE_READ})
    void aWriterCommitsWhileTheCacheWaitsForThePool(int isolation) throws Exception {
        List<Connection> taken = new CopyOnWriteArrayList<>();
        AtomicBoolean exhausted = new AtomicBoolean();
        DataSource own = Pod.source(() -> {
            await().pollDelay(Duration.ZERO).atMost(Duration.ofMinutes(1)).untilFalse(exhausted);
            taken.add(0, database.open());
            return taken.get(0);
        });
        var prices = pod.add(CachedDatabase.of(pod.redis, pod.add(database.pool(2)), own))
                .cache("prices", ReadThroughIT::price, Pod.NUMBERS);
        Pod.awaitHit(prices, 1, 10);
        Connection writer = pod.transaction(database);
        writer.setTransactionIsolation(isolation);

        exhausted.set(true);
        for (Connection one : taken) {
            one.close();
        }
        try {
            await().atMost(Duration.ofSeconds(20)).untilAsserted(() -> Pod.commit(writer, prices, 1, 11));
            assertThat(prices.get(1)).isEqualTo(11);
            if (database.kind == Dialect.POSTGRESQL) {
                String role = "guest" + isolation;
                database.run("create role " + role);
                writer.createStatement().execute("set local role " + role);
                assertThatThrownBy(() -> prices.changing(writer, 1))
                        .as("a role that cannot read the gate is told to try again")
                        .isInstanceOf(SQLTransientException.class);
                writer.rollback();
            }
        } finally {
            exhausted.set(false);
        }
        Pod.awaitHit(prices, 1, 11);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 20, 20_000})
    void aLargeTransactionTakesFewLocksAndLetsOtherCachesFill(int keysOfACall) throws Exception {
        CachedDatabase shop = pod.beside(database);
        var prices = shop.cache("prices", ReadThroughIT::price, Pod.NUMBERS);
        var users = shop.cache("users", (Connection connection, Integer id) -> id, Pod.NUMBERS);
        Connection job = pod.transaction(database);
        ReadThroughIT.setPrice(job, 1, 11);
        for (int last = Math.max(300, keysOfACall); last > 0; last -= keysOfACall) {
            prices.changing(
                    job,
                    IntStream.rangeClosed(last - keysOfACall + 1, last).boxed().toList());
        }

        if (database.kind == Dialect.POSTGRESQL) {
            ResultSet locks = job.createStatement()
                    .executeQuery(
                            "select count(*) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid()");
            locks.next();
            assertThat(locks.getInt(1)).isBetween(1, 33);
        }
        await().atMost(Duration.ofSeconds(30)).untilAsserted(() -> {
            long hits = users.stats().hits();
            users.getAll(IntStream.range(0, 200).boxed().toList());
            assertThat(users.stats().hits() - hits).isGreaterThan(175);
        });
        assertThat(prices.get(1)).isEqualTo(10);
        job.commit();
        Pod.awaitHit(prices, 1, 11);

        prices.changing(job, 2);
        Pod.awaitHit(prices, 3, 30); // the next transaction of this connection is small again
    }

    /** The statement stands for any pause of the writer, such as a garbage collection. */
    @Test
    void aWriterThatStallsLongerThanTheRedisTimeoutLeavesOtherValuesCached() throws Exception {
        var prices = pod.prices(database, "prices");
        Pod.awaitHit(prices, 2, 20);
        Connection writer = pod.transaction(database);
        ReadThroughIT.setPrice(writer, 1, 11);
        AtomicBoolean stalled = new AtomicBoolean();
        Connection stalling = (Connection) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Connection.class}, (proxy, method, arguments) -> {
                    if (method.getName().endsWith("Statement") && !stalled.getAndSet(true)) {
                        Thread.sleep(1500);
                        pod.servers.primary().command("CLIENT", "PAUSE", "100"); // the latency of a distant server
                    }
                    return method.invoke(writer, arguments);
                });

        prices.changing(stalling, 1);
        writer.commit();

        assertThat(stalled).isTrue();
        database.run("update product set price = 21 where id = 2"); // unreported, so only a load would see it
        Pod.awaitHit(prices, 2, 20);
        Pod.awaitHit(prices, 1, 11);
    }

    /** A writer holds the gate's row if it had to read it while the cache's connection was missing. */
    @Test
    void writersGoOnWhileTheGateWaitsForOneOfThem() throws Exception {
        var prices = pod.prices(database, "prices");
        Connection holder = pod.transaction(database);
        await().until(() -> {
            holder.rollback();
            database.run("update lockstep_gate set state = '', version = version + 1");
            ResultSet row = holder.createStatement().executeQuery("select state from lockstep_gate for update");
            return row.next() && row.getString(1).isEmpty();
        });
        Connection writer = pod.transaction(database);
        writer.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);

        await().atMost(Duration.ofSeconds(20)).untilAsserted(() -> Pod.commit(writer, prices, 1, 11));

        holder.commit();
        Pod.awaitHit(prices, 1, 11);
    }

    @Test
    void aPoolMayRefuseTwoStatementsInOneText() throws Exception {
        var prices = pod.prices(database, "prices");
        Connection real = pod.transaction(database);
        Connection filtered = (Connection) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Connection.class}, (proxy, method, arguments) -> {
                    if (method.getName().equals("prepareStatement")
                            && arguments[0].toString().contains(";")) {
                        throw new SQLException("multi-statement not allowed");
                    }
                    return method.invoke(real, arguments);
                });

        ReadThroughIT.setPrice(filtered, 1, 11);
        prices.changing(filtered, 1);
        assertThat(prices.get(1)).isEqualTo(10);
        filtered.commit();

        Pod.awaitHit(prices, 1, 11);
    }

    @Test
    void theWrongCallAtTheWrongTimeIsLogged() throws Exception {
        var prices = pod.prices(database, "mistaken");
        Connection transaction = pod.transaction(database);
        Pod.commit(transaction, prices, 1, 11);
        assertThat(pod.log.lines()).noneMatch(line -> line.contains("mistaken"));

        prices.changed(List.of(1));
        prices.changed(List.of(2));
        assertThat(pod.log.lines())
                .filteredOn(line -> line.startsWith("The cache 'mistaken' may serve stale values, because changed()"))
                .hasSize(1);

        if (database.kind == Dialect.POSTGRESQL) {
            prices.changing(transaction, 1);
            assertThat(pod.log.lines())
                    .anyMatch(line -> line.contains(
                            "the cache 'mistaken' was evicted in a transaction that has not written anything"));
        }
    }

    @Test
    void aConnectionToAnotherDatabaseIsRefused() throws Exception {
        assumeThat(database.kind).as("has locks for each database").isEqualTo(Dialect.POSTGRESQL);
        var prices = pod.prices(database, "prices");
        Connection wrong = pod.transaction(TestDatabase.onServer());

        assertThatThrownBy(() -> prices.changing(wrong, 1))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll("a different database", "Roll back");
    }

    @Test
    void aWriterNeedsNoRightOnTheGate() throws Exception {
        assumeThat(database.kind).as("has locks without a table").isEqualTo(Dialect.POSTGRESQL);
        database.run("create role clerk login", "grant select, update on product to clerk");
        var prices = pod.prices(database, "prices");
        Connection clerk = pod.add(database.openAs("clerk"));

        for (int price = 11; price < 14; price++) {
            Pod.commit(clerk, prices, 1, price);
            Pod.awaitHit(prices, 1, price);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void locksCountWhateverTheDefaultSchemaOfTheWriterIs(boolean anotherProgram) throws Exception {
        assumeThat(TestDatabase.program()).as("MariaDB or MySQL").isNotEmpty();
        TestDatabase office = TestDatabase.onServer();
        office.run("create view product as select * from "
                + pod.transaction(database).getCatalog() + ".product");
        var reader = pod.prices(database, "shared");
        Pod.awaitHit(reader, 1, 10);
        var writer = anotherProgram ? pod.prices(office, "shared") : reader;

        Connection transaction = pod.transaction(office);
        ReadThroughIT.setPrice(transaction, 1, 11);
        writer.changing(transaction, 1);
        assertThat(reader.get(1)).isEqualTo(10);
        transaction.commit();

        Pod.awaitHit(reader, 1, 11);
    }
}
