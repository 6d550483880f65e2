package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Database caches on an endpoint that shows no replication history. */
@Tag("long")
class NoHistoryIT {

    private static final Duration SOON = Duration.ofSeconds(30);

    private final TestDatabase database = Pod.withProducts(TestDatabase.h2());

    private static LocalServer server(Pod pod) {
        return pod.add(LocalRedis.standalone().start()).primary();
    }

    private static String hidden(Pod pod, LocalServer server) {
        return pod.add(LocalEndpoint.like(EndpointKind.AZURE).start(server)).uri();
    }

    private CachedDatabase beside(Pod pod, Lockstep redis) {
        pod.add(redis);
        return pod.add(CachedDatabase.of(redis, pod.add(database.pool(4))));
    }

    @Test
    void neverOlderIsRefused() {
        try (Pod pod = new Pod()) {
            CachedDatabase shop = beside(pod, Lockstep.connect(hidden(pod, server(pod))));
            assertThatThrownBy(() -> shop.cache("prices", ReadThroughIT::price, Pod.NUMBERS))
                    .isInstanceOf(DatabaseException.class)
                    .hasMessageContainingAll("does not report its replication ID", "soon-equal");
        }
    }

    /** The gate still names the server's history, and the server still has a value under the gate's number. */
    @Test
    void neverOlderReadsTheDatabaseIfThatShowsLater() throws SQLException {
        try (Pod pod = new Pod()) {
            LocalServer server = server(pod);
            CachedDatabase before = beside(pod, Lockstep.connect("redis://" + server.host() + ":" + server.port()));
            Pod.awaitHit(before.cache("prices", ReadThroughIT::price, Pod.NUMBERS), 1, 10);
            before.close();
            database.run("update product set price = 11 where id = 1"); // as if a failover had lost the deletion

            server.pause();
            Lockstep redis = Lockstep.builder(hidden(pod, server)).connectLater();
            CachedDatabase shop = beside(pod, redis);
            ReadThrough<Integer, Integer> prices =
                    shop.cache("prices", ReadThroughIT::price, Pod.NUMBERS.near(10, Duration.ofMillis(50)));
            server.resume();
            await().atMost(SOON).until(() -> warnings(pod) > 0 && redis.problem() == null);

            Connection transaction = pod.transaction(database);
            for (int price = 11; price < 20; price++) {
                assertThat(prices.get(1)).isEqualTo(price);
                assertThat(prices.get(1)).isEqualTo(price);
                Pod.commit(transaction, prices, 1, price + 1);
            }
            assertThat(prices.stats().hits()).isZero();
            assertThat(shop.cache("later", ReadThroughIT::price, Pod.NUMBERS).get(1))
                    .isEqualTo(20);
            assertThat(warnings(pod)).isOne();
        }
    }

    private static long warnings(Pod pod) {
        return pod.log.lines().stream()
                .filter(line -> line.startsWith("Caches with the consistency level never-older are bypassed"))
                .count();
    }

    @Test
    void soonEqualKeepsValuesAlsoInTheJvm() throws SQLException {
        try (Pod pod = new Pod()) {
            ReadThrough<Integer, Integer> prices = beside(pod, Lockstep.connect(hidden(pod, server(pod))))
                    .cache(
                            "prices",
                            ReadThroughIT::price,
                            Pod.NUMBERS.agreement(Agreement.SOON_EQUAL).near(10, Duration.ofSeconds(1)));
            await().atMost(SOON)
                    .until(() -> prices.get(1) == 10 && prices.stats().nearHits() > 0);

            database.run("update product set price = 11 where id = 1");
            prices.changed(List.of(1));

            Pod.awaitHit(prices, 1, 11);
        }
    }
}
