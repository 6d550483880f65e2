package dev.lockstep.spring.internal.cache.common;

import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.cache.RedisCache;

/** Calls the expiry function of a cache. Zero stands for no expiry. */
public final class Expiries {

    private Expiries() {}

    public static Duration of(RedisCache cache, Object key, @Nullable Object value) {
        Duration expiry = cache.getCacheConfiguration().getTtlFunction().getTimeToLive(key, value);
        return expiry == null || expiry.isNegative() ? Duration.ZERO : expiry;
    }

    /** With {@code sync = true}, Spring computes the expiry before the load, without the value. Returns the shorter of both results. */
    public static Duration ofSynchronizedLoad(RedisCache cache, Object key, @Nullable Object value) {
        Duration withValue = of(cache, key, value);
        Duration withoutValue;
        try {
            withoutValue = of(cache, key, null);
        } catch (RuntimeException e) {
            return withValue; // the function needs a value
        }
        boolean shorter = !withoutValue.isZero() && (withValue.isZero() || withoutValue.compareTo(withValue) < 0);
        return shorter ? withoutValue : withValue;
    }
}
