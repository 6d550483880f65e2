package com.example.catalog;

import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** Uses Redis in three ways: for a cache, a lock and a counter. */
@RestController
class CatalogController {

    private final Prices prices;
    private final RedissonClient redisson;
    private final StringRedisTemplate redis;

    CatalogController(Prices prices, RedissonClient redisson, StringRedisTemplate redis) {
        this.prices = prices;
        this.redisson = redisson;
        this.redis = redis;
    }

    @GetMapping("/prices/{id}")
    String price(@PathVariable int id, @RequestParam(defaultValue = "0") int delaySeconds) {
        return prices.find(id, delaySeconds) + "\n";
    }

    @PostMapping("/prices/{id}")
    void updatePrice(@PathVariable int id, @RequestParam int price) {
        RLock lock = redisson.getLock("catalog:lock:" + id);
        lock.lock();
        try {
            prices.update(id, price);
        } finally {
            lock.unlock();
        }
    }

    @GetMapping("/visits")
    String visits() {
        return redis.opsForValue().get("catalog:visits") + "\n";
    }

    @PostMapping("/visits")
    String countVisit() {
        return redis.opsForValue().increment("catalog:visits") + "\n";
    }
}
