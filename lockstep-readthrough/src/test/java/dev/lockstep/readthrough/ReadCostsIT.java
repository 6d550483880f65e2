package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Keys that are changed all the time, and values that take long to load. */
@Isolated("its writer must get enough of a processor to keep a key busy")
@Tag("long")
class ReadCostsIT {

    @AutoClose
    private final Pod pod = new Pod();

    private final TestDatabase database = Pod.withProducts(TestDatabase.h2());

    private ReadThrough<Integer, Integer> slow(String name, long millis, CacheSpec<Integer> spec) throws SQLException {
        return pod.beside(database)
                .cache(
                        name,
                        (connection, id) -> {
                            Thread.sleep(id * millis);
                            return id;
                        },
                        spec);
    }

    @Test
    void aKeyThatIsChangedAllTheTimeGoesPastTheCacheUntilThatEnds() throws Exception {
        var prices = pod.prices(database, "busy");
        Connection writer = pod.transaction(database);
        AtomicInteger price = new AtomicInteger();

        await().pollInterval(Duration.ofMillis(1))
                .atMost(Duration.ofSeconds(30))
                .until(() -> {
                    Pod.commit(writer, prices, 1, price.incrementAndGet());
                    assertThat(prices.get(1)).isEqualTo(price.get());
                    return pod.log.lines().stream().anyMatch(line -> line.startsWith("Some keys of the cache 'busy'"))
                            && pod.redis.primary().sync().get("busy:~v2:1") == null;
                });

        Pod.awaitHit(prices, 1, price.get());
    }

    @Test
    void aLoadOutlastsItsFirstClaimAndServesThoseThatWait() throws Exception {
        var reports = slow("reports", 6_000, Pod.NUMBERS);
        Pod.awaitHit(reports, 0, 0);
        long loads = reports.stats().loads();
        CompletableFuture<Integer> first = CompletableFuture.supplyAsync(() -> reports.get(1));
        await().until(() -> reports.stats().loads() > loads);

        assertThat(reports.get(1)).isEqualTo(first.get());

        assertThat(reports.stats().loads()).isEqualTo(loads + 1);
    }

    @Test
    void aLoadThatTakesTooLongIsLoggedAndNobodyWaitsForTheNext() throws Exception {
        var reports = slow("endless", 300, Pod.NUMBERS.longestLoad(Duration.ofMillis(100)));

        await().until(() -> reports.get(1) == 1
                && pod.log.lines().stream()
                        .anyMatch(line ->
                                line.matches("A value for the cache 'endless' took .* longestLoad is 100 ms.*")));

        try (Lookup<Integer> next = reports.lookUp(1)) {
            assertThat(next.mayFill()).isFalse();
        }
    }
}
