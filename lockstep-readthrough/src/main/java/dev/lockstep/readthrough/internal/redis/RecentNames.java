package dev.lockstep.readthrough.internal.redis;

import dev.lockstep.readthrough.internal.protocol.SeenEntry;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The names of a cache, each remembered for a moment: not every read has to fetch one, which may be on another shard than the
 * value.
 *
 * <p>A writer that clears the cache waits for that moment between deleting the names and its commit. So once the commit is
 * visible, no process remembers a name under which older values are valid.
 */
public final class RecentNames {

    /** A reader counts it from before its query, and a writer from after the deletion. */
    static final long REMEMBERED = TimeUnit.MILLISECONDS.toNanos(20);

    /** Each namespace has its own names. Forgetting one costs only a read. */
    static final int MAX_SIZE = 4096;

    private record Known(SeenEntry seen, long askedAt) {}

    private final LongSupplier clock;
    private final Map<String, Known> known = new ConcurrentHashMap<>();

    public RecentNames(LongSupplier clock) {
        this.clock = clock;
    }

    /** How long other processes may remember the deleted keys; 0 if none of them is a name. */
    public static long remembered(Collection<Cell> deleted) {
        return deleted.stream().anyMatch(Cell::isName) ? REMEMBERED : 0;
    }

    /** What was at the key of a name a moment ago; null if it has to be asked for. */
    public @Nullable SeenEntry recall(String key) {
        Known last = known.get(key);
        return last != null && clock.getAsLong() - last.askedAt < REMEMBERED ? last.seen : null;
    }

    public void learn(String key, SeenEntry seen, long askedAt) {
        if (seen.text() != null) {
            if (known.size() >= MAX_SIZE) {
                known.clear();
            }
            known.put(key, new Known(seen, askedAt));
        }
    }
}
