package dev.lockstep.spring.internal.database.key;

import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.spring.internal.cache.common.CacheDefinition;
import dev.lockstep.spring.internal.cache.common.DeferredEvictions;
import dev.lockstep.spring.internal.cache.common.Expiries;
import dev.lockstep.spring.internal.cache.common.ImmutableTypes;
import dev.lockstep.spring.internal.cache.common.PinnedKeyCache;
import dev.lockstep.spring.internal.connection.CacheWrite;
import dev.lockstep.spring.internal.connection.WriterProbe;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.util.ByteUtils;

/**
 * Exposes how Spring's ordinary {@link RedisCache} builds keys, serializes values and computes expiries, so that the database cache that
 * replaces it can do the same. Also evicts the ordinary cache's entries.
 */
public final class SpringCacheFormat extends RedisCache implements ValueCodec<Object>, DeferredEvictions {

    public static final Duration MAX_EXPIRY = Duration.ofDays(365);

    /** Reveals how the application's custom writer changes keys and values; null with Spring's writer. */
    private final @Nullable WriterProbe probe;

    /** Null until the probe has determined it. */
    private volatile @Nullable Boolean writerTransformsValues;

    public SpringCacheFormat(CacheDefinition definition) {
        super(definition.name(), definition.writer(), definition.configuration());
        probe = definition.probe();
    }

    /** The key as Spring converts it to a string, without the prefix. */
    public String textOf(Object key) {
        return convertKey(key);
    }

    /** The calling thread's key prefix. */
    public String prefix() {
        return createCacheKey("");
    }

    /** The final Redis key, including anything that the application's custom writer adds, such as a tenant. */
    public byte[] redisKeyOf(String prefixedKey) {
        byte[] key = serializeCacheKey(prefixedKey);
        return probe == null ? key : Objects.requireNonNullElse(probe.redisKey(key), key);
    }

    /** Whether the application's own writer would store this thread's values in a way that a database cache cannot reproduce. */
    public boolean isWriterOpaque() {
        if (probe == null) {
            return false;
        }
        boolean readsByPlainGet = probe.redisKey(serializeCacheKey(prefix())) != null;
        if (!readsByPlainGet) {
            return true;
        }
        Boolean transforms = writerTransformsValues;
        if (transforms == null) {
            transforms = probe.transformsValues();
            writerTransformsValues = transforms;
        }
        return transforms;
    }

    public boolean writerRewrites(String prefix) {
        return probe != null && !Arrays.equals(redisKeyOf(prefix), serializeCacheKey(prefix));
    }

    /** Whether the key has an asterisk, which a custom writer may treat as a wildcard when it evicts. */
    public boolean mayBePattern(Object key) {
        return probe != null && textOf(key).contains("*");
    }

    /** Compares a value from the cache with a newly loaded one, which first goes through the same serialization round trip. */
    @SuppressWarnings("ReferenceEquality")
    public boolean hasSameEncoding(@Nullable Object cached, @Nullable Object loaded) {
        if (cached == null || loaded == null) {
            return cached == loaded;
        }
        return Arrays.equals(encode(cached), encode(decode(encode(loaded))));
    }

    /** The TTL that Spring would give this value, which may differ with {@code sync = true}. No TTL becomes {@link #MAX_EXPIRY}. */
    public Duration expiryOf(Object key, @Nullable Object value, boolean synchronizedLoad) {
        Duration expiry =
                synchronizedLoad ? Expiries.ofSynchronizedLoad(this, key, value) : Expiries.of(this, key, value);
        return expiry.isZero() || expiry.compareTo(MAX_EXPIRY) > 0 ? MAX_EXPIRY : expiry;
    }

    /** The configured TTL if it is fixed, else the maximum. Never calls a custom TTL function, which may need a real key or a tenant. */
    public Duration maxExpiry() {
        Class<?> fixedTtlClass = RedisCacheWriter.TtlFunction.persistent().getClass(); // Spring's is not public
        boolean isFixed = fixedTtlClass.isInstance(getCacheConfiguration().getTtlFunction());
        return isFixed ? expiryOf(getName(), /* value= */ null, /* synchronizedLoad= */ false) : MAX_EXPIRY;
    }

    /** Computes the Redis key now, while the tenant is known, and returns an action that evicts it. A null key clears the cache. */
    @Override
    public Runnable prepareEviction(@Nullable Object key) {
        byte[] redisKey = redisKeyOf(createCacheKey(key == null ? "*" : key));
        return new PlainEviction(this, ByteBuffer.wrap(redisKey), /* isPattern= */ key == null);
    }

    /** A record with a ByteBuffer, so that evictions of the same key are equal, and a transaction runs only one of them. */
    private record PlainEviction(RedisCache cache, ByteBuffer redisKey, boolean isPattern) implements Runnable {
        @Override
        public void run() {
            PinnedKeyCache pinned = new PinnedKeyCache(cache, ByteUtils.getBytes(redisKey));
            CacheWrite.deletion(/* filter= */ null).run(isPattern ? pinned::clear : pinned::evictPinnedKey);
        }
    }

    /** Only immutable values may be shared between callers. With Spring's cache, each caller gets its own object and may modify it. */
    @Override
    public boolean isShareable(Object value) {
        return ImmutableTypes.isImmutable(value.getClass());
    }

    @Override
    public byte[] encode(Object value) {
        return serializeCacheValue(value);
    }

    @Override
    public Object decode(byte[] bytes) {
        Object value = deserializeCacheValue(bytes);
        if (value == null) {
            throw new IllegalArgumentException("The cache's serializer returned null for a stored value");
        }
        return value;
    }
}
