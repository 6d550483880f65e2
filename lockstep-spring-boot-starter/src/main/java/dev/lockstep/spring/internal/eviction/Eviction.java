package dev.lockstep.spring.internal.eviction;

import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.ReadThrough;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An eviction from a database cache (a Spring cache that is kept consistent with a database). Its keys are computed when it is requested,
 * since the key prefix may depend on the thread's tenant, which may have changed by the commit.
 *
 * @param namespaces the key prefixes to evict from; several during a migration between Redis key formats
 * @param keys the key in each of those formats; null to clear the namespaces
 * @param plainEviction removes the entry of Spring's ordinary cache of the same name; null if no process reads that cache
 */
public record Eviction(
        List<Namespace> namespaces,
        @Nullable List<Object> keys,
        @Nullable Runnable plainEviction) {

    public void addTo(Changes changes, ReadThrough<Object, Object> readThrough) {
        for (Namespace namespace : namespaces) {
            if (keys == null) {
                changes.addAll(readThrough.in(namespace));
            } else {
                changes.add(readThrough.in(namespace), keys);
            }
        }
    }
}
