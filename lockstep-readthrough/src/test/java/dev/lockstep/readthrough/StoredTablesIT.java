package dev.lockstep.readthrough;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.cache.format.Digest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The tables of both stored formats open. Their caches start cold, since the gate lists no running format. */
@Tag("long")
class StoredTablesIT {

    private static final Path STORED = Path.of("src/test/resources/stored");

    @AutoClose
    private final Pod pod = new Pod();

    /** Liquibase reads these files from the jar, and stops an application if one has changed. New SQL needs a new file. */
    @Test
    void migrationsNeverChange() throws IOException {
        assertThat(Digest.of(migration("h2.sql") + migration("mysql-2.sql") + migration("postgresql.sql")))
                .isEqualTo("4534c4efb30744be9856bc6c");
    }

    private static String migration(String name) throws IOException {
        try (InputStream file = CachedDatabase.class.getResourceAsStream(name)) {
            return new String(file.readAllBytes(), UTF_8);
        }
    }

    @ParameterizedTest
    @MethodSource("dev.lockstep.readthrough.TestDatabase#all")
    void format1Opens(TestDatabase database) throws Exception {
        if (database.kind.isMysql()) {
            run(database, Files.readString(STORED.resolve("41eb44d/mysql.sql")));
        }
        database.run(
                "update lockstep_gate set version = 1, state = '0:n1:" + replicationId() + "'",
                "insert into lockstep_alive values (1, " + (database.kind.isMysql() ? "@@server_id" : "1") + ", 1)");

        assertStartsCold(database, "n1");
    }

    @Test
    void format2Opens() throws Exception {
        // The sample's server tag is that of a database with this name.
        TestDatabase database = new TestDatabase("jdbc:h2:mem:stored;DB_CLOSE_DELAY=-1");
        String rows = Files.readString(STORED.resolve("df8f11e3/rows.sql"));
        run(database, rows.replaceFirst("[0-9a-f]{40}", replicationId()));

        assertStartsCold(database, rows.replaceFirst("(?s).*'0:(\\w+):.*", "$1"));
    }

    private void assertStartsCold(TestDatabase database, String epochId) throws Exception {
        var redis = pod.redis.primary().sync();
        IntStream.range(0, 16).forEach(i -> redis.set("lockstep:cache:prices:~v2:" + i, "N" + epochId + ":all"));
        redis.set("prices:~v2:1", "V" + epochId + ":all:=9");

        var prices = pod.prices(Pod.withProducts(database), "prices");

        Pod.awaitHit(prices, 1, 10);
        Pod.commit(pod.transaction(database), prices, 1, 11);
        Pod.awaitHit(prices, 1, 11);
    }

    private String replicationId() {
        return pod.redis
                .topology()
                .shards()
                .getFirst()
                .primary()
                .info()
                .position()
                .replicationId();
    }

    private static void run(TestDatabase database, String sql) {
        database.run(TestDatabase.statements(sql).toArray(String[]::new));
    }
}
