package dev.lockstep.spring.internal.database.load;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.WeakHashMap;
import java.util.function.Predicate;

/** The connections of one database that each thread has taken and not closed. A later load or eviction on that thread may use them. */
public final class OpenConnections {

    private record State(boolean isWatched, boolean isEnlisted) {}

    private final ThreadLocal<Map<Connection, State>> byThread = ThreadLocal.withInitial(() -> new WeakHashMap<>(2));

    /**
     * @param isWatched whether it is wrapped in a proxy that reports its statements to cache loads
     * @param isEnlisted whether it was already in a transaction when it was handed out, which then outlasts {@code close()}
     */
    public void add(Connection connection, boolean isWatched, boolean isEnlisted) {
        stillOpen().put(connection, new State(isWatched, isEnlisted));
    }

    public List<Connection> all() {
        return select(state -> true);
    }

    /** The connections that a cache load could use without that being reported. */
    public List<Connection> unwatched() {
        return select(state -> !state.isWatched() || state.isEnlisted());
    }

    public List<Connection> enlisted() {
        return select(State::isEnlisted);
    }

    private List<Connection> select(Predicate<State> filter) {
        Map<Connection, State> open = stillOpen();
        return open.isEmpty()
                ? List.of()
                : open.entrySet().stream()
                        .filter(entry -> filter.test(entry.getValue()))
                        .map(Map.Entry::getKey)
                        .filter(Objects::nonNull)
                        .toList();
    }

    private Map<Connection, State> stillOpen() {
        Map<Connection, State> open = byThread.get();
        open.keySet().removeIf(OpenConnections::isClosed);
        return open;
    }

    private static boolean isClosed(Connection connection) {
        try {
            // A pool that evicts a connection closes only the driver's.
            return connection.isClosed() || connection.unwrap(Connection.class).isClosed();
        } catch (SQLException e) {
            return true;
        }
    }

    public static boolean isInTransaction(Connection connection) {
        try {
            return !connection.getAutoCommit();
        } catch (SQLException e) {
            return false;
        }
    }
}
