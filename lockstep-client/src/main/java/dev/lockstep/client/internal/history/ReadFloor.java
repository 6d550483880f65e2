package dev.lockstep.client.internal.history;

import dev.lockstep.topology.Position;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The lowest replication position that one session may read from in one shard. Every reply raises it, which gives read-your-writes and
 * monotonic reads on replicas. Thread-safe.
 *
 * <p>A reply from the primary is recorded as a {@link PositionMark}, whose position the next INFO resolves. After a failover, a position
 * outside the new {@link Lineage} is reported as a rollback.
 *
 * <p>The floor shared by the client's default views has a cell for each hash bucket of keys, so that a write to one key does not delay
 * reads of all others. A {@code Session} is created per request, and has only the cell for all keys. For near caches, it also notes
 * which buckets it has used.
 */
public final class ReadFloor implements CacheValidity.SessionProgress {
    /* Example: a session's write has offset 500. Its floor is then 500, so a replica at offset 480 must not answer its next read.
     *
     * A reply never lowers a cell. The last cell applies to all keys, and is raised by scripts and commands such as FLUSHDB.
     *
     * Positions of an old lineage cannot be compared with those of a new one. So after a failover, rebase() visits all cells and reports
     * what was lost. raise() does the same for its own cell, before and after replacing it. */

    private static final Cell EMPTY_CELL = new Cell(null, null);

    /**
     * The floor of one key bucket.
     *
     * @param primaryMark the latest mark seen on the primary
     * @param replicaPosition the highest position seen on a replica
     */
    record Cell(
            @Nullable PositionMark primaryMark, @Nullable Position replicaPosition) {}

    /**
     * A pending validation of a session token (positions imported from another session) against the primary. It costs an INFO, so it is
     * deferred until the session uses the shard.
     *
     * @param importedAtNanos when the session imported the token
     * @param requiresPrimaryPosition whether reads require the primary's position as of that time
     * @param claimed the token's position, which may be forged and so beyond the primary's
     * @param pendingMark the mark whose resolution completes the check; null until the check starts
     */
    private record TokenCheck(
            long importedAtNanos,
            boolean requiresPrimaryPosition,
            @Nullable Position claimed,
            @Nullable PositionMark pendingMark) {}

    /** All floors of the same session. */
    final SessionFloors owner;

    /** Provides the shard's current lineage, and samples of the primary's recent positions. */
    private final ShardHistory shard;
    /** The index of the cell for all keys. */
    private final int allKeysIndex;

    private final AtomicReferenceArray<Cell> cells;
    /** A bit for each bucket that has raised a session's only cell; null in the shared floor. */
    private final @Nullable AtomicLongArray usedBuckets;
    /** That cell after it was last raised for all keys, as by a token. The other buckets need no more than this. */
    private final AtomicReference<Cell> unusedBucketsCell = new AtomicReference<>(EMPTY_CELL);

    private final AtomicReference<@Nullable TokenCheck> tokenCheck = new AtomicReference<>();
    /** The position of the last imported token whose history was unknown. */
    private volatile @Nullable Position unknownTokenPosition;

    private volatile boolean rolledBack;
    /** When the session imported a token that may know of a newer slot assignment; null if it never did. */
    private volatile @Nullable Long slotMismatchAtNanos;

    ReadFloor(SessionFloors owner, ShardHistory shard) {
        this.owner = owner;
        this.shard = shard;
        this.allKeysIndex = owner.isShared() ? KeyBuckets.COUNT : 0;
        this.usedBuckets = owner.isShared() ? null : new AtomicLongArray(KeyBuckets.COUNT / Long.SIZE);
        this.cells = new AtomicReferenceArray<>(allKeysIndex + 1);
        for (int i = 0; i <= allKeysIndex; i++) {
            cells.setRelease(i, EMPTY_CELL);
        }
    }

    /** Notes that the session has seen the primary at this mark. */
    public void raise(KeyBuckets keys, PositionMark mark) {
        for (int index : keys.indexes) {
            raise(Math.min(index, allKeysIndex), mark);
            markUsed(index);
        }
    }

    /** Notes that the session has seen a replica at this position. */
    public void raise(KeyBuckets keys, Position position) {
        for (int index : keys.indexes) {
            raise(Math.min(index, allKeysIndex), position);
            markUsed(index);
        }
    }

