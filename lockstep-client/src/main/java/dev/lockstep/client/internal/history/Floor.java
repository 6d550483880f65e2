package dev.lockstep.client.internal.history;

import dev.lockstep.topology.Position;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What one session has seen of one shard, and so the least that its reads must show. Thread-safe.
 *
 * <p>The floor of the client's own views has a cell for each bucket of keys, so that a write to one key does not delay the reads of all
 * others. A {@code Session} is created for each request, and has only the cell for all keys.
 */
public final class Floor implements ReuseTerms.Seen {
    /* A cell never goes down. The last cell stands for all keys at once: scripts, and commands such as FLUSHDB.
     *
     * Positions of an old lineage cannot be compared with those of a new one. So after a failover, rebase() goes through all
     * cells and reports what was lost. A raise does the same for its own cell, before and after it replaces the cell. */

    private static final Cell NOTHING = new Cell(null, null);

    /**
     * @param primary the latest mark on the primary
     * @param replica the furthest position of a replica
     */
    record Cell(@Nullable Mark primary, @Nullable Position replica) {}

    /**
     * What a token has left to be checked against the primary. The check costs an INFO, so it waits until the session uses the shard.
     *
     * @param sinceNanos when the session took the token
     * @param requiresCurrent whether reads require the primary's position of that time
     * @param claimed a position that may be forged, and so beyond the primary's
     * @param requested the mark that will settle the check; null until it begins
     */
    private record TokenCheck(
            long sinceNanos,
            boolean requiresCurrent,
            @Nullable Position claimed,
            @Nullable Mark requested) {}

    /** All floors of the same session. */
    final Floors owner;

    private final ShardHistory shard;
    /** The index of the cell for all keys. */
    private final int allKeys;

    private final AtomicReferenceArray<Cell> cells;
    private final AtomicReference<@Nullable TokenCheck> tokenCheck = new AtomicReference<>();
    private volatile boolean rolledBack;

    Floor(Floors owner, ShardHistory shard) {
        this.owner = owner;
        this.shard = shard;
        this.allKeys = owner.isShared() ? KeyBuckets.COUNT : 0;
        this.cells = new AtomicReferenceArray<>(allKeys + 1);
        for (int i = 0; i <= allKeys; i++) {
            cells.setRelease(i, NOTHING);
        }
    }

    /** Notes that the session has seen the primary at this mark. */
    public void raise(KeyBuckets keys, Mark mark) {
        for (int index : keys.indexes) {
            raise(Math.min(index, allKeys), mark);
        }
    }

    /** Notes that the session has seen a replica at this position. */
    public void raise(KeyBuckets keys, Position position) {
        for (int index : keys.indexes) {
            raise(Math.min(index, allKeys), position);
        }
    }

    private void raise(int bucket, Mark mark) {
        Cell old = rebase(bucket);
        while (old.primary() != mark && (old.primary() == null || mark.isAfter(old.primary()))) {
            Cell raised = old.replica() == null ? mark.alone : new Cell(mark, old.replica());
            if (cells.compareAndSet(bucket, old, raised)) {
                rebase(bucket);
                return;
            }
            old = rebase(bucket);
        }
    }

    private void raise(int bucket, Position position) {
        Cell old = rebase(bucket);
        while (old.replica() == null || !shard.reaches(old.replica(), position)) {
            if (cells.compareAndSet(bucket, old, new Cell(old.primary(), position))) {
                rebase(bucket);
                return;
            }
            old = rebase(bucket);
        }
    }

    /** Leaves a token's position, or its lack of one, to {@link #checkToken}. */
    public void deferTokenCheck(boolean requiresCurrent, long now) {
        tokenCheck.updateAndGet(before -> new TokenCheck(
                now,
                requiresCurrent || (before != null && requiresCurrent(before)),
                cells.get(allKeys).replica(),
                null));
    }

    /** A position outside the lineage may come from a primary that this client does not know yet. */
    private boolean requiresCurrent(TokenCheck check) {
        Lineage lineage = shard.lineageForReads();
        return check.requiresCurrent
                || (check.claimed != null && (lineage == null || !lineage.survives(check.claimed)));
    }

    public boolean hasUncheckedToken() {
        TokenCheck check = tokenCheck.get();
        return check != null && check.requested == null;
    }

    /**
     * @param currentPosition gives a mark that covers all that the primary has executed
     * @return the mark that the check waits for; null if this call has not asked the primary
     */
    public @Nullable Mark checkToken(Supplier<Mark> currentPosition) {
        TokenCheck deferred = tokenCheck.get();
        if (deferred == null || deferred.requested != null) {
            return null;
        }
        if (!requiresCurrent(deferred)
                && (deferred.claimed == null || shard.samples().reach(deferred.claimed, shard.lineage()))) {
            tokenCheck.compareAndSet(deferred, null);
            return null;
        }
        Mark mark = currentPosition.get();
        TokenCheck running = new TokenCheck(deferred.sinceNanos, deferred.requiresCurrent, deferred.claimed, mark);
        if (!tokenCheck.compareAndSet(deferred, running)) {
            return null;
        }
        mark.whenSettled(() -> {
            Position position = mark.position();
            if (position != null && running.claimed != null) {
                limit(running.claimed, position);
            }
            if (position != null && requiresCurrent(running)) {
                raise(allKeys, mark);
            }
            tokenCheck.compareAndSet(running, position == null ? deferred : null);
        });
        return mark;
    }

