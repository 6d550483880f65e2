package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.internal.protocol.GateState.Statement;
import dev.lockstep.readthrough.internal.protocol.SeenEntry;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The shards that have not answered in time. Reads skip them for a moment, and then one read tries again. */
final class SilentShards {

    private static final Logger log = LoggerFactory.getLogger(SilentShards.class);

    private static final long MOMENT = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long LONG = TimeUnit.MILLISECONDS.toNanos(50);

    private final LongSupplier clock;
    private final Map<String, Long> until = new ConcurrentHashMap<>();

    SilentShards(LongSupplier clock) {
        this.clock = clock;
    }

    boolean isAt(Statement key, Statement cache) {
        return !until.isEmpty() && (isAt(key) || (!cache.history().equals(key.history()) && isAt(cache)));
    }

    private boolean isAt(Statement statement) {
        Long end = until.get(statement.history());
        long now = clock.getAsLong();
        if (end == null || now - end < 0) {
            return end != null;
        }
        // The thread that extends the pause tries Redis; the others keep skipping it.
        return !until.replace(statement.history(), end, now + MOMENT);
    }

    /** Records the outcome of a command that was sent at {@code since}. */
    void heard(Statement statement, SeenEntry seen, long since) {
        if (!seen.history().isEmpty()) {
            if (!until.isEmpty() && until.remove(statement.history()) != null) {
                log.debug("The Redis shard with replication ID {} answers again", statement.history());
            }
        } else if (clock.getAsLong() - since > LONG) {
            if (until.put(statement.history(), clock.getAsLong() + MOMENT) == null) {
                log.debug("The Redis shard with replication ID {} timed out, so reads bypass it", statement.history());
            }
        }
    }
}
