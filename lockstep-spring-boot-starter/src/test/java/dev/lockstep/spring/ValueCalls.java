package dev.lockstep.spring;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.springframework.data.domain.Range;
import org.springframework.data.redis.core.ReactiveRedisTemplate;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.data.redis.serializer.RedisSerializationContext;
import org.springframework.data.redis.serializer.RedisSerializer;

/** Values of each usual kind, through templates that block and reactive ones. */
final class ValueCalls {

    private ValueCalls() {}

    static void addTo(Map<String, ThrowingConsumer<Calls>> all) {
        all.put("pop into another slot", calls -> {
            calls.template.opsForList().rightPush("q3", "job");
            calls.see(() -> calls.template.opsForList().rightPopAndLeftPush("q3", "q4", Duration.ofSeconds(1)));
            calls.see(() -> calls.template.opsForList().range("q4", 0, -1));
        });
        all.put("text", calls -> store(calls, RedisSerializer.string(), "Grüße\r\n世界"));
        all.put("empty text", calls -> store(calls, RedisSerializer.string(), ""));
        all.put("long text", calls -> store(calls, RedisSerializer.string(), "0123456789".repeat(10_000)));
        all.put("bytes", calls -> store(calls, RedisSerializer.byteArray(), new byte[] {0, -1, 13, 10}));
        all.put("JSON", calls -> store(calls, RedisSerializer.json(), new HashMap<>(Map.of("price", 1.5))));
        all.put("two factories keep their values apart", calls -> {
            calls.template.opsForValue().set("a", "1");
            calls.see(() -> calls.other.opsForValue().getAndSet("a", "2"));
            calls.see(() -> calls.template.opsForValue().get("a"));
        });
    }

    /** The values for parts that choose their serializer themselves. */
    static List<Object> usual() {
        return List.of("Grüße", "", new byte[] {0, -1}, new HashMap<>(Map.of("price", 1.5)));
    }

    static <V> RedisTemplate<String, V> template(Calls calls, RedisSerializer<V> values) {
        RedisTemplate<String, V> template = new RedisTemplate<>();
        template.setConnectionFactory(calls.factory);
        template.setDefaultSerializer(values);
        template.setKeySerializer(RedisSerializer.string());
        template.setHashKeySerializer(RedisSerializer.string());
        template.afterPropertiesSet();
        return template;
    }

    static <V> ReactiveRedisTemplate<String, V> reactive(Calls calls, RedisSerializer<V> values) {
        return new ReactiveRedisTemplate<>(
                calls.factory,
                RedisSerializationContext.<String, V>newSerializationContext(RedisSerializer.string())
                        .value(values)
                        .hashValue(values)
                        .build());
    }

    private static <V> void store(Calls calls, RedisSerializer<V> serializer, V value) {
        var t = template(calls, serializer);
        t.opsForValue().set("a", value);
        t.opsForHash().put("h", "f", value);
        t.opsForStream().add("x", Map.of("f", value));
        calls.see(() -> t.opsForValue().multiGet(List.of("a", "none")));
        calls.see(() -> t.opsForHash().entries("h"));
        calls.see(() -> t.opsForStream().range("x", Range.unbounded()).get(0).getValue());

        var r = reactive(calls, serializer);
        Stream.of(
                        r.opsForValue().get("a"),
                        r.opsForValue().get("none"),
                        r.opsForValue().get("h"),
                        r.opsForValue().multiGet(List.of("a", "none")),
                        r.opsForHash().values("h").collectList(),
                        r.opsForList().rightPush("l", value),
                        r.opsForList().leftPop("l", Duration.ofSeconds(1)),
                        r.opsForStream()
                                .range("x", Range.unbounded())
                                .map(entry -> entry.getValue())
                                .collectList(),
                        r.scan().sort().collectList())
                .forEach(call -> calls.see(() -> call.block(Calls.LIMIT)));
    }
}
