package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.net.CookieManager;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import reactor.core.publisher.Hooks;
import reactor.core.publisher.Mono;

/** With WebFlux, users see their own changes to a cache on a pod that keeps its values, too. */
@Isolated("Reactor passes the context on in the whole JVM")
@Tag("long")
class ReactiveCacheSessionIT {

    private static final Map<String, String> PRICES = new ConcurrentHashMap<>();

    private final HttpClient browser =
            HttpClient.newBuilder().cookieHandler(new CookieManager()).build();

    @AfterEach
    void passNothingOn() {
        Hooks.disableAutomaticContextPropagation();
    }

    @Test
    void whatAUserChangesIsSeenOnTheOtherPodThoughTheNewsIsHeldUp() throws Exception {
        try (LocalDeployment servers = LocalRedis.sentinel().links(true).start();
                ConfigurableApplicationContext writer = pod(servers)) {
            PRICES.put("apple", "old");
            assertThat(send(writer, "GET", "/price")).isEqualTo("old");
            List<LinkConnection> others = servers.clientLink(servers.primary()).connections();
            try (ConfigurableApplicationContext reader = pod(servers)) {
                MeterRegistry meters = new SimpleMeterRegistry();
                reader.getBeansOfType(MeterBinder.class).values().forEach(binder -> binder.bindTo(meters));
                await().atMost(Duration.ofSeconds(20)).until(() -> {
                    send(reader, "GET", "/price");
                    return nearHits(meters) > 0;
                });
                List<LinkConnection> news =
                        new ArrayList<>(servers.clientLink(servers.primary()).connections());
                news.removeAll(others);
                news.forEach(LinkConnection::holdReplies);

                send(writer, "POST", "/price?price=new");
                assertThat(send(reader, "GET", "/price")).isEqualTo("new");
                for (int i = 0; i < 20; i++) {
                    PRICES.put("apple", "" + i);
                    send(writer, "POST", "/changed");
                    assertThat(send(reader, "GET", "/price")).isEqualTo("" + i);
                }
            }
        }
    }

    private String send(ConfigurableApplicationContext pod, String method, String path) throws Exception {
        URI address = URI.create("http://127.0.0.1:" + pod.getEnvironment().getProperty("local.server.port") + path);
        HttpRequest request = HttpRequest.newBuilder(address)
                .method(method, HttpRequest.BodyPublishers.noBody())
                .timeout(Duration.ofSeconds(30))
                .build();
        return browser.send(request, HttpResponse.BodyHandlers.ofString()).body();
    }

    private static double nearHits(MeterRegistry meters) {
        return meters.get("lockstep.near.cache.reads")
                .tag("result", "hit")
                .functionCounter()
                .count();
    }

    private static ConfigurableApplicationContext pod(LocalDeployment servers) {
        List<String> all = new ArrayList<>(Applications.properties(servers));
        all.add("lockstep.session.propagation=cookie");
        all.add("lockstep.near-cache.prices.lease=1m");
        all.add("spring.reactor.context-propagation=auto");
        all.add("server.port=0");
        all.add("spring.main.banner-mode=off");
        return new SpringApplicationBuilder(Pod.class)
                .web(WebApplicationType.REACTIVE)
                .properties(all.toArray(String[]::new))
                .run();
    }

    @Configuration(proxyBeanMethods = false)
    @EnableAutoConfiguration
    @EnableCaching
    @Import({Prices.class, Pages.class})
    static class Pod {}

    static class Prices {

        @Cacheable("prices")
        public Mono<String> price(String product) {
            return Mono.fromSupplier(() -> PRICES.get(product));
        }

        @CachePut(cacheNames = "prices", key = "#product")
        public Mono<String> change(String product, String price) {
            return Mono.delay(Duration.ofMillis(10)).map(later -> {
                PRICES.put(product, price);
                return price;
            });
        }

        @CacheEvict(cacheNames = "prices", key = "#product")
        public Mono<Void> changed(String product) {
            return Mono.delay(Duration.ofMillis(10)).then();
        }
    }

    @RestController
    record Pages(Prices prices) {

        @GetMapping("/price")
        Mono<String> get() {
            return prices.price("apple");
        }

        @PostMapping("/price")
        Mono<String> put(@RequestParam("price") String price) {
            return prices.change("apple", price);
        }

        @PostMapping("/changed")
        Mono<Void> changed() {
            return prices.changed("apple");
        }
    }
}
