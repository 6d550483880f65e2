package dev.lockstep.spring.database;

import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.ReadThrough;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An eviction from a database cache, whose Redis keys were computed when it was requested. At the commit, the thread may serve another
 * tenant, or none.
 *
 * @param namespaces one for each Redis key layout that some process may read; several during a rollout
 * @param keys the key in each layout; null to clear the namespaces
 * @param plainEviction removes the entry of Spring's ordinary cache of that name; null if no process reads that
 */
record Eviction(
        List<Namespace> namespaces,
        @Nullable List<Object> keys,
        @Nullable Runnable plainEviction) {

    void addTo(Changes changes, ReadThrough<Object, Object> readThrough) {
        for (Namespace namespace : namespaces) {
            if (keys == null) {
                changes.addAll(readThrough.in(namespace));
            } else {
                changes.add(readThrough.in(namespace), keys);
            }
        }
    }
}
