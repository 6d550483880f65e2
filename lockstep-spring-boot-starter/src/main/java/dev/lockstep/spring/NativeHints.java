package dev.lockstep.spring;

import dev.lockstep.spring.internal.reflect.PrivateField;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.api.reactive.RedisReactiveCommands;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.lettuce.core.pubsub.api.reactive.RedisPubSubReactiveCommands;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.data.redis.connection.RedisHyperLogLogCommands;
import org.springframework.data.redis.connection.RedisKeyCommands;
import org.springframework.data.redis.connection.RedisListCommands;
import org.springframework.data.redis.connection.RedisServerCommands;
import org.springframework.data.redis.connection.RedisSetCommands;
import org.springframework.data.redis.connection.RedisStreamCommands;
import org.springframework.data.redis.connection.RedisStringCommands;
import org.springframework.data.redis.connection.RedisZSetCommands;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Registers the starter's dynamic proxies and reflective access for native images. */
final class NativeHints implements RuntimeHintsRegistrar {

    private static final List<Class<?>> PROXIED_INTERFACES = List.of(
            StatefulRedisConnection.class,
            StatefulRedisPubSubConnection.class,
            RedisPubSubReactiveCommands.class,
            LettuceClientConfiguration.class,
            RedisAsyncCommands.class,
            RedisReactiveCommands.class,
            RedisServerCommands.class,
            RedisStreamCommands.class,
            RedisKeyCommands.class,
            RedisStringCommands.class,
            RedisListCommands.class,
            RedisSetCommands.class,
            RedisZSetCommands.class,
            RedisHyperLogLogCommands.class);

    @Override
    public void registerHints(RuntimeHints hints, @Nullable ClassLoader loader) {
        for (Class<?> type : PROXIED_INTERFACES) {
            hints.proxies().registerJdkProxy(type);
            hints.reflection().registerType(type, MemberCategory.INVOKE_PUBLIC_METHODS);
        }
        hints.resources().registerPattern("dev/lockstep/topology/messages.properties");
        hints.reflection()
                .registerType(
                        LettuceConnectionFactory.class,
                        type -> type.withField(PrivateField.FACTORY_CONFIGURATION.fieldName()));
    }
}
