package com.example;

import jakarta.servlet.http.HttpSession;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;
import org.springframework.session.data.redis.config.annotation.web.http.EnableRedisHttpSession;
import org.springframework.stereotype.Component;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** An application that knows nothing of Lockstep. */
@SpringBootApplication
@EnableCaching
@EnableRedisHttpSession
public class Shop {

    final List<String> news = new CopyOnWriteArrayList<>();

    public static void main(String[] arguments) {
        SpringApplication.run(Shop.class, arguments);
    }

    @Bean
    RedisMessageListenerContainer listeners(RedisConnectionFactory factory) {
        RedisMessageListenerContainer container = new RedisMessageListenerContainer();
        container.setConnectionFactory(factory);
        container.addMessageListener((message, pattern) -> news.add(message.toString()), new ChannelTopic("news"));
        return container;
    }

    @Component
    public static class Prices {

        private final AtomicInteger asked = new AtomicInteger();
        private final Map<String, String> stock = new ConcurrentHashMap<>();

        @Cacheable("prices")
        public String of(String product) {
            asked.incrementAndGet();
            return "2.50";
        }

        @CachePut(cacheNames = "stock", key = "#product")
        public String count(String product, String pieces) {
            stock.put(product, pieces);
            return pieces;
        }

        @Cacheable(cacheNames = "stock", sync = true)
        public CompletableFuture<String> stockOf(String product) {
            return CompletableFuture.supplyAsync(() -> stock.get(product));
        }

        @CacheEvict(cacheNames = "stock", allEntries = true)
        public void sellOut() {
            stock.replaceAll((product, pieces) -> "none");
        }

        public int asked() {
            return asked.get();
        }
    }

    @RestController
    public static class Visits {

        @PostMapping("/visits")
        public int visit(HttpSession session) {
            int visits = session.getAttribute("visits") instanceof Integer before ? before + 1 : 1;
            session.setAttribute("visits", visits);
            return visits;
        }
    }
}
