package com.example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalRedisExtension;
import dev.lockstep.local.LocalServer;
import java.net.CookieManager;
import java.net.HttpCookie;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.core.env.Environment;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.core.RedisOperations;
import org.springframework.data.redis.core.SessionCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

/** What an application uses of Redis: template, cache, session, listener, transaction, health, meters, and a failover. */
@SpringBootTest(
        webEnvironment = SpringBootTest.WebEnvironment.RANDOM_PORT,
        properties = {
            "lockstep.session.propagation=cookie",
            "spring.data.redis.timeout=500ms",
            "spring.cache.cache-names=stock",
            "spring.cache.redis.enable-statistics=true",
            "lockstep.near-cache.stock.entries=100",
            "lockstep.cache.catalogue.database=never-older",
            "lockstep.database.create-tables=true",
            "management.endpoints.web.exposure.include=health,metrics",
            "management.endpoint.health.show-details=always"
        })
class ShopTest {

    @RegisterExtension
    static final LocalRedisExtension redis = LocalRedisExtension.sentinel().forTheWholeRun();

    @DynamicPropertySource
    static void connect(DynamicPropertyRegistry properties) {
        properties.add("spring.data.redis.sentinel.master", () -> "mymaster");
        properties.add("spring.data.redis.sentinel.nodes", () -> redis.deployment().sentinels().stream()
                .map(sentinel -> sentinel.host() + ":" + sentinel.port())
                .collect(Collectors.joining(",")));
    }

    private final CookieManager cookies = new CookieManager();
    private final HttpClient browser = HttpClient.newBuilder().cookieHandler(cookies).build();

    @Autowired
    StringRedisTemplate template;

    @Autowired
    Shop shop;

    @Autowired
    Shop.Prices prices;

    @Autowired
    Catalogue catalogue;

    @Autowired
    Environment environment;

    @Test
    void aTemplateIsOverLockstep() {
        assertThat(template.getConnectionFactory().getClass().getName()).startsWith("dev.lockstep.");
        template.opsForValue().set("cart", "3 apples");
        assertThat(template.opsForValue().get("cart")).isEqualTo("3 apples");
    }

    @Test
    void aCacheAsksOnce() {
        assertThat(prices.of("apple")).isEqualTo("2.50");
        assertThat(prices.of("apple")).isEqualTo("2.50");
        assertThat(prices.asked()).isEqualTo(1);
        assertThat(template.keys("prices*")).hasSize(1);
    }

    @Test
    void aCacheIsKeptInThisProcessAndNeverShowsWhatWasThereBefore() throws Exception {
        for (int pieces = 0; pieces < 100; pieces++) {
            prices.count("apple", "" + pieces);
            for (int i = 0; i < 5; i++) {
                assertThat(prices.stockOf("apple").join()).isEqualTo("" + pieces);
            }
            prices.sellOut();
            assertThat(prices.stockOf("apple").join()).isEqualTo("none");
        }
        assertThat(ask("GET", "/actuator/metrics/lockstep.near.cache.reads?tag=result:hit"))
                .containsPattern("\"value\":[1-9]");
        assertThat(ask("GET", "/actuator/metrics/cache.gets?tag=cache:stock&tag=result:hit"))
                .containsPattern("\"value\":[1-9]");
    }

    @Test
    void aCacheBesideADatabaseIsNeverOlder() throws Exception {
        for (int price = 1; price < 50; price++) {
            CompletableFuture<Integer> meanwhile = CompletableFuture.supplyAsync(() -> catalogue.price(17));
            catalogue.change(17, price);
            assertThat(catalogue.price(17)).isEqualTo(price);
            meanwhile.get(30, TimeUnit.SECONDS);
        }
        // A key that changed so often may go past the cache for some seconds.
        await().atMost(Duration.ofSeconds(20)).until(() -> catalogue.price(17) == 49 && template.hasKey("catalogue:~v2:17"));
    }

    @Test
    void aSessionIsKeptAndItsTokenTravels() throws Exception {
        for (int visit = 1; visit <= 10; visit++) {
            assertThat(ask("POST", "/visits")).isEqualTo(Integer.toString(visit));
        }
        assertThat(cookies.getCookieStore().getCookies()).extracting(HttpCookie::getName).contains("SESSION", "LOCKSTEP");
    }

    @Test
    void aListenerHears() {
        template.convertAndSend("news", "hello");
        await().atMost(Duration.ofSeconds(10)).until(() -> shop.news.contains("hello"));
    }

    @Test
    void aTransactionIsExecuted() {
        List<Object> results = template.execute(new SessionCallback<>() {
            @Override
            @SuppressWarnings("unchecked")
            public <K, V> List<Object> execute(RedisOperations<K, V> operations) throws DataAccessException {
                operations.multi();
                operations.opsForValue().set((K) "a", (V) "1");
                operations.opsForValue().increment((K) "a");
                return operations.exec();
            }
        });
        assertThat(results).hasSize(2).endsWith(2L);
    }

    @Test
    void healthAndMetersAreThere() throws Exception {
        await().atMost(Duration.ofSeconds(10))
                .untilAsserted(() -> assertThat(ask("GET", "/actuator/health"))
                        .contains("\"status\":\"UP\"", "\"mymaster\":\"primary 127.0.0.1"));
        assertThat(ask("GET", "/actuator/metrics/lockstep.failovers")).contains("COUNT");
    }

    @Test
    void callsWaitUntilAFailoverIsOver() {
        LocalServer primary = redis.deployment().primary();
        primary.kill();
        try {
            template.opsForValue().set("order", "paid");
            assertThat(template.opsForValue().get("order")).isEqualTo("paid");
        } finally {
            primary.restart();
        }
    }

    private String ask(String method, String path) throws Exception {
        URI uri = URI.create("http://localhost:" + environment.getProperty("local.server.port") + path);
        HttpRequest request = HttpRequest.newBuilder(uri)
                .method(method, HttpRequest.BodyPublishers.noBody())
                .build();
        return browser.send(request, HttpResponse.BodyHandlers.ofString()).body();
    }
}
