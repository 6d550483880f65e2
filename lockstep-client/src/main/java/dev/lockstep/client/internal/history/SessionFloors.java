package dev.lockstep.client.internal.history;

import dev.lockstep.topology.Position;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One session's {@link ReadFloor} for each shard: the lowest replication position that it may read from, given what it has read and
 * written. All calls without an explicit session (the client's default views) share one instance. Thread-safe.
 */
public final class SessionFloors {

    /** Notified when a failover has lost data that the session had seen. */
    public interface RollbackListener {
        /**
         * @param seen the lost position; null if it never became known
         * @param replicationId the current primary's replication ID
         * @param historyKnown false if a token names a history that the client has never seen, so it may also be forged
         */
        void onRollback(String shard, @Nullable Position seen, String replicationId, boolean historyKnown);
    }

    /** The session's unanswered writes by thread. A read must not overtake a write of its own thread. */
    public final PendingWrites pendingWrites = new PendingWrites();

    final RollbackListener listener;
    /** The shared floors, if this session's writes must also raise them and its reads must also respect them; null otherwise. */
    private final @Nullable SessionFloors joined;

    private final boolean shared;
    /** Copied on write, since callers and event loops both add to it. */
    private final AtomicReference<Map<ShardHistory, ReadFloor>> byShard = new AtomicReference<>(Map.of());

    private volatile boolean written;
    private volatile boolean tracksPositions;
    private volatile boolean importedToken;
    private volatile boolean unknownShardRolledBack;

    /** Creates the floors that the client's default views share. */
    public static SessionFloors shared(RollbackListener listener) {
        return new SessionFloors(listener, null, true);
    }

    /** @param joined other floors, which this session's writes also raise and its reads also respect; null for none */
    public static SessionFloors ofSession(RollbackListener listener, @Nullable SessionFloors joined) {
        SessionFloors session = new SessionFloors(listener, joined, false);
        session.tracksPositions = true; // its token may be asked for at any time
        return session;
    }

    private SessionFloors(RollbackListener listener, @Nullable SessionFloors joined, boolean shared) {
        this.listener = listener;
        this.joined = joined;
        this.shared = shared;
    }

    /**
     * From now on, the position of every reply is fetched promptly. Until then a read on the primary costs no extra INFO, since only
     * replica reads, session tokens and rollback reports need positions.
     */
    public void enablePositionTracking() {
        if (!tracksPositions) {
            tracksPositions = true;
        }
        if (joined != null) {
            joined.enablePositionTracking();
        }
    }

    public boolean tracksPositions() {
        return tracksPositions;
    }

    boolean isShared() {
        return shared;
    }

    public ReadFloor forShard(ShardHistory shard) {
        ReadFloor floor = find(shard);
        if (floor != null) {
            return floor;
        }
        ReadFloor created = new ReadFloor(this, shard);
        shard.register(created);
        return Objects.requireNonNull(
                update(floors -> floors.putIfAbsent(shard, created)).get(shard));
    }

    private Map<ShardHistory, ReadFloor> update(Consumer<Map<ShardHistory, ReadFloor>> change) {
        return byShard.updateAndGet(before -> {
            Map<ShardHistory, ReadFloor> after = new HashMap<>(before);
            change.accept(after);
            return after;
        });
    }

    /** Null if the session has not used the shard. Unlike {@link #forShard}, this registers nothing there. */
    public @Nullable ReadFloor find(ShardHistory shard) {
        return Objects.requireNonNull(byShard.get()).get(shard);
    }

    /**
     * Records that the session has written, and raises the joined floors. The caller raises the session's own floor.
     *
     * @param mark the write's position; null if the server is no longer the primary
     */
    public void recordWrite(KeyBuckets keys, @Nullable PositionMark mark, ShardHistory shard) {
        if (!written) { // avoids a contended volatile write for every call
            written = true;
        }
        if (joined != null && mark != null) {
            joined.forShard(shard).raise(keys, mark);
        }
    }

    public boolean hasWritten() {
        return written;
    }

    public void onTokenImported() {
        importedToken = true;
    }

    public boolean hasImportedToken() {
        return importedToken;
    }

    /** Makes the next read with {@code OnRollback.FAIL} fail in any shard, for a rollback that cannot be attributed to one. */
    public void flagUnknownShardRollback() {
        unknownShardRolledBack = true;
    }

    public boolean getAndClearUnknownShardRollback() {
        if (!unknownShardRolledBack) {
            return false;
        }
        unknownShardRolledBack = false;
        return true;
    }

    /** A mark whose position must be known before a replica may answer a read of the keys; null if there is none. */
    @Nullable
    public PositionMark unresolvedMark(KeyBuckets keys, ShardHistory shard) {
        PositionMark own = forShard(shard).unresolvedMark(keys);
        return own != null || joined == null ? own : joined.forShard(shard).unresolvedMark(keys);
    }

    /** The position that a replica must have reached for a read of the keys; null if any will do. */
    @Nullable
    public Position requiredPosition(KeyBuckets keys, ShardHistory shard) {
        Position own = forShard(shard).requiredPosition(keys);
        return joined == null ? own : shard.max(own, joined.forShard(shard).requiredPosition(keys));
    }

    void removeShard(ShardHistory shard) {
        update(floors -> floors.remove(shard));
    }
}
