package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.spring.Tenant;
import dev.lockstep.spring.internal.database.DatabaseCaches;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;

/** The keys that annotations build go with their own row, or else with any row. */
@Tag("long")
class FollowedMethodsIT {
    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private final String database = Shop.database();

    static class Stock {
        private final JdbcTemplate jdbc;
        private final AtomicInteger loads = new AtomicInteger();

        Stock(JdbcTemplate jdbc) {
            this.jdbc = jdbc;
        }

        public int loads() {
            return loads.get();
        }

        private int sum(String condition, Object... values) {
            loads.incrementAndGet();
            return jdbc.queryForObject("select sum(amount) from stock where " + condition, Integer.class, values);
        }

        @Cacheable("stock")
        public int bySku(String sku) {
            return sum("sku = ?", sku);
        }

        @Cacheable("stock")
        public int inShop(String shop, String sku) {
            return sum("shop = ? and sku = ?", shop, sku);
        }

        @Cacheable(cacheNames = "stock", key = "'shop:' + #shop", sync = true)
        public int ofShop(String shop) {
            return shop.equals("0") ? sum("true") : sum("shop = ?", shop);
        }

        @Cacheable(cacheNames = "stock", sync = true)
        public int search(String term) {
            return sum("sku like ?", term);
        }

        @Cacheable("stock")
        public int all() {
            return sum("true");
        }

        @Cacheable(cacheNames = "stock", key = "'other:' + #sku")
        public int others(String sku) {
            return sum("sku <> ?", sku);
        }

        @Cacheable("amounts")
        public int exactly(int amount) {
            return sum("amount = ?", amount);
        }

        @Cacheable("own")
        public int ofTenant(String sku) {
            return sum("shop = ? and sku = ?", Tenant.current(), sku);
        }
    }

    @Test
    void aChangeOfOneRowEvictsWhatMayDependOnIt() {
        TestDatabase.runAt(
                database,
                "create table stock (shop varchar(9), sku varchar(9), amount int, primary key (shop, sku))",
                "insert into stock values ('acme', 'A1', 1), ('acme', 'B2', 2), ('globex', 'A1', 4)");
        if (!Shop.ON_MYSQL) {
            TestDatabase.runAt(database, "create publication lockstep for table stock");
        }
        try (ConfigurableApplicationContext shop = ComputedPrefix.start(
                redis,
                database,
                "NAME/TENANT::",
                "spring.main.sources=" + Stock.class.getName(),
                "lockstep.cache.stock.follow=stock(sku), stock(shop, sku), stock('shop:' + shop)",
                "lockstep.cache.amounts.follow=stock(sku)",
                "lockstep.cache.own.follow=stock('own/' + shop + '::' | sku)",
                "lockstep.follow.bound=10m")) {
            Stock stock = shop.getBean(Stock.class);
            for (String name : List.of("stock", "own")) {
                ReadThrough<?, ?> cache =
                        (ReadThrough<?, ?>) Shop.cache(shop, name).getNativeCache();
                await().atMost(Duration.ofSeconds(40))
                        .until(() -> cache.followStatus().orElseThrow().isProven());
            }
            Supplier<List<Integer>> touched = () -> List.of(
                    stock.bySku("A1"),
                    stock.inShop("acme", "A1"),
                    stock.ofShop("acme"),
                    stock.ofShop("0"),
                    stock.search("A%"),
                    stock.all(),
                    stock.others("B2"),
                    Tenant.call("acme", () -> stock.ofTenant("A1")),
                    Tenant.call("globex", () -> stock.bySku("A1")));
            Supplier<List<Integer>> untouched = () -> List.of(
                    stock.bySku("B2"),
                    stock.inShop("globex", "A1"),
                    stock.ofShop("globex"),
                    Tenant.call("globex", () -> stock.ofTenant("A1")),
                    Tenant.call("globex", () -> stock.bySku("B2")));
            Predicate<Supplier<?>> isCached = reads -> {
                int loads = stock.loads();
                return reads.get() != null && stock.loads() == loads;
            };
            await().until(() -> isCached.test(touched) && isCached.test(untouched));
            assertThat(Shop.cache(shop, "stock").get("other:B2", Integer.class)).isEqualTo(5);

            TestDatabase.runAt(database, "update stock set amount = 11 where amount = 1");
            await().atMost(Duration.ofSeconds(40))
                    .untilAsserted(() -> assertThat(touched.get()).containsExactly(15, 11, 13, 17, 15, 17, 15, 11, 15));
            assertThat(isCached).accepts(untouched);
            assertThat(shop.getBean(DatabaseCaches.class).caches())
                    .containsEntry("stock in Stock.inShop(String, String)", "follows stock(shop, sku)")
                    .containsEntry("amounts in Stock.exactly(int)", "follows any change to stock")
                    .containsEntry("stock in Stock.search(String)", "follows any change to stock");
        }
    }
}
