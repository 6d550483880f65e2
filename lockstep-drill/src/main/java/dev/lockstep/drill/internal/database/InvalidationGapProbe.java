package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.database.CacheHistory.InvalidationGap;
import io.lettuce.core.RedisException;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.api.sync.RedisCommands;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Measures the invalidation gaps of one process at one shard: the periods in which a Redis failover may have lost cache invalidations that
 * the client has not resent yet. It repeatedly writes a timestamp to a key, on the connection that carries the invalidations.
 *
 * <p>A gap begins at the last timestamp that the new primary has: replication keeps the order, so it has all earlier invalidations too. It
 * ends with that primary's first reply, because the client resends what was lost before it delivers any reply. Thread-safe.
 */
final class InvalidationGapProbe {

    /**
     * Writes the timestamp ARGV[2] to KEYS[1] only if the replication ID is ARGV[1], so the last timestamp that survived a failover is kept
     * even if a reply gets lost. Returns the replication ID, the stored timestamp, and the ID from before a promotion, if there was one.
     */
    private static final String HEARTBEAT_SCRIPT = """
            local info = redis.call('INFO', 'replication')
            local history = string.match(info, 'master_replid:(%x+)')
            if history == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end
            return {history, redis.call('GET', KEYS[1]) or '', string.match(info, 'master_replid2:0*(%x*)')}
            """;

    private final RedisCommands<String, String> redis;
    private final String key;
    private final LongSupplier nanoClock;
    private final List<InvalidationGap> gaps = new ArrayList<>();
    private String replicationId = "";
    /** When the last heartbeat that got a reply was sent. */
    private long lastSentNanos;
    /** Whether the current primary lacked the key when this probe reached it. */
    private boolean keyWasMissing;

    /** @param key a key that only this probe uses, in a slot that does not move */
    InvalidationGapProbe(RedisCommands<String, String> redis, String key, LongSupplier nanoClock) {
        this.redis = redis;
        this.key = key;
        this.nanoClock = nanoClock;
    }

    /** Returns whether Redis has replied. */
    synchronized boolean sendHeartbeat() {
        long nowNanos = nanoClock.getAsLong();
        List<String> reply;
        try {
            reply = redis.eval(
                    HEARTBEAT_SCRIPT,
                    ScriptOutputType.MULTI,
                    new String[] {key},
                    replicationId,
                    Long.toString(nowNanos));
        } catch (RedisException _) {
            return false;
        }
        if (!replicationId.isEmpty() && !replicationId.equals(reply.get(0))) {
            gaps.add(new InvalidationGap(
                    gapStartNanos(reply.get(1), !reply.get(2).isEmpty()), nanoClock.getAsLong()));
            keyWasMissing = reply.get(1).isEmpty();
        }
        replicationId = reply.get(0);
        lastSentNanos = nowNanos;
        return true;
    }

    private long gapStartNanos(String timestamp, boolean wasPromoted) {
        if (!timestamp.isEmpty()) {
            return Long.parseLong(timestamp);
        }
        // A promoted replica without the key has got nothing that this process sent to the previous primary. Any other
        // primary without it has come back empty, so it has no older values either.
        return wasPromoted && keyWasMissing ? gaps.getLast().fromNanos() : lastSentNanos;
    }

    synchronized List<InvalidationGap> gaps() {
        return List.copyOf(gaps);
    }
}
