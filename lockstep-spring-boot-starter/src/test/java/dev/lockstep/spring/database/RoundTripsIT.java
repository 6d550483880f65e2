package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.Session;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The round trips to Redis and PostgreSQL for which a caller waits, as docs/evidence/caches.md lists them. */
@Tag("long")
class RoundTripsIT {

    private final RoundTripCounter counter = new RoundTripCounter();

    @ParameterizedTest
    @CsvSource({
        "lockstep.enabled=false, 2, 3, 2",
        "lockstep.enabled=true, 3, 4, 3",
        "lockstep.cache.prices.database=soon-equal, 3, 3, 3",
        "lockstep.cache.prices.database=never-older, 4, 4, 4",
        "lockstep.cache.prices.follow=auto, 4, 4, 5"
    })
    void cachedMethods(String property, int miss, int synchronizedMiss, int write) throws IOException {
        assumeThat(Shop.ON_MYSQL).isFalse();
        String url = Shop.publishedDatabase();
        int port = URI.create(url.substring("jdbc:".length())).getPort();
        try (LocalDeployment redis = LocalRedis.standalone().start();
                counter;
                var shop = Shop.start(
                        redis.primary().host(),
                        counter.relay(redis.primary().port()),
                        url.replace(":" + port, ":" + counter.relay(port)),
                        Shop.class,
                        property,
                        "spring.cache.type=redis",
                        "lockstep.database.create-tables=true")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Shop.fill(Shop.cache(shop, "prices"), 1, () -> prices.of(1));
            AtomicInteger id = new AtomicInteger(1);

            assertRoundTrips("hit", 1, () -> prices.of(1));
            assertRoundTrips("miss", miss, () -> prices.of(id.incrementAndGet()));
            assertRoundTrips("miss with sync", synchronizedMiss, () -> prices.ofOnce(id.incrementAndGet()));
            assertRoundTrips("write", write, () -> prices.change(1, id.incrementAndGet()));
        }
    }

    @Test
    void aTokenAfterAWrite() throws IOException {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                counter;
                Lockstep lockstep = Lockstep.connect(
                        "redis://127.0.0.1:" + counter.relay(redis.primary().port()))) {
            assertRoundTrips("write and token", 1, () -> {
                Session session = lockstep.newJoinedSession();
                session.session().sync().incr("visits");
                session.token();
            });
        }
    }

    /** Waits for a call without background traffic, and without the set-up that the first keys of a cache need. */
    private void assertRoundTrips(String name, int expected, Runnable call) {
        await(name)
                .atMost(Duration.ofMinutes(1))
                .pollInSameThread()
                .pollInterval(Duration.ofMillis(20))
                .untilAsserted(() -> assertThat(counter.count(call)).isEqualTo(expected));
    }
}
