package dev.lockstep.client.internal.history;

import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.topology.Position;
import io.lettuce.core.protocol.RedisCommand;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** What one session has seen: a {@link Floor} for each shard. The views of the client itself count as one session. Thread-safe. */
public final class Floors {

    /** Learns that a failover took back what the session had seen. */
    public interface RollbackListener {
        /**
         * @param seen null if the position never became known
         * @param history the history that is valid now
         */
        void rolledBack(String shard, @Nullable Position seen, String history);
    }

    public final PendingWrites pendingWrites = new PendingWrites();

    final RollbackListener listener;
    private final @Nullable Floors joined;
    private final boolean shared;
    private final Map<ShardHistory, Floor> byShard = new ConcurrentHashMap<>();
    private volatile boolean written;
    private volatile boolean wantsPositions;

    /** The floors of the client's own views. */
    public static Floors shared(RollbackListener listener) {
        return new Floors(listener, null, true);
    }

    /** @param joined other floors, which see this session's writes and whose reads this session sees; null for none */
    public static Floors ofSession(RollbackListener listener, @Nullable Floors joined) {
        Floors session = new Floors(listener, joined, false);
        session.wantsPositions = true; // its token may be asked for at any time
        return session;
    }

    private Floors(RollbackListener listener, @Nullable Floors joined, boolean shared) {
        this.listener = listener;
        this.joined = joined;
        this.shared = shared;
    }

    /**
     * From now on, the position of every reply is asked for at once. Until then a read on the primary costs the server no INFO, since
     * only reads from replicas, tokens and reports of rollbacks need its position.
     */
    public void wantPositions() {
        if (!wantsPositions) {
            wantsPositions = true;
        }
        if (joined != null) {
            joined.wantPositions();
        }
    }

    public boolean wantsPositions() {
        return wantsPositions;
    }

    boolean isShared() {
        return shared;
    }

    /** Parsing the keys pays off only once there are reads that depend on positions. */
    public KeyBuckets bucketsOf(RedisCommand<?, ?, ?> command, CommandTraits traits, Request request) {
        if (traits.singleKey()) {
            return KeyBuckets.ofFirstKey(request);
        }
        return wantsPositions ? KeyBuckets.of(command, request) : KeyBuckets.ALL;
    }

    public Floor of(ShardHistory shard) {
        Floor floor = byShard.get(shard);
        return floor != null ? floor : byShard.computeIfAbsent(shard, its -> its.watch(new Floor(this, its)));
    }

    /** Null if the session has not used the shard. Unlike {@link #of}, this registers nothing there. */
    public @Nullable Floor find(ShardHistory shard) {
        return byShard.get(shard);
    }

    /** Notes that the primary executed a write at this mark; null if the server is no longer the primary. */
    public void wrote(KeyBuckets keys, @Nullable Mark mark, ShardHistory shard) {
        if (!written) { // all callers share this field, and each write to it costs a fence
            written = true;
        }
        if (joined != null && mark != null) {
            joined.of(shard).raise(keys, mark);
        }
    }

    public boolean hasWritten() {
        return written;
    }

    /** As {@link Floor#unknown}, for a read of this session. */
    @Nullable
    public Mark unknown(KeyBuckets keys, ShardHistory shard) {
        Mark own = of(shard).unknown(keys);
        return own != null || joined == null ? own : joined.of(shard).unknown(keys);
    }

    /** As {@link Floor#known}, for a read of this session. */
    @Nullable
    public Position known(KeyBuckets keys, ShardHistory shard) {
        Position own = of(shard).known(keys);
        return joined == null ? own : shard.further(own, joined.of(shard).known(keys));
    }

    void forget(ShardHistory dissolved) {
        byShard.remove(dissolved);
    }
}
