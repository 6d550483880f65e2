package dev.lockstep.spring.internal.cache;

import java.util.Collection;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache;

/**
 * A bean that contributes additional caches to the auto-configured cache manager. They take precedence over Redis caches of the same name.
 */
public interface NamedCaches {

    /** The cache of this name; null if this bean does not provide it. */
    @Nullable
    Cache cache(String name);

    /** The names of the caches that this bean is known to provide. */
    Collection<String> names();
}
