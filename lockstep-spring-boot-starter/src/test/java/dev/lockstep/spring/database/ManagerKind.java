package dev.lockstep.spring.database;

import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.Tenant;
import dev.lockstep.spring.internal.cache.common.PinnedKeyCache;
import dev.lockstep.spring.internal.support.reflect.StandardWriter;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.support.CompositeCacheManager;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.util.StringUtils;

/** The shapes of cache manager that applications have. */
enum ManagerKind {
    /** Made by Spring Boot. */
    AUTO_CONFIGURED,
    PLAIN,
    TRANSACTION_AWARE,
    OPTIONS_IN_NAME,
    TENANT_IN_NAME,
    DECORATING,
    OWN_WRITER,
    TENANT_IN_WRITER,
    WITHIN_COMPOSITE;

    CacheManager create(RedisConnectionFactory factory, Map<String, RedisCacheConfiguration> configurations) {
        RedisCacheWriter writer = switch (this) {
            case OWN_WRITER -> new Writer(factory, () -> "", false).asCacheWriter();
            case TENANT_IN_WRITER ->
                new Writer(factory, () -> Tenant.current().isEmpty() ? "" : Tenant.current() + "/", false)
                        .asCacheWriter();
            default -> standardWriter(factory);
        };
        RedisCacheConfiguration defaults = RedisCacheConfiguration.defaultCacheConfig();
        RedisCacheManager manager = switch (this) {
            case OPTIONS_IN_NAME, TENANT_IN_NAME ->
                new Renaming(writer, name -> configurations.getOrDefault(name, defaults), this == TENANT_IN_NAME);
            case DECORATING ->
                new RedisCacheManager(writer, defaults, configurations) {
                    @Override
                    protected Cache decorateCache(Cache cache) {
                        return super.decorateCache((Cache) new ProxyFactory(cache).getProxy());
                    }
                };
            default -> new RedisCacheManager(writer, defaults, configurations);
        };
        manager.setTransactionAware(this == TRANSACTION_AWARE);
        manager.afterPropertiesSet();
        return this == WITHIN_COMPOSITE ? new CompositeCacheManager(manager) : manager;
    }

    /** Plain Spring is the reference for what a read returns, so its writes must have arrived by then. */
    static RedisCacheWriter standardWriter(RedisConnectionFactory factory) {
        return factory instanceof LockstepConnectionFactory
                ? RedisCacheWriter.nonLockingRedisCacheWriter(factory)
                : synchronousWriter(factory);
    }

    /** As {@code immediateWrites()}, which Spring Data Redis 3 lacks. */
    private static RedisCacheWriter synchronousWriter(RedisConnectionFactory factory) {
        return new StandardWriter(RedisCacheWriter.nonLockingRedisCacheWriter(factory)).synchronous();
    }

    /** Appends the tenant to a name, and reads an expiry in minutes from one such as {@code user#30}. */
    static final class Renaming extends RedisCacheManager {
        private static final Pattern NAME = Pattern.compile("([^#:]+)(?:#(\\d*))?(.*)");

        private final Function<String, RedisCacheConfiguration> configurations;
        private final boolean appendsTenant;

        Renaming(
                RedisCacheWriter writer,
                Function<String, RedisCacheConfiguration> configurations,
                boolean appendsTenant) {
            super(writer, RedisCacheConfiguration.defaultCacheConfig());
            this.configurations = configurations;
            this.appendsTenant = appendsTenant;
        }

        @Override
        public Cache getCache(String name) {
            return super.getCache(appendsTenant && !Tenant.current().isEmpty() ? name + ":" + Tenant.current() : name);
        }

        @Override
        protected RedisCache createRedisCache(String name, RedisCacheConfiguration unused) {
            MatchResult parts = NAME.matcher(name).results().findFirst().orElseThrow();
            RedisCacheConfiguration configuration = configurations.apply(parts.group(1));
            if (StringUtils.hasLength(parts.group(2))) {
                configuration = configuration.entryTtl(Duration.ofMinutes(Long.parseLong(parts.group(2))));
            }
            return super.createRedisCache(parts.group(1) + parts.group(3), configuration);
        }
    }

    /** Evicts by patterns that end with {@code -*}, and may prefix keys or encode values. A proxy, since the interface varies by release. */
    static final class Writer implements InvocationHandler {

        private final RedisCacheWriter delegate;
        private final Supplier<String> prefix;
        private final boolean encodes;

        Writer(RedisConnectionFactory factory, Supplier<String> prefix, boolean encodes) {
            this.delegate = synchronousWriter(factory);
            this.prefix = prefix;
            this.encodes = encodes;
        }

        RedisCacheWriter asCacheWriter() {
            return (RedisCacheWriter) Proxy.newProxyInstance(
                    Writer.class.getClassLoader(), new Class<?>[] {RedisCacheWriter.class}, this);
        }

        @Override
        public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {

            if (arguments != null && arguments.length > 1 && arguments[1] instanceof byte[] key) {
                String text = prefix.get() + new String(key, StandardCharsets.UTF_8);
                arguments[1] = text.getBytes(StandardCharsets.UTF_8);
                if (text.endsWith("-*") && List.of("remove", "evict").contains(method.getName())) {
                    new PinnedKeyCache(
                                    new RedisCache("", delegate, RedisCacheConfiguration.defaultCacheConfig()) {},
                                    (byte[]) arguments[1])
                            .invalidate();
                    return null;
                }
            }
            if (encodes && method.getName().equals("put")) {
                arguments[2] = Base64.getEncoder().encode((byte[]) arguments[2]);
            }
            Object result = AopUtils.invokeJoinpointUsingReflection(delegate, method, arguments);
            return encodes && result instanceof byte[] value
                    ? Base64.getDecoder().decode(value)
                    : result;
        }
    }
}
