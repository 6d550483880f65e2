package dev.lockstep.spring.internal.cache.common;

import org.springframework.data.redis.cache.RedisCache;

/** Runs Spring's own cache operations on a Redis key or pattern that was computed earlier, whichever key they are given. */
public final class PinnedKeyCache extends RedisCache {

    private final byte[] redisKey;

    public PinnedKeyCache(RedisCache cache, byte[] redisKey) {
        super(cache.getName(), cache.getNativeCache(), cache.getCacheConfiguration());
        this.redisKey = redisKey;
    }

    public void evictPinnedKey() {
        evict("");
    }

    @Override
    protected String createCacheKey(Object key) {
        return "";
    }

    @Override
    protected byte[] serializeCacheKey(String cacheKey) {
        return redisKey;
    }

    /** Whether the pattern that clears a cache has a star in its prefix, beside the one that stands for the key. */
    public static boolean hasWildcardPrefix(String pattern) {
        return pattern.indexOf('*') != pattern.lastIndexOf('*');
    }
}
