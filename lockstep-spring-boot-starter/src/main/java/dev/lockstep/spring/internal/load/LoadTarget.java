package dev.lockstep.spring.internal.load;

import dev.lockstep.spring.internal.group.CacheGroup;
import dev.lockstep.spring.internal.group.KeyResolver;
import dev.lockstep.spring.internal.key.ResolvedKey;
import dev.lockstep.spring.internal.key.SpringCacheFormat;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** The cache that a load fills. */
public record LoadTarget(CacheGroup group, String name, KeyResolver resolver) {

    Duration expiryOf(ResolvedKey key, @Nullable Object value, boolean synchronizedLoad) {
        SpringCacheFormat springFormat = resolver.springFormat();
        return value == null && !springFormat.isAllowNullValues()
                ? Duration.ZERO
                : springFormat.expiryOf(key.original(), value, synchronizedLoad);
    }
}
