package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.InputStream;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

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

    @ParameterizedTest
    @MethodSource("dev.lockstep.readthrough.TestDatabase#all")
    void itsTablesAndEntriesCount(TestDatabase database) throws Exception {
        if (database.kind.isMysql()) {
            database.run(TestDatabase.statements(file("mysql.sql")).toArray(String[]::new));
        }
        var redis = pod.redis.primary().sync();
        String history =
                pod.redis.topology().shards().get(0).primary().info().position().history();
        database.run(
                "update lockstep_gate set version = 1, state = '0:n1:" + history + "'",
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
        String advice = pod.log.stream()
                .filter(line -> line.startsWith("Keys of the cache items"))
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
