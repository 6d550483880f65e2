package dev.lockstep.topology.internal.probe;

import java.lang.ref.WeakReference;
import java.util.Map;
import java.util.WeakHashMap;

/**
 * Keeps one instance of equal, immutable values, for as long as it is in use. Every node of a Redis Cluster describes every other, mostly
 * in the same words, so the maps would otherwise take memory by the square of its size. Belongs to the watcher's thread.
 */
public final class SharedValues {

    private final Map<Object, WeakReference<Object>> known = new WeakHashMap<>();

    @SuppressWarnings("unchecked") // an equal value can stand for this one
    <T> T of(T value) {
        WeakReference<Object> reference = known.get(value);
        Object same = reference == null ? null : reference.get();
        if (same == null) {
            known.put(value, new WeakReference<>(value));
            return value;
        }
        return (T) same;
    }
}
