package dev.lockstep.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedisExtension;
import dev.lockstep.local.LocalServer;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.ReadThrough;
import io.zonky.test.db.postgres.embedded.EmbeddedPostgres;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Runs the program that the README quotes, while somebody reads in another process, as it were. */
@Tag("long")
class PriceChangeIT {

    private static final Duration PATIENCE = Duration.ofSeconds(30);

    @RegisterExtension
    final LocalRedisExtension redis = LocalRedisExtension.sentinel();

    /** Reads the price from the cache again and again, each time after the database has told what is committed. */
    private static final class Reader {
        final Set<Integer> shown = ConcurrentHashMap.newKeySet();
        final Set<String> older = ConcurrentHashMap.newKeySet();

        void read(DataSource database, ReadThrough<Integer, Integer> prices) throws SQLException {
            int committed;
            try (Connection connection = database.getConnection()) {
                committed = PriceChange.load(connection, 17);
            }
            int price = prices.get(17);
            shown.add(price);
            if (price > committed) { // prices only fall here
                older.add(price + " after " + committed);
            }
        }
    }

    @Test
    void everyReaderGetsTheNewPriceAtOnceAlthoughThePrimaryDies(LocalDeployment servers) throws Exception {
        LocalServer primary = servers.primary();
        ExecutorService thread = Executors.newSingleThreadExecutor();
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        try (EmbeddedPostgres postgres = Postgres.start();
                Lockstep here = Lockstep.connect(servers.uri());
                Lockstep elsewhere = Lockstep.connect(servers.uri())) {
            DataSource database = postgres.getPostgresDatabase();
            PriceChange.createTables(database);
            try (CachedDatabase shop = CachedDatabase.of(here, database);
                    CachedDatabase shopElsewhere = CachedDatabase.of(elsewhere, database)) {
                ReadThrough<Integer, Integer> prices =
                        shopElsewhere.cache("prices", PriceChange::load, CacheSpec.json(Integer.class));
                Reader reader = new Reader();
                AtomicBoolean done = new AtomicBoolean();
                reader.read(database, prices);
                Future<?> reading = thread.submit(() -> {
                    while (!done.get()) {
                        reader.read(database, prices);
                    }
                    return null;
                });

                PriceChange.run(shop, database, primary, new PrintStream(printed, true, StandardCharsets.UTF_8));
                done.set(true);
                reading.get();
                reader.read(database, prices);

                assertThat(printed.toString(StandardCharsets.UTF_8).lines()).containsExactly("100", "80");
                assertThat(reader.shown).containsExactlyInAnyOrder(100, 80);
                assertThat(reader.older).isEmpty();

                // A writer that skips the cache leaves the old price there. The reader above would have noticed.
                long hits = prices.stats().hits();
                await().atMost(PATIENCE)
                        .until(() -> prices.get(17) == 80 && prices.stats().hits() > hits);
                try (Connection connection = database.getConnection()) {
                    PriceChange.setPrice(connection, 17, 60);
                }
                reader.read(database, prices);
                assertThat(reader.older).containsExactly("80 after 60");
            }
        } finally {
            thread.shutdownNow();
        }
    }
}
