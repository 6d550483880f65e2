package dev.lockstep.sync.internal.transfer.server;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * One job's connections to the primaries of a deployment, in the order in which they were added. The owner decides whether a lost
 * connection is replaced, since some jobs must not mix the replies of two server processes. Changes are confined to one thread.
 *
 * @param <K> identifies a connection
 */
public final class Primaries<K, C extends Primaries.Connection> implements Iterable<C>, AutoCloseable {

    public interface Connection extends AutoCloseable {
        RoundTripTime roundTripTime();

        @Override
        void close();
    }

    private final Map<K, C> byKey = new LinkedHashMap<>();
    private volatile List<C> all = List.of();

    public @Nullable C get(K key) {
        return byKey.get(key);
    }

    public void put(K key, C connection) {
        byKey.put(key, connection);
        all = List.copyOf(byKey.values());
    }

    /** Returns the removed connections, without closing them. */
    public List<C> removeIf(BiPredicate<K, C> condition) {
        List<C> removed = new ArrayList<>();
        byKey.entrySet().removeIf(entry -> {
            boolean matches = condition.test(entry.getKey(), entry.getValue());
            if (matches) {
                removed.add(entry.getValue());
            }
            return matches;
        });
        if (!removed.isEmpty()) {
            all = List.copyOf(byKey.values());
        }
        return removed;
    }

    /** An immutable list, which later changes do not affect. */
    public List<C> all() {
        return all;
    }

    @Override
    public Iterator<C> iterator() {
        return all.iterator();
    }

    /** The longest round-trip time of any connection. */
    public RoundTripTime roundTripTime() {
        RoundTripTime longest = RoundTripTime.ZERO;
        for (C connection : all) {
            longest = longest.max(connection.roundTripTime());
        }
        return longest;
    }

    @Override
    public void close() {
        all.forEach(Connection::close);
    }
}
