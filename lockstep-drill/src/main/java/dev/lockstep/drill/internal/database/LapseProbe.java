package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.database.CacheHistory.Lapse;
import io.lettuce.core.RedisException;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.api.sync.RedisCommands;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Finds the {@linkplain Lapse lapses} of one pod at one shard, from events alone. It writes the time to a key again and again, on the
 * connection that carries the cache's notifications.
 *
 * <p>A lapse begins with the last time that the new primary has: replication keeps the order, so it has all earlier notifications, too.
 * It ends with the first reply of that primary, because the client repeats what was lost before it passes on any reply. Thread-safe.
 */
final class LapseProbe {

    /** Writes only if the replication ID is the expected one. So a failover keeps the last surviving time, even if a reply gets lost. */
    private static final String BEAT = """
            local history = string.match(redis.call('INFO', 'replication'), 'master_replid:(%x+)')
            if history == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end
            return {history, redis.call('GET', KEYS[1]) or ''}
            """;

    private final RedisCommands<String, String> redis;
    private final String key;
    private final LongSupplier clock;
    private final List<Lapse> lapses = new ArrayList<>();
    private String history = "";
    /** When the last beat that got a reply was sent. */
    private long sent;

    /** @param key of this probe alone, in a slot that does not move */
    LapseProbe(RedisCommands<String, String> redis, String key, LongSupplier clock) {
        this.redis = redis;
        this.key = key;
        this.clock = clock;
    }

    /** Returns whether Redis has replied. */
    synchronized boolean beat() {
        long now = clock.getAsLong();
        List<String> reply;
        try {
            reply = redis.eval(BEAT, ScriptOutputType.MULTI, new String[] {key}, history, Long.toString(now));
        } catch (RedisException e) {
            return false;
        }
        if (!history.isEmpty() && !history.equals(reply.get(0))) {
            // A primary without the key has come back empty, so it has no older values either.
            lapses.add(new Lapse(reply.get(1).isEmpty() ? sent : Long.parseLong(reply.get(1)), clock.getAsLong()));
        }
        history = reply.get(0);
        sent = now;
        return true;
    }

    synchronized List<Lapse> lapses() {
        return List.copyOf(lapses);
    }
}
