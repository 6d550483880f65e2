package dev.lockstep.client.internal.history;

import dev.lockstep.topology.Position;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * When tokens first named a history that this client does not know. Such a token requires the primary's position of that time. A cookie
 * brings it again with every request, also when there is no primary to ask. Thread-safe.
 */
public final class UnknownHistories {

    /** Tokens may be forged. */
    private static final int MAX_HISTORIES = 64;

    private record Sighting(long offset, long atNanos) {}

    private final Map<String, Sighting> byHistory = new LinkedHashMap<>(16, 0.75f, true);

    public synchronized void add(Position ofToken, long now) {
        byHistory.merge(
                ofToken.history(),
                new Sighting(ofToken.offset(), now),
                (first, next) -> first.offset >= next.offset ? first : next);
        if (byHistory.size() > MAX_HISTORIES) {
            byHistory.remove(byHistory.keySet().iterator().next());
        }
    }

    /** A position that the primary reported after a token had named this one, or a later one; null if there is none. */
    public synchronized @Nullable Position substituteFor(Position ofToken, Samples samples) {
        Sighting first = byHistory.get(ofToken.history());
        return first == null || first.offset < ofToken.offset() ? null : samples.covering(first.atNanos);
    }
}
