package dev.lockstep.readthrough;

import java.sql.Connection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Loads missing cache values from the database.
 *
 * <p>It must read on the given connection, and must not write, since other callers get its result. The connection is in autocommit; a
 * loader that needs one snapshot for several statements begins a transaction, which is rolled back afterwards. Behind a proxy that sends
 * reads to replicas, that transaction has already begun, to keep the load on the primary.
 *
 * @param <K> key type
 * @param <V> value type
 */
@FunctionalInterface
public interface Loader<K, V> {

    /** The value of a key; null if there is none. */
    @Nullable
    V load(Connection database, K key) throws Exception;

    /** Loads several keys, and omits those without a value. By default it loads them one by one. */
    default Map<K, V> loadAll(Connection database, Set<K> keys) throws Exception {
        Map<K, V> values = new LinkedHashMap<>();
        for (K key : keys) {
            V value = load(database, key);
            if (value != null) {
                values.put(key, value);
            }
        }
        return values;
    }
}
