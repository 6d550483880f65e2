package dev.lockstep.spring.internal.cache;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.spring.internal.cache.ordinary.WriterParts;
import dev.lockstep.spring.internal.connection.InterfaceProxy;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Primary;
import org.springframework.data.redis.cache.BatchStrategies;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** An application's own cache managers, one for each kind of cache writer. */
class Writers {

    @Bean
    @Primary
    RedisCacheManager standard(RedisConnectionFactory factory) {
        return RedisCacheManager.create(factory);
    }

    @Bean
    RedisCacheManager locking(RedisConnectionFactory factory) {
        return RedisCacheManager.builder(RedisCacheWriter.lockingRedisCacheWriter(factory, BatchStrategies.scan(1000)))
                .build();
    }

    /** Counts the puts of each entry under a key of its own. */
    @Bean
    RedisCacheManager counting(RedisConnectionFactory factory) {
        RedisCacheWriter standard = blocking(factory);
        return managerOf((proxy, method, arguments) -> {
            Object result = InterfaceProxy.invokeOn(standard, method, arguments);
            if (method.getName().equals("put")) {
                try (RedisConnection connection = factory.getConnection()) {
                    connection.stringCommands().incr(prefixed("puts:", arguments[1]));
                }
            }
            return result;
        });
    }

    /** Adds a prefix to each key. */
    @Bean
    RedisCacheManager prefixing(RedisConnectionFactory factory) {
        RedisCacheWriter standard = blocking(factory);
        return managerOf((proxy, method, arguments) -> {
            if (arguments != null && arguments.length > 1 && arguments[1] instanceof byte[]) {
                arguments[1] = prefixed("tenant:", arguments[1]);
            }
            return InterfaceProxy.invokeOn(standard, method, arguments);
        });
    }

    /** Spring's writer, which since Spring Data 4 would write in the background. */
    private static RedisCacheWriter blocking(RedisConnectionFactory factory) {
        return WriterParts.of(RedisCacheWriter.nonLockingRedisCacheWriter(factory))
                .writer();
    }

    private static RedisCacheManager managerOf(InvocationHandler writer) {
        Class<?>[] types = {RedisCacheWriter.class};
        return RedisCacheManager.builder(
                        (RedisCacheWriter) Proxy.newProxyInstance(Writers.class.getClassLoader(), types, writer))
                .build();
    }

    private static byte[] prefixed(String prefix, Object key) {
        return (prefix + new String((byte[]) key, UTF_8)).getBytes(UTF_8);
    }
}
