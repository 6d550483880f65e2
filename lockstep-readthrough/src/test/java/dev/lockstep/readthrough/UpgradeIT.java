package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.readthrough.internal.format.Digest;
import dev.lockstep.readthrough.internal.jdbc.Sql;
import java.io.IOException;
import java.io.InputStream;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What the first release has stored goes on, and that release can read what is stored today. */
@Tag("long")
class UpgradeIT {

    record Item(String name, String currency) {}

    @AutoClose
    private final Pod pod = new Pod();

    private static String file(String name) throws IOException {
        try (InputStream file = CachedDatabase.class.getResourceAsStream(name)) {
            return new String(file.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    /** Liquibase reads these files from the jar, and stops an application if one has changed. New SQL needs a new file. */
    @Test
    void releasedMigrationsNeverChange() throws IOException {
        assertThat(Digest.of(file("h2.sql") + file("mysql.sql") + file("postgresql.sql")))
                .isEqualTo("02108928712fd0b72e562a85");
    }

    private static TestDatabase withItsTables() throws IOException {
        TestDatabase database = Pod.withProducts(TestDatabase.onServer());
        if (database.kind.isMysql()) {
            database.run(TestDatabase.statements(file("mysql.sql")).toArray(String[]::new));
        }
        return database;
    }

    private static void resetAndAwait(TestDatabase database, ReadThrough<Integer, Integer> prices, int price) {
        database.run("update product set price = " + price, "delete from lockstep_alive");
        await().atMost(Duration.ofSeconds(30)).until(() -> prices.get(1) == price);
        Pod.awaitHit(prices, 1, price);
    }

    @Test
    void itsResetWorksEachTimeAndWhileNoProcessRuns() throws Exception {
        TestDatabase database = withItsTables();
        try (CachedDatabase shop = pod.beside(database)) {
            var prices = shop.cache("prices", ReadThroughIT::price, Pod.NUMBERS);
            Pod.awaitHit(prices, 1, 10);
            resetAndAwait(database, prices, 11);
            resetAndAwait(database, prices, 12);
        }

        database.run("update product set price = 13", "delete from lockstep_alive");

        Pod.awaitHit(pod.prices(database, "prices"), 1, 13);
    }

    @Test
    void itsTableMayGoAndComeBackWhileProcessesRun() throws Exception {
        assumeThat(TestDatabase.program()).as("MariaDB or MySQL").isNotEmpty();
        TestDatabase database = withItsTables();
        var prices = pod.prices(database, "prices");
        Pod.awaitHit(prices, 2, 20);
        Connection writer = pod.transaction(database);
        assertThat(Sql.queryBoolean(writer, "exists (select 1 from lockstep_alive where server = @@server_id)"))
                .as("a row by which the first release would go on unnoticed")
                .isFalse();
        writer.rollback();
        String version = Sql.queryString(pod.add(database.open()), "select version from lockstep_gate");

        database.run("drop table lockstep_alive");

        Pod.commit(writer, prices, 1, 11);
        Pod.awaitHit(prices, 1, 11);
        assertThat(Sql.queryString(pod.add(database.open()), "select version from lockstep_gate"))
                .as("the cache was not emptied")
                .isEqualTo(version);

        database.run(TestDatabase.statements(file("mysql.sql")).toArray(String[]::new)); // as a restore does
        resetAndAwait(database, prices, 12);
    }

    @ParameterizedTest
    @ValueSource(strings = {"select", "insert"})
    void aUserNeedsNoRightOnItsTable(String onlyRight) throws Exception {
        assumeThat(TestDatabase.program()).as("MariaDB or MySQL").isNotEmpty();
        TestDatabase database = withItsTables();
        String user = "may_" + onlyRight;
        String to = " to " + user + "@localhost";
        database.run(
                "create user " + user + "@localhost",
                "grant select on product" + to,
                "grant select, update on lockstep_gate" + to,
                "grant select, update on lockstep_lock" + to,
                "grant " + onlyRight + " on lockstep_alive" + to);
        try (CachedDatabase before = pod.beside(database)) {
            before.cache("prices", Pod.NUMBERS);
        }
        database.run("delete from lockstep_alive");

        var prices = pod.add(CachedDatabase.of(pod.redis, Pod.source(() -> database.openAs(user))))
                .cache("prices", ReadThroughIT::price, Pod.NUMBERS);

        Pod.awaitHit(prices, 1, 10);
        assertThat(pod.log.lines()).anyMatch(line -> line.startsWith("Cannot access the table") && line.contains(user));
    }

    @ParameterizedTest
    @MethodSource("dev.lockstep.readthrough.TestDatabase#all")
    void itsTablesAndEntriesCount(TestDatabase database) throws Exception {
        if (database.kind.isMysql()) {
            database.run(TestDatabase.statements(file("mysql.sql")).toArray(String[]::new));
        }
        var redis = pod.redis.primary().sync();
        String replicationId =
                pod.redis.topology().shards().get(0).primary().info().position().replicationId();
        database.run(
                "update lockstep_gate set version = 1, state = '0:n1:" + replicationId + "'",
                "insert into lockstep_alive values (1, " + (database.kind.isMysql() ? "@@server_id" : "1") + ", 1)");
        IntStream.range(0, 16).forEach(i -> redis.set("lockstep:cache:items:" + i, "Nn1:all"));
        redis.set("items:1", "Vn1:all:={\"name\":\"stored\",\"currency\":\"EUR\"}");
        redis.set("items:2", "Vn1:all:={\"name\":\"stored\"}");
        Item loaded = new Item("loaded", "EUR");

        var items = pod.beside(database).cache("items", (connection, key) -> loaded, CacheSpec.json(Item.class));

        await().untilAsserted(() -> assertThat(items.get(1)).isEqualTo(new Item("stored", "EUR")));
        Pod.awaitHit(items, 2, loaded);
        assertThat(redis.get("items:2"))
                .as("by the grammar of the first release")
                .matches("Vn1:all:@[^=-]*=\\{.*");

        // Its writers would delete items:7.50, and leave items:7.5 alone.
        BigDecimal renamed = new BigDecimal("7.50");
        assertThat(items.get(renamed)).isEqualTo(loaded);
        assertThat(redis.keys("items:7*")).isEmpty();
        String advice = pod.log.lines().stream()
                .filter(line -> line.startsWith("The cache 'items' is bypassed for keys"))
                .findFirst()
                .orElseThrow();
        if (database.kind.isMysql()) {
            database.run("drop table lockstep_alive");
        }
        database.run(advice.substring(advice.indexOf("update ")));
        Pod.awaitHit(items, renamed, loaded);
        Pod.awaitHit(items, 1, loaded);
    }
}
