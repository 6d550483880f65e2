package dev.lockstep.spring.cache;

import java.util.Collection;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache;

/** Caches of another kind, which stand beside those in Redis under names of their own. */
public interface NamedCaches {

    /** The cache of this name; null if it is not of this kind. */
    @Nullable
    Cache cache(String name);

    /** The names of the known caches of this kind. */
    Collection<String> names();
}
