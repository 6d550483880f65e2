package com.example.pair;

import java.util.List;
import java.util.Objects;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.ApplicationArguments;
import org.springframework.boot.ApplicationRunner;
import org.springframework.data.redis.core.RedisOperations;
import org.springframework.data.redis.core.SessionCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** Pages that use {@code RedisTemplate}, and one that uses no Redis. */
@RestController
class StockController implements ApplicationRunner {

    private static final RedisScript<Long> RATE_LIMITER = RedisScript.of("""
            local calls = redis.call('INCR', KEYS[1])
            if calls == 1 then redis.call('EXPIRE', KEYS[1], 600) end
            return calls
            """, Long.class);

    private final StringRedisTemplate redis;
    private final String application;

    StockController(StringRedisTemplate redis, @Value("${spring.application.name}") String application) {
        this.redis = redis;
        this.application = application;
    }

    private String key(String kind, int item) {
        return application + ":" + kind + ":{" + item + "}";
    }

    @Override
    public void run(ApplicationArguments arguments) {
        for (int item = 0; item < ShopApplication.ITEMS; item++) {
            redis.opsForValue().set(key("description", item), "Product " + item);
        }
    }

    @GetMapping("/about")
    String about() {
        return "A shop";
    }

    @GetMapping("/description")
    String description(@RequestParam int item) {
        return Objects.requireNonNull(redis.opsForValue().get(key("description", item)));
    }

    /** No product has a discount. */
    @GetMapping("/discount")
    boolean hasDiscount(@RequestParam int item) {
        return redis.opsForValue().get(key("discount", item)) != null;
    }

    @PostMapping("/quota")
    Long consumeQuota(@RequestParam int item) {
        return redis.execute(RATE_LIMITER, List.of(key("quota", item)));
    }

    @GetMapping("/quota")
    String quota(@RequestParam int item) {
        return Objects.requireNonNullElse(redis.opsForValue().get(key("quota", item)), "0");
    }

    @PostMapping("/reservations")
    List<Object> reserve(@RequestParam int item) {
        return redis.execute(new SessionCallback<List<Object>>() {
            @Override
            public <K, V> List<Object> execute(RedisOperations<K, V> operations) {
                operations.multi();
                redis.opsForValue().decrement(key("stock", item));
                redis.opsForValue().increment(key("reserved", item));
                return operations.exec();
            }
        });
    }
}
