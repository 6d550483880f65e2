package dev.lockstep.spring.internal.database.load;

import dev.lockstep.spring.internal.database.key.ResolvedKey;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache;
import org.springframework.cache.support.SimpleValueWrapper;

/**
 * An entry of a database cache, as the running load of another key of that database sees it. The value in Redis may be older than that
 * load's lookup, and would outlive its eviction inside the load's result. So the entry starts empty, and lasts only as long as the load.
 *
 * @param id the entry's key among the nested results of the outer load
 */
public record NestedEntry(PendingLoad outer, LoadTarget cache, Object id) {

    /** Null unless this thread is running a load from the cache's database. */
    @SuppressWarnings("ReferenceEquality")
    public static @Nullable NestedEntry of(LoadTarget cache, ResolvedKey key) {
        for (PendingLoad load : CachedCall.runningLoads()) {
            if (load.source == cache.group().source()) {
                return new NestedEntry(load, cache, List.of(key.namespace(), key.text()));
            }
        }
        return null;
    }

    /** Call it for each eviction, since a load may change rows after all. */
    public static void forgetAll() {
        CachedCall.runningLoads().forEach(load -> load.nestedResults.clear());
    }

    /** Each caller gets its own copy, as from Redis. */
    public Cache.@Nullable ValueWrapper get() {
        if (outer.nestedResults.get(id) instanceof Optional<?> encoded) {
            return new SimpleValueWrapper(
                    encoded.map(bytes -> cache.resolver().springFormat().decode((byte[]) bytes))
                            .orElse(null));
        }
        outer.rememberNested(id, null);
        return null;
    }

    /** Whether a put of this entry stores what was loaded after a miss. */
    public boolean wasMissed() {
        return outer.nestedResults.containsKey(id) && outer.nestedResults.get(id) == null;
    }

    public void put(@Nullable Object value) {
        outer.rememberNested(id, Optional.ofNullable(value).map(cache.resolver().springFormat()::encode));
    }
}
