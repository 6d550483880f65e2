package dev.lockstep.spring.internal.cache;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** What an application caches. Its prices are in a map that all applications of a test share, as a database would have them. */
class Products {

    static final Map<String, String> PRICES = new ConcurrentHashMap<>();

    private final AtomicInteger asked = new AtomicInteger();
    private volatile long loadMillis;

    /** How many times a price was loaded. */
    public int asked() {
        return asked.get();
    }

    public void loadsTake(long millis) {
        loadMillis = millis;
    }

    private String load(String product) {
        String price = PRICES.get(product); // before the pause: what is loaded may be old when it arrives
        if (loadMillis > 0) {
            try {
                Thread.sleep(loadMillis);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        asked.incrementAndGet();
        return price;
    }

    @Cacheable("prices")
    public String price(String product) {
        return load(product);
    }

    @Cacheable(cacheNames = "prices", sync = true)
    public String priceOnce(String product) {
        return load(product);
    }

    @Cacheable("prices")
    public CompletableFuture<String> priceLater(String product) {
        return CompletableFuture.supplyAsync(() -> load(product));
    }

    @Cacheable(cacheNames = "prices", sync = true)
    public CompletableFuture<String> priceLaterOnce(String product) {
        return CompletableFuture.supplyAsync(() -> load(product));
    }

    @Cacheable("prices")
    public Mono<String> priceAsMono(String product) {
        return Mono.fromSupplier(() -> load(product));
    }

    @Cacheable("all")
    public Flux<String> all() {
        return Flux.fromIterable(List.copyOf(PRICES.values())).doOnComplete(asked::incrementAndGet);
    }

    @CachePut(cacheNames = "prices", key = "#product")
    public String change(String product, String price) {
        PRICES.put(product, price);
        return price;
    }

    @CacheEvict(cacheNames = "prices", key = "#product")
    public void changed(String product) {}

    @CacheEvict(cacheNames = "prices", allEntries = true)
    public void allChanged() {}

    /** An application that caches by annotations. */
    @Configuration(proxyBeanMethods = false)
    @EnableCaching
    static class Shop {

        @Bean
        Products products() {
            return new Products();
        }
    }
}
