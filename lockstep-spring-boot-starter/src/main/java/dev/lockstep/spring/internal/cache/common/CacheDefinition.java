package dev.lockstep.spring.internal.cache.common;

import dev.lockstep.client.Lockstep;
import dev.lockstep.spring.internal.connection.WriterProbe;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheWriter;

/**
 * Describes a Spring cache as its manager created it, so that a database cache can replace it.
 *
 * @param writer a standard Spring writer, which does not rewrite Redis keys
 * @param probe inspects the application's custom writer; null if there is none
 * @param ordinaryCache the cache that the application would otherwise get, which serves reads during a migration
 * @param evictor the same without a near cache, which evicts entries in Spring's format
 * @param managerName the manager's bean name
 * @param client the client of the manager's connection factory
 * @param isAutoConfigured whether the manager is Spring Boot's
 */
public record CacheDefinition(
        String name,
        RedisCacheConfiguration configuration,
        RedisCacheWriter writer,
        @Nullable WriterProbe probe,
        Supplier<DeferredEvictions> ordinaryCache,
        DeferredEvictions evictor,
        String managerName,
        Lockstep client,
        boolean isTransactionAware,
        boolean isAutoConfigured) {}
