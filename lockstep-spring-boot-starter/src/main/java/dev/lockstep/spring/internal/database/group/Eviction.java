package dev.lockstep.spring.internal.database.group;

import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.ReadThrough;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An eviction from a database cache. Its keys are computed when it is requested, since the key prefix may depend on the thread's tenant,
 * which may have changed by the commit.
 *
 * @param namespaces the key prefixes to evict from
 * @param keys the keys to evict, or {@link #ALL_KEYS}
 * @param plainEviction removes the entry of Spring's ordinary cache of the same name; null if no process reads that cache
 */
public record Eviction(
        CacheGroup group,
        String cacheName,
        List<Namespace> namespaces,
        @Nullable List<Object> keys,
        @Nullable Runnable plainEviction) {

    /** In place of a list of keys, this clears the namespaces. */
    public static final @Nullable List<Object> ALL_KEYS = null;

    private static final Logger log = LoggerFactory.getLogger(Eviction.class);

    public void addTo(Changes changes, ReadThrough<Object, Object> readThrough) {
        for (Namespace namespace : namespaces) {
            if (keys == null) {
                changes.addAll(readThrough.in(namespace));
            } else {
                changes.add(readThrough.in(namespace), keys);
            }
        }
    }

    public Changes toChanges() {
        Changes changes = new Changes();
        addTo(changes, group.readThrough());
        return changes;
    }

    /** Only one key of one namespace, or the whole namespace if the key is null. */
    Eviction restrictTo(Namespace namespace, @Nullable Object key) {
        return new Eviction(group, cacheName, List.of(namespace), key == null ? ALL_KEYS : List.of(key), null);
    }

    /** Only the part that evicts from Spring's ordinary cache. */
    public Eviction plainPart() {
        return new Eviction(group, cacheName, List.of(), null, plainEviction);
    }

    /** Removes the entry from Spring's ordinary cache, which processes that have not switched yet still read. Does not throw. */
    public void evictPlain() {
        try {
            if (plainEviction != null) {
                plainEviction.run();
            }
        } catch (RuntimeException e) {
            logFailure(e);
        }
    }

    public void logFailure(Throwable cause) {
        log.error("Cannot evict an entry of the cache '{}'; it may be stale until it expires", cacheName, cause);
    }
}
