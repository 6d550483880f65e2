package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.localdatabase.DatabasePair;
import dev.lockstep.localdatabase.LocalDatabase;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A database with replicas: the cache keeps nothing of theirs, follows the primary, and stops no replication. */
@Tag("long")
class ReplicasIT {

    @AutoClose
    private final Pod pod = new Pod();

    private DatabasePair pair(String... optionsOfMysql) {
        return pod.add(
                TestDatabase.program().isEmpty()
                        ? DatabasePair.postgresql()
                        : DatabasePair.of(Path.of(TestDatabase.program()), optionsOfMysql));
    }

    private static TestDatabase shop(DatabasePair pair) {
        TestDatabase database = Pod.withProducts(new TestDatabase(pair.url()));
        pair.awaitReplica();
        return database;
    }

    /** As behind a proxy: the same connection leads to another server than before. */
    @ParameterizedTest
    @EnumSource
    void whatAReplicaAnswersIsNotKept(Agreement agreement) throws Exception {
        DatabasePair pair = pair();
        TestDatabase database = shop(pair);
        AtomicReference<Connection> behind = new AtomicReference<>(pod.add(database.open()));
        Connection proxied = (Connection) Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {Connection.class},
                (proxy, method, arguments) -> switch (method.getName()) {
                    case "close", "abort" -> null;
                    case "unwrap" -> proxy;
                    case "hashCode" -> 1;
                    default -> method.invoke(behind.get(), arguments);
                });
        CachedDatabase shop =
                pod.add(CachedDatabase.of(pod.redis, Pod.source(() -> proxied), Pod.source(database::open)));
        var prices = shop.cache(
                "prices",
                ReadThroughIT::price,
                Pod.NUMBERS.agreement(agreement).replicas(agreement == Agreement.NEVER_OLDER));
        Pod.awaitHit(prices, 1, 10);
        assertThat(shop.mayKeepWhatWasReadBy(proxied, false)).isTrue();

        behind.set(pod.add(DriverManager.getConnection(pair.replica().url(DatabasePair.DATABASE))));
        assertThat(prices.get(2)).isEqualTo(20);
        assertThat(prices.getAll(List.of(2, 3))).hasSize(2);

        assertThat(prices.peek(2).isFound()).isFalse();
        assertThat(prices.peek(3).isFound()).isFalse();
        assertThat(shop.mayKeepWhatWasReadBy(proxied, false)).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"off", "on"})
    void behindPgpoolThePrimaryAnswersTheLoads(String eachStatement) throws Exception {
        String program = System.getProperty("lockstep.pgpool-bin", "");
        assumeThat(program).as("Pgpool-II").isNotEmpty();
        DatabasePair pair = pod.add(DatabasePair.behindPgpool(
                Path.of(program),
                "statement_level_load_balance = " + eachStatement,
                "backend_weight0 = " + (eachStatement.equals("on") ? 1 : 0)));
        TestDatabase.runAt(pair.primary().url("postgres"), "create role tenant role " + DatabasePair.USER);
        TestDatabase database = shop(pair);
        pair.run("grant select, update on product to tenant");
        var prices = pod.prices(database, "prices");
        Connection writer = pod.transaction(database);

        for (int price = 11; price < 30; price++) {
            if (price > 26) {
                writer.createStatement().execute("set local role tenant");
            }
            Pod.commit(writer, prices, 1, price);
            Pod.awaitHit(prices, 1, price);
        }
    }

    @Test
    void afterASwitchoverWritersGoOnAndOldConnectionsSpoilNothing() throws Exception {
        DatabasePair pair = pair();
        TestDatabase database = shop(pair);
        var prices = pod.prices(database, "prices");
        Pod.awaitHit(prices, 1, 10);

        for (int price : List.of(11, 12)) {
            pair.switchOver();
            Pod.commit(pod.transaction(database), prices, 1, price);

            await().atMost(Duration.ofSeconds(30))
                    .ignoreException(LoadException.class)
                    .until(() -> prices.get(1) != null && prices.peek(1).isFound());
            Pod.awaitHit(prices, 1, price);
            pair.awaitReplica();
        }
    }

    @Test
    void aReplicaThatWasRestartedGoesOnFollowing() throws Exception {
        assumeThat(TestDatabase.program()).as("MariaDB or MySQL").isNotEmpty();
        DatabasePair pair = pair("--binlog-format=ROW");
        TestDatabase database = shop(pair);
        pair.awaitReplica();
        pair.replica().stop();
        pair.replica().start();

        Pod.commit(pod.transaction(database), pod.prices(database, "prices"), 1, 11);

        pair.awaitReplica();
        assertThat(ReadThroughIT.price(
                        pod.add(DriverManager.getConnection(pair.replica().url(DatabasePair.DATABASE))), 1))
                .isEqualTo(11);
    }

    @Test
    void whileABackupLocksTheTablesMissesKeepTheCachesOwnConnection() throws Exception {
        assumeThat(TestDatabase.program()).as("MariaDB or MySQL").isNotEmpty();
        TestDatabase database = Pod.withProducts(TestDatabase.onServer());
        AtomicInteger opened = new AtomicInteger();
        CachedDatabase shop = pod.add(CachedDatabase.of(pod.redis, pod.add(database.pool(2)), Pod.source(() -> {
            opened.incrementAndGet();
            return database.open();
        })));
        var prices = shop.cache("prices", ReadThroughIT::price, Pod.NUMBERS);
        Pod.awaitHit(prices, 1, 10);

        try (Connection backup = database.open()) {
            backup.createStatement().execute("lock tables product read, lockstep_lock read, lockstep_gate read");
            assertThat(prices.get(2)).isEqualTo(20);
            assertThat(prices.peek(2).isFound()).isFalse();
            Pod.awaitHit(prices, 1, 10);
        }
        Pod.awaitHit(prices, 2, 20);
        assertThat(opened).hasValue(1);
    }

    /** As on Aurora, and where the server forces InnoDB. */
    @Test
    void aCrashIsNoticedThoughEveryTableSurvivesIt() throws Exception {
        LocalDatabase server = pod.add(TestDatabase.newServer());
        TestDatabase.runAt(server.url(""), "create database shop");
        TestDatabase.runAt(
                server.url("shop"), "create table lockstep_alive (id int primary key, server bigint, since bigint)");
        TestDatabase database = Pod.withProducts(new TestDatabase(server.url("shop")));
        try (CachedDatabase before = pod.beside(database);
                Connection writer = database.open()) {
            var prices = before.cache("prices", ReadThroughIT::price, Pod.NUMBERS);
            Pod.commit(writer, prices, 1, 11);
            Pod.awaitHit(prices, 1, 11);
        }

        TestDatabase.crashAndRestart(server);
        database.run("update product set price = 10"); // the crash has taken back the commit

        Pod.awaitHit(pod.prices(database, "prices"), 1, 10);
    }
}
