package dev.lockstep.spring.internal.cache.common;

import dev.lockstep.client.Lockstep;
import dev.lockstep.spring.internal.connection.KeyCommandListener;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.CacheManager;
import org.springframework.cache.interceptor.CacheOperation;

/** Gives database caches access to the application's extended cache managers. */
public interface ExtendedManagers {

    /**
     * Why no manager was extended; null if at least one was. Unless this is null, only {@link #operations} and {@link #managerOf} may be
     * called.
     */
    @Nullable
    String inactiveReason();

    /** Describes the cache that a manager would create for this name, without registering it. */
    CacheDefinition define(String name);

    Lockstep defaultClient();

    /** How long an eviction waits for Redis before it is deferred. */
    Duration evictionTimeout();

    /** Whether the default manager is Spring Boot's. */
    boolean isAutoConfigured();

    /** The annotated operations by cache name. Call it only after all singletons are created. */
    Map<String, List<CacheOperation>> operations();

    /** The manager that an annotation uses; null if it has a resolver, whose choice is known only in a call. */
    @Nullable
    CacheManager managerOf(CacheOperation operation);

    /** Listens on the default manager's connection factory. */
    void setKeyCommandListener(KeyCommandListener listener);
}
