package dev.lockstep.spring.internal;

import dev.lockstep.client.Lockstep;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheWriter;

/**
 * A cache as its manager has created it.
 *
 * @param writer one of Spring's, which uses Redis keys as they are
 * @param probe of the application's own writer; null if it has none
 * @param ordinary what the application would get if this were no database cache
 * @param evictor the same without a near cache
 * @param manager the name of the manager's bean
 * @param client of the manager's servers
 * @param isAutoConfigured whether the manager is Spring Boot's
 */
public record CacheDefinition(
        String name,
        RedisCacheConfiguration configuration,
        RedisCacheWriter writer,
        @Nullable WriterProbe probe,
        Supplier<DeferredEvictions> ordinary,
        DeferredEvictions evictor,
        String manager,
        Lockstep client,
        boolean isTransactionAware,
        boolean isAutoConfigured) {}