    /** No true position is beyond the primary's, so a forged token can require no more than that. */
    private void limit(Position claimed, Position ofPrimary) {
        Lineage lineage = shard.lineage();
        if (lineage != null && !lineage.reaches(ofPrimary, claimed)) {
            cells.updateAndGet(
                    allKeys, cell -> claimed.equals(cell.replica()) ? new Cell(cell.primary(), ofPrimary) : cell);
        }
    }

    /** Whether the primary has answered the session. */
    public boolean hasUsedPrimary() {
        return cells.get(allKeys).primary() != null;
    }

    /** Reports a rollback of something that has no position. */
    public void lose() {
        if (shard.isAbsent()) {
            return;
        }
        Lineage lineage = shard.lineage();
        if (lineage != null) {
            raise(allKeys, lineage.start());
        }
        report(null, lineage == null ? "" : lineage.history());
    }

    /** Makes the next read with {@code OnRollback.FAIL} fail, without a report to the listeners. */
    public void doubt() {
        rolledBack = true;
    }

    private void report(@Nullable Position seen, String history) {
        rolledBack = true;
        owner.listener.rolledBack(shard.name(), seen, history);
    }

    /** A mark whose position must be known before a replica may answer a read of the keys; null if there is none. */
    @Nullable
    public Mark unknown(KeyBuckets keys) {
        TokenCheck check = tokenCheck.get(); // first, since a check raises the cell before it ends
        if (check != null && requiresCurrent(check)) {
            return check.requested == null ? Mark.UNKNOWN : check.requested;
        }
        for (int i = cellCount(keys) - 1; i >= 0; i--) {
            Mark mark = cell(keys, i).primary();
            if (mark != null && mark.position() == null) {
                return mark;
            }
        }
        return null;
    }

    /** The furthest known position that a replica must have reached for a read of the keys; null if any position will do. */
    @Nullable
    public Position known(KeyBuckets keys) {
        Position furthest = null;
        for (int i = cellCount(keys) - 1; i >= 0; i--) {
            Cell cell = cell(keys, i);
            Mark mark = cell.primary();
            furthest = shard.further(furthest, mark == null ? null : mark.position());
            furthest = shard.further(furthest, cell.replica());
        }
        return furthest;
    }

    @Override
    public boolean isCoveredBy(TrackingPeriod.Report report, KeyBuckets keys) {
        Position position = report.position();
        Lineage lineage = report.lineage();
        TokenCheck check = tokenCheck.get();
        if (check != null && requiresCurrent(check) && report.askedAt() - check.sinceNanos <= 0) {
            return false;
        }
        for (int i = cellCount(keys) - 1; i >= 0; i--) {
            Cell cell = cell(keys, i);
            Mark mark = cell.primary();
            if (position == null || lineage == null) {
                if (mark != null && !mark.wasReportedBefore(report.askedAt())) {
                    return false;
                }
                continue;
            }
            Position onPrimary = mark == null ? null : mark.position();
            Position onReplica = cell.replica();
            if ((mark != null && (onPrimary == null || !lineage.reaches(position, onPrimary)))
                    || (mark != null && !report.counts() && !mark.wasReportedBefore(report.askedAt()))
                    || (onReplica != null && !lineage.reaches(position, onReplica))) {
                return false;
            }
        }
        return true;
    }

    /** A read depends on the cells of its keys, and on the cell for all keys. */
    private int cellCount(KeyBuckets keys) {
        return 1 + (allKeys == 0 || keys.isAll() ? allKeys : keys.indexes.length);
    }

    private Cell cell(KeyBuckets keys, int number) {
        if (number == 0) {
            return cells.get(allKeys);
        }
        return cells.get(keys.isAll() ? number - 1 : keys.indexes[number - 1]);
    }

    /** Reports everything that the shard's present lineage lacks. */
    public void rebase() {
        for (int i = 0; i <= allKeys; i++) {
            rebase(i);
        }
    }

    /** Returns the cell as it is afterwards. */
    private Cell rebase(int bucket) {
        Cell cell = cells.get(bucket); // first, or a cell of a newer lineage would look lost
        Lineage lineage = shard.lineage();
        if (lineage == null) {
            return cell;
        }
        Mark mark = cell.primary();
        // The lane settles a former primary's marks before the lineage changes, so an open mark is the new primary's.
        boolean primaryLost = mark != null && mark.isSettled() && isLost(mark.position(), lineage);
        boolean replicaLost = cell.replica() != null && isLost(cell.replica(), lineage);
        if (!primaryLost && !replicaLost) {
            return cell;
        }
        // The lost position also stood for earlier writes that have survived, and a replica may still lack those.
        Position floor = replicaLost ? lineage.start() : shard.further(cell.replica(), lineage.start());
        Cell rest = new Cell(primaryLost ? null : mark, floor);
        if (lineage.equals(shard.lineage()) && cells.compareAndSet(bucket, cell, rest)) {
            report(primaryLost && mark != null ? mark.position() : cell.replica(), lineage.history());
        }
        return rebase(bucket);
    }

    private static boolean isLost(@Nullable Position seen, Lineage lineage) {
        return seen == null || !lineage.survives(seen);
    }

    /** Whether there was a rollback since the last call of this method. */
    public boolean takeRollback() {
        if (!rolledBack) {
            return false;
        }
        rolledBack = false;
        return true;
    }
}
