package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** The rows and the Redis keys that df8f11e3 has stored, in format 2, still count. {@link UpgradeIT} has format 1. */
class StoredEntriesIT {

    private static final Path STORED = Path.of("src/test/resources/stored/df8f11e3");

    record Item(String name, String currency) {}

    record Key(int id, String region) {}

    @AutoClose
    private final Pod pod = new Pod();

    @Test
    void eachIsAHit() throws IOException, SQLException {
        // The gate is valid only for the name of its database, and for one history of Redis.
        TestDatabase database = new TestDatabase("jdbc:h2:mem:stored;DB_CLOSE_DELAY=-1");
        String history =
                pod.redis.topology().shards().get(0).primary().info().position().history();
        String rows = Files.readString(STORED.resolve("rows.sql")).replaceFirst("[0-9a-f]{40}", history);
        database.run(TestDatabase.statements(rows).toArray(String[]::new));
        for (String line : Files.readAllLines(STORED.resolve("redis.tsv"))) {
            String[] entry = line.split("\t", 2);
            pod.redis.primary().sync().set(entry[0], entry[1]);
        }
        Item stored = new Item("stored", "EUR");

        ReadThrough<Object, Item> items = pod.beside(database)
                .cache("items", (connection, key) -> new Item("loaded", "EUR"), CacheSpec.json(Item.class));

        await().atMost(Duration.ofSeconds(30)).untilAsserted(() -> {
            assertThat(List.of(1, new Key(3, "eu"), new BigDecimal("7.50"), Set.of("b", "a")))
                    .allSatisfy(key -> assertThat(items.get(key)).isEqualTo(stored));
            assertThat(items.get(2)).as("a stored absence").isNull();
        });
    }
}