    /**
     * Notes that a near cache has answered the session at a heartbeat's position, which the session's token must cover. No bucket counts as
     * used, since later heartbeats cover that position anyway.
     */
    public void onNearCacheHit(Position position) {
        raise(allKeysIndex, position);
    }

    private void markUsed(int bucket) {
        if (usedBuckets == null) {
            return;
        }
        if (bucket == KeyBuckets.COUNT) {
            unusedBucketsCell.updateAndGet(_ -> cells.get(allKeysIndex));
        } else {
            usedBuckets.accumulateAndGet(bucket / Long.SIZE, 1L << bucket, (bits, bit) -> bits | bit);
        }
    }

    private boolean mayHaveUsed(KeyBuckets keys) {
        if (usedBuckets == null || keys.isAll()) {
            return true;
        }
        for (int bucket : keys.indexes) {
            if ((usedBuckets.get(bucket / Long.SIZE) & (1L << bucket)) != 0) {
                return true;
            }
        }
        return false;
    }

    private void raise(int bucket, PositionMark mark) {
        Cell old = rebase(bucket);
        while (old.primaryMark() != mark && (old.primaryMark() == null || mark.isAfter(old.primaryMark()))) {
            // sharedCell is a preallocated Cell(mark, null).
            Cell raised = old.replicaPosition() == null ? mark.sharedCell : new Cell(mark, old.replicaPosition());
            if (cells.compareAndSet(bucket, old, raised)) {
                rebase(bucket);
                return;
            }
            old = rebase(bucket);
        }
    }

    private void raise(int bucket, Position position) {
        Cell old = rebase(bucket);
        while (old.replicaPosition() == null || !shard.reaches(old.replicaPosition(), position)) {
            if (cells.compareAndSet(bucket, old, new Cell(old.primaryMark(), position))) {
                rebase(bucket);
                return;
            }
            old = rebase(bucket);
        }
    }

    /** Raises the floor of all keys to a token's position. */
    public void raiseToToken(Position position) {
        if (!shard.knowsHistoryOf(position)) {
            unknownTokenPosition = position;
        }
        raise(KeyBuckets.ALL, position);
    }

    /** Records that an imported token's position, or its lack of one, must be validated by {@link #checkToken}. */
    public void deferTokenCheck(boolean requiresPrimaryPosition, long nowNanos) {
        tokenCheck.updateAndGet(before -> new TokenCheck(
                nowNanos,
                requiresPrimaryPosition || (before != null && requiresPrimaryPosition(before)),
                cells.get(allKeysIndex).replicaPosition(),
                null));
    }

    /**
     * Whether reads must wait for the primary's current position. That is also necessary if the token's position is outside the lineage,
     * since it may come from a primary that this client does not know yet.
     */
    private boolean requiresPrimaryPosition(TokenCheck check) {
        Lineage lineage = shard.lineageForReads();
        return check.requiresPrimaryPosition
                || (check.claimed != null && (lineage == null || !lineage.contains(check.claimed)));
    }

    /**
     * Records that an imported token may know of a slot move that this client has missed. The session may have written a key in another shard, while
     * a replica of this one serves a lagging copy (see {@link MigratedKeys}).
     */
    public void onSlotMismatch(long nowNanos) {
        slotMismatchAtNanos = nowNanos;
    }

    /** Whether the client's slot table may still be older than that of the session's token. */
    public boolean hasRecentSlotMismatch(long nowNanos) {
        Long mismatchAtNanos = slotMismatchAtNanos;
        return mismatchAtNanos != null && nowNanos - mismatchAtNanos <= MigratedKeys.RETENTION_NANOS;
    }

    public boolean hasUncheckedToken() {
        TokenCheck check = tokenCheck.get();
        return check != null && check.pendingMark == null;
    }

