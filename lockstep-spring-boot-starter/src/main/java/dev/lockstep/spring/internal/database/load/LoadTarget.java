package dev.lockstep.spring.internal.database.load;

import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.group.KeyResolver;
import dev.lockstep.spring.internal.database.key.ResolvedKey;
import dev.lockstep.spring.internal.database.key.SpringCacheFormat;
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
