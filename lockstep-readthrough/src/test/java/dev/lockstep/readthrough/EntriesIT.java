package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.math.BigDecimal;
import java.sql.Connection;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** An entry is shown only for its own key, and only to a release of the application that has the same fields. */
class EntriesIT {

    record Search(String title, String author) {}

    @SuppressWarnings("ArrayRecordComponent")
    record Hash(byte[] bytes) {}

    record Item(String name) {}

    record PricedItem(String name, String currency) {}

    record Order(List<Item> items) {}

    record PricedOrder(List<PricedItem> items) {}

    @AutoClose
    private final Pod pod = new Pod();

    private final TestDatabase database = TestDatabase.h2();

    @Test
    void keysWithOneTextKeepTheirValuesApart() throws Exception {
        var titles = pod.beside(database)
                .cache(
                        "titles",
                        (Connection connection, Search key) -> key.title,
                        CacheSpec.json(String.class).near(100, Duration.ofMillis(50)));
        for (Search key : List.of(new Search("a, author=b", "c"), new Search("a", "b, author=c"))) {
            long before = titles.stats().nearHits();
            await().atMost(Duration.ofSeconds(30)).until(() -> {
                assertThat(titles.get(key)).isEqualTo(key.title);
                return titles.stats().nearHits() > before;
            });
        }
    }

    @Test
    void aWriterReachesAKeyThatHasSeveralTexts() throws Exception {
        AtomicInteger row = new AtomicInteger();
        var cache = pod.beside(database).cache("rows", (connection, key) -> row.get(), Pod.NUMBERS);
        Connection transaction = pod.transaction(database);
        Map<Object, Object> sameKeys = Map.of(
                new Hash(new byte[] {1}), new Hash(new byte[] {1}),
                new BigDecimal("1.0"), new BigDecimal("1.00"),
                new LinkedHashSet<>(List.of(1, 2)), new LinkedHashSet<>(List.of(2, 1)));
        for (var same : sameKeys.entrySet()) {
            Pod.awaitHit(cache, same.getKey(), row.get());

            cache.changing(transaction, same.getValue());
            row.incrementAndGet();
            transaction.commit();

            assertThat(cache.get(same.getKey())).isEqualTo(row.get());
        }
    }

    @Test
    void theTextsOfOneKeyShareAnEntryOfASoonEqualCache() throws Exception {
        AtomicInteger row = new AtomicInteger();
        var cache = pod.beside(database)
                .cache("rows", (connection, key) -> row.get(), Pod.NUMBERS.agreement(Agreement.SOON_EQUAL));
        List<BigDecimal> texts = List.of(new BigDecimal("1.5"), new BigDecimal("1.50"), new BigDecimal("1.500"));
        texts.forEach(text -> Pod.awaitHit(cache, text, 0));

        assertThat(texts).allMatch(text -> cache.peek(text).isFound());

        row.incrementAndGet();
        cache.changed(List.of(new BigDecimal("1.5000")));

        assertThat(texts).allMatch(text -> cache.get(text) == 1);
    }

    @Test
    void aNewFieldIsLoadedHoweverDeepItLies() throws Exception {
        Order order = new Order(List.of(new Item("tea")));
        PricedOrder priced = new PricedOrder(List.of(new PricedItem("tea", "EUR")));
        var before = pod.beside(database).cache("orders", (connection, id) -> order, CacheSpec.json(Order.class));
        var after = pod.beside(database).cache("orders", (connection, id) -> priced, CacheSpec.json(PricedOrder.class));

        Pod.awaitHit(before, 1, order);
        Pod.awaitHit(after, 1, priced);
        Pod.awaitHit(before, 1, order);
    }
}