    /**
     * Starts the deferred token validation, if one is needed.
     *
     * @param currentPosition supplies a mark that covers everything that the primary has executed
     * @return the mark that the check waits for; null if this call started no check
     */
    public @Nullable PositionMark checkToken(Supplier<PositionMark> currentPosition) {
        TokenCheck deferred = tokenCheck.get();
        if (deferred == null || deferred.pendingMark != null) {
            return null;
        }
        // No INFO is needed if the primary is already known to have reached the token's position.
        if (!requiresPrimaryPosition(deferred)
                && (deferred.claimed == null || shard.samples().hasReached(deferred.claimed, shard.lineage()))) {
            tokenCheck.compareAndSet(deferred, null);
            return null;
        }
        PositionMark mark = currentPosition.get();
        TokenCheck running =
                new TokenCheck(deferred.importedAtNanos, deferred.requiresPrimaryPosition, deferred.claimed, mark);
        if (!tokenCheck.compareAndSet(deferred, running)) {
            return null;
        }
        mark.whenResolved(() -> {
            Position position = mark.position();
            if (position != null && running.claimed != null) {
                capClaimedPosition(running.claimed, position);
            }
            if (position != null && requiresPrimaryPosition(running)) {
                raise(KeyBuckets.ALL, mark);
            }
            // If the primary reported no position, the check is deferred again.
            tokenCheck.compareAndSet(running, position == null ? deferred : null);
        });
        return mark;
    }

    /** Lowers a token's position to the primary's, so that a forged token cannot make reads wait for an offset that does not exist. */
    private void capClaimedPosition(Position claimed, Position primaryPosition) {
        Lineage lineage = shard.lineage();
        if (lineage != null && !lineage.reaches(primaryPosition, claimed)) {
            cells.updateAndGet(
                    allKeysIndex,
                    cell -> claimed.equals(cell.replicaPosition())
                            ? new Cell(cell.primaryMark(), primaryPosition)
                            : cell);
        }
    }

    /** Whether the primary has answered the session. */
    public boolean hasUsedPrimary() {
        return cells.get(allKeysIndex).primaryMark() != null;
    }

    /** Reports a rollback of data whose position is unknown. */
    public void reportRollback() {
        if (shard.lacksReplicationInfo()) {
            return;
        }
        Lineage lineage = shard.lineage();
        if (lineage != null) {
            raise(KeyBuckets.ALL, lineage.start());
        }
        notifyRollback(null, lineage == null ? "" : lineage.replicationId(), true);
    }

    /**
     * Reports the loss of a token's position under this shard's name. With {@code OnRollback.FAIL}, the session's next read of any shard
     * fails.
     */
    public void reportRollbackOfUnknownShard(Position seen, boolean historyKnown) {
        Lineage lineage = shard.lineage();
        owner.flagUnknownShardRollback();
        owner.listener.onRollback(shard.name(), seen, lineage == null ? "" : lineage.replicationId(), historyKnown);
    }

    /** Makes the next read with {@code OnRollback.FAIL} fail, without a report to the listeners. */
    public void flagRollback() {
        rolledBack = true;
    }

    private void notifyRollback(@Nullable Position seen, String replicationId, boolean historyKnown) {
        rolledBack = true;
        owner.listener.onRollback(shard.name(), seen, replicationId, historyKnown);
    }

    /** A mark whose position must be known before a replica may answer a read of the keys; null if there is none. */
    @Nullable
    public PositionMark unresolvedMark(KeyBuckets keys) {
        TokenCheck check = tokenCheck.get(); // first, since a check raises the cell before it ends
        if (check != null && requiresPrimaryPosition(check)) {
            // UNKNOWN is a mark that never has a position. It keeps reads off the replicas until the check has
            // started.
            return check.pendingMark == null ? PositionMark.UNKNOWN : check.pendingMark;
        }
        for (int i = cellCount(keys) - 1; i >= 0; i--) {
            PositionMark mark = cell(keys, i).primaryMark();
            if (mark != null && mark.position() == null) {
                return mark;
            }
        }
        return null;
    }

    /** The furthest known position that a replica must have reached for a read of the keys; null if any position will do. */
    @Nullable
    public Position requiredPosition(KeyBuckets keys) {
        Position highest = null;
        for (int i = cellCount(keys) - 1; i >= 0; i--) {
            Cell cell = cell(keys, i);
            PositionMark mark = cell.primaryMark();
            highest = shard.max(highest, mark == null ? null : mark.position());
            highest = shard.max(highest, cell.replicaPosition());
        }
        return highest;
    }

