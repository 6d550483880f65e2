package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.spring.internal.cache.LockstepCacheAutoConfiguration;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.cache.autoconfigure.CacheAutoConfiguration;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/** An application with a template, a cache and a near cache, which knows Redis by one address. */
final class Storefront {

    final StringRedisTemplate redis;
    final Prices prices;
    private final ApplicationContext application;

    Storefront(ApplicationContext application) {
        this.application = application;
        redis = application.getBean(StringRedisTemplate.class);
        prices = application.getBean(Prices.class);
    }

    /** Its caches hide no failure. */
    static ApplicationContextRunner at(int port) {
        return Applications.runner()
                .withConfiguration(
                        AutoConfigurations.of(CacheAutoConfiguration.class, LockstepCacheAutoConfiguration.class))
                .withUserConfiguration(Caching.class)
                .withPropertyValues(
                        "spring.data.redis.host=127.0.0.1",
                        "spring.data.redis.port=" + port,
                        "lockstep.near-cache.prices.entries=100",
                        "lockstep.caching.on-failure=fail");
    }

    static ApplicationContextRunner listeningAt(int port) {
        return at(port).withUserConfiguration(Listening.class);
    }

    static void soon(String what, Callable<Boolean> condition) {
        await(what)
                .pollInSameThread()
                .pollInterval(Duration.ofMillis(20))
                .atMost(Duration.ofSeconds(60))
                .until(condition);
    }

    Health health() {
        return application.getBean(HealthIndicator.class).health();
    }

    void readsAndWrites() {
        String value = UUID.randomUUID().toString();
        redis.opsForValue().set("greeting", value);
        assertThat(redis.opsForValue().get("greeting")).isEqualTo(value);

        prices.change("apple", value);
        soon("the new price", () -> prices.of("apple").equals(value));
        soon("a cached price", () -> {
            prices.changeUnnoticed("apple", UUID.randomUUID().toString());
            String first = prices.of("apple");
            prices.changeUnnoticed("apple", UUID.randomUUID().toString());
            return prices.of("apple").equals(first);
        });
        soon("health", () -> health().getStatus().equals(Status.UP));
        assertThat(health().getDetails().toString()).doesNotContain("null");
    }

    void hears() {
        String message = UUID.randomUUID().toString();
        Set<String> heard = application.getBean(Listening.class).heard;
        soon("a message", () -> {
            redis.convertAndSend("news", message);
            return heard.contains(message);
        });
    }

    /** The near cache answers, and learns that somebody else has deleted the entry. */
    void keepsPricesNear(Runnable deletion) {
        SimpleMeterRegistry meters = new SimpleMeterRegistry();
        application.getBeansOfType(MeterBinder.class).values().forEach(binder -> binder.bindTo(meters));
        Callable<Double> hits = () -> meters.get("lockstep.near.cache.reads")
                .tag("result", "hit")
                .functionCounter()
                .count();
        soon("a hit in the near cache", () -> {
            String known = prices.of("pear");
            double before = hits.call();
            return prices.of("pear").equals(known) && hits.call() > before;
        });
        String price = UUID.randomUUID().toString();
        prices.changeUnnoticed("pear", price);
        deletion.run();
        soon("the new price", () -> prices.of("pear").equals(price));
    }

    /** Has the prices in a map, as a database would. */
    static class Prices {

        private final Map<String, String> stored = new ConcurrentHashMap<>();

        @Cacheable("prices")
        public String of(String product) {
            return stored.getOrDefault(product, "free");
        }

        @CacheEvict(cacheNames = "prices", key = "#p0")
        public void change(String product, String price) {
            stored.put(product, price);
        }

        public void changeUnnoticed(String product, String price) {
            stored.put(product, price);
        }

        @CacheEvict(cacheNames = "prices", allEntries = true)
        public void allChanged() {}
    }

    /** The caches. */
    @Configuration(proxyBeanMethods = false)
    @EnableCaching
    static class Caching {

        @Bean
        Prices prices() {
            return new Prices();
        }
    }

    /** The listener. */
    @Configuration(proxyBeanMethods = false)
    static class Listening {

        final Set<String> heard = ConcurrentHashMap.newKeySet();

        @Bean
        RedisMessageListenerContainer listeners(RedisConnectionFactory factory) {
            RedisMessageListenerContainer container = new RedisMessageListenerContainer();
            container.setConnectionFactory(factory);
            container.addMessageListener((message, pattern) -> heard.add(message.toString()), new ChannelTopic("news"));
            return container;
        }
    }
}
