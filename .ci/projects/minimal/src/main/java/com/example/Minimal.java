package com.example;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cache.Cache;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.data.redis.cache.RedisCacheManager;

/** Writes one cache entry, and prints it. */
@SpringBootApplication
@EnableCaching
public class Minimal {

    public static void main(String[] arguments) {
        try (var application = SpringApplication.run(Minimal.class, arguments)) {
            Cache prices = application.getBean(RedisCacheManager.class).getCache("prices");
            prices.put(17, 80);
            System.out.println("Cached: " + prices.get(17, Integer.class));
        }
    }
}