    /**
     * Whether a near cache's latest heartbeat reply (report) includes everything that the session has seen of the keys. Positions are
     * compared where they exist. If the endpoint reports none, or its offset does not advance with writes, the heartbeat must have been
     * sent after the session's last mark was resolved.
     */
    @Override
    public boolean isCoveredBy(TrackingPeriod.Report report, KeyBuckets keys) {
        TokenCheck check = tokenCheck.get();
        if (check != null && requiresPrimaryPosition(check) && report.requestedAtNanos() - check.importedAtNanos <= 0) {
            return false;
        }
        for (int i = cellCount(keys) - 1; i >= 0; i--) {
            if (!isCoveredBy(report, cell(keys, i))) {
                return !mayHaveUsed(keys) && isCoveredBy(report, Objects.requireNonNull(unusedBucketsCell.get()));
            }
        }
        return true;
    }

    private static boolean isCoveredBy(TrackingPeriod.Report report, Cell cell) {
        Position position = report.position();
        Lineage lineage = report.lineage();
        PositionMark mark = cell.primaryMark();
        if (position == null || lineage == null) {
            return mark == null || mark.wasReportedBefore(report.requestedAtNanos());
        }
        if (cell.replicaPosition() != null && !lineage.reaches(position, cell.replicaPosition())) {
            return false;
        }
        Position onPrimary = mark == null ? null : mark.position();
        return mark == null
                || (onPrimary != null
                        && lineage.reaches(position, onPrimary)
                        && (report.offsetAdvances() || mark.wasReportedBefore(report.requestedAtNanos())));
    }

    /** A read depends on the cells of its keys, and on the cell for all keys. */
    private int cellCount(KeyBuckets keys) {
        return 1 + (allKeysIndex == 0 || keys.isAll() ? allKeysIndex : keys.indexes.length);
    }

    /** One of the cells that a read depends on. Ordinal 0 is the cell for all keys, and the cells of the keys' buckets follow. */
    private Cell cell(KeyBuckets keys, int ordinal) {
        if (ordinal == 0) {
            return cells.get(allKeysIndex);
        }
        return cells.get(keys.isAll() ? ordinal - 1 : keys.indexes[ordinal - 1]);
    }

    /** Reports every position that a failover has lost, and replaces it with the first position that the new primary reported. */
    public void rebase() {
        for (int i = 0; i <= allKeysIndex; i++) {
            rebase(i);
        }
    }

    /** Reports and resets the positions of one cell that the current lineage has lost. Returns the updated cell. */
    private Cell rebase(int bucket) {
        Cell cell = cells.get(bucket); // first, or a cell of a newer lineage would look lost
        Lineage lineage = shard.lineage();
        if (lineage == null) {
            return cell;
        }
        PositionMark mark = cell.primaryMark();
        // A former primary's marks are resolved before the lineage changes, so an unresolved mark is the new
        // primary's.
        boolean primaryLost = mark != null && mark.isResolved() && isLost(mark.position(), lineage);
        boolean replicaLost = cell.replicaPosition() != null && isLost(cell.replicaPosition(), lineage);
        if (!primaryLost && !replicaLost) {
            return cell;
        }
        // The lost position also stood for earlier writes that have survived, and a replica may still lack those.
        Position floor = replicaLost ? lineage.start() : shard.max(cell.replicaPosition(), lineage.start());
        Cell rebased = new Cell(primaryLost ? null : mark, floor);
        if (lineage.equals(shard.lineage()) && cells.compareAndSet(bucket, cell, rebased)) {
            Position seen = primaryLost && mark != null ? mark.position() : cell.replicaPosition();
            // Forged, or from a primary that this client has not seen yet. That shows no loss, but rules none out.
            boolean historyUnknown =
                    !primaryLost && seen != null && seen.equals(unknownTokenPosition) && !shard.knowsHistoryOf(seen);
            notifyRollback(seen, lineage.replicationId(), !historyUnknown);
        }
        return rebase(bucket);
    }

    private static boolean isLost(@Nullable Position seen, Lineage lineage) {
        return seen == null || !lineage.contains(seen);
    }

    /** Whether there was a rollback since the last call of this method. */
    public boolean getAndClearRollback() {
        if (!rolledBack) {
            return false;
        }
        rolledBack = false;
        return true;
    }
}
