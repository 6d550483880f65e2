package dev.lockstep.topology.internal.probe;

import java.lang.ref.WeakReference;
import java.util.Map;
import java.util.WeakHashMap;

/**
 * Interns immutable values weakly. Every node of a Redis Cluster describes every other, mostly identically, so their slot maps would
 * otherwise take quadratic memory. Not thread-safe.
 */
public final class WeakInterner {

    private final Map<Object, WeakReference<Object>> instances = new WeakHashMap<>();

    @SuppressWarnings("unchecked") // an equal value can stand for this one
    <T> T intern(T value) {
        WeakReference<Object> reference = instances.get(value);
        Object existing = reference == null ? null : reference.get();
        if (existing == null) {
            instances.put(value, new WeakReference<>(value));
            return value;
        }
        return (T) existing;
    }
}
