package dev.lockstep.readthrough;

import java.sql.Connection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reads from the database what a cache does not have.
 *
 * <p>It must read by the connection that it is given, and must not write: other callers get what it finds. The connection is in
 * autocommit; a loader that needs one moment for several statements begins a transaction on it, which is rolled back afterwards.
 * Behind a proxy that sends reads to replicas, that transaction has begun already: it keeps the load at the primary.
 *
 * @param <K> key type
 * @param <V> value type
 */
@FunctionalInterface
public interface Loader<K, V> {

    /** The value of a key; null if there is none. */
    @Nullable
    V load(Connection database, K key) throws Exception;

    /** The values of those of these keys that have one. Loads them one by one, unless you override it. */
    default Map<K, V> loadAll(Connection database, Set<K> keys) throws Exception {
        Map<K, V> found = new LinkedHashMap<>();
        for (K key : keys) {
            V value = load(database, key);
            if (value != null) {
                found.put(key, value);
            }
        }
        return found;
    }
}
