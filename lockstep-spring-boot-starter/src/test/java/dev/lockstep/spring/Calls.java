package dev.lockstep.spring;

import io.lettuce.core.RedisCommandExecutionException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisPipelineException;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.ZSetOperations.TypedTuple;

/** The calls of one comparison in {@link SpringDataIT}, and what each gave, as text that two runs can be compared by. */
final class Calls {

    static final Duration LIMIT = Duration.ofSeconds(20);

    final ConfigurableApplicationContext application;
    final LettuceConnectionFactory factory;
    final StringRedisTemplate template;

    /** Uses the application's other factory, which has other servers. */
    final StringRedisTemplate other;

    final List<String> seen = new ArrayList<>();

    Calls(
            ConfigurableApplicationContext application,
            LettuceConnectionFactory factory,
            LettuceConnectionFactory other) {
        this.application = application;
        this.factory = factory;
        this.template = new StringRedisTemplate(factory);
        this.other = new StringRedisTemplate(other);
    }

    /** Notes the result or the exception. An exception of a call that is not noted fails the comparison. */
    void see(Callable<?> call) {
        try {
            seen.add(text(call.call()));
        } catch (Exception e) {
            seen.add(text(e));
        }
    }

    /** The same for a call without a result. */
    void run(Runnable call) {
        see(() -> {
            call.run();
            return "done";
        });
    }

    void onConnection(Consumer<RedisConnection> calls) {
        try (RedisConnection connection = factory.getConnection()) {
            calls.accept(connection);
        }
    }

    static byte[] b(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static String text(Object result) {
        if (result instanceof RedisPipelineException failure) {
            return "RedisPipelineException " + text(failure.getPipelineResult());
        }
        if (result instanceof Throwable failure) { // Lockstep has messages of its own, but keeps the server's code
            return failure.getClass().getSimpleName()
                    + (NestedExceptionUtils.getMostSpecificCause(failure)
                                    instanceof RedisCommandExecutionException error
                            ? " " + error.getMessage().split(" ")[0]
                            : "");
        }
        if (result instanceof byte[] bytes) {
            return new String(bytes, StandardCharsets.ISO_8859_1);
        }
        if (result instanceof Set<?> set) {
            return set.stream().map(Calls::text).sorted().toList().toString();
        }
        if (result instanceof Collection<?> list) {
            return list.stream().map(Calls::text).toList().toString();
        }
        if (result instanceof TypedTuple<?> tuple) {
            return tuple.getValue() + "=" + tuple.getScore();
        }
        if (result instanceof Map<?, ?> map) {
            return map.entrySet().stream()
                    .collect(
                            Collectors.toMap(e -> text(e.getKey()), e -> text(e.getValue()), (a, b) -> b, TreeMap::new))
                    .toString();
        }
        return String.valueOf(result);
    }
}
