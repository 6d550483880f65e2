package dev.lockstep.readthrough.internal.cache.gate;

import dev.lockstep.readthrough.internal.cache.jdbc.GateRow;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.GateText;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This process's latest snapshots of the gate: one for readers, and one for writers. They differ while the row is invalid and awaits a
 * reset, or if a writer has read it in its own transaction. Thread-safe.
 */
public final class GateSnapshots {

    private static final Logger log = LoggerFactory.getLogger(DatabaseGate.class);

    private final LongSupplier nanoClock;

    /** The snapshot for readers. Never taken from a row that needs a reset. */
    private volatile @Nullable GateSnapshot readerSnapshot;
    /** The snapshot for writers, from any row. That is safe, since a reset assigns new epoch IDs before any reader uses the row. */
    private volatile @Nullable GateSnapshot writerSnapshot;

    /** Stale reads may use only a snapshot that was queried after this time. */
    private volatile long revokedAtNanos;

    GateSnapshots(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        revokedAtNanos = nanoClock.getAsLong();
    }

    @Nullable
    GateSnapshot forReaders() {
        return readerSnapshot;
    }

    GateSnapshot forWriters() {
        return Objects.requireNonNull(writerSnapshot);
    }

    /** The readers' snapshot, however old; null if stale reads were revoked since, or a writer has seen other epochs. */
    public @Nullable GateSnapshot forStaleReads() {
        GateSnapshot last = readerSnapshot;
        GateSnapshot newest = writerSnapshot;
        if (last == null || newest == null || last.queriedAtNanos() - revokedAtNanos <= 0) {
            return null;
        }
        return last.state().epochs().equals(newest.state().epochs()) ? last : null;
    }

    /** Stops stale reads until the gate is read again. */
    public void revokeStaleReads() {
        revokedAtNanos = nanoClock.getAsLong();
    }

    synchronized void expireForReaders() {
        revokeStaleReads();
        GateSnapshot snapshot = readerSnapshot;
        readerSnapshot = snapshot == null ? null : snapshot.expired();
    }

    /** Records a row that the dedicated connection has read. */
    void update(GateRow row, long queriedAtNanos) {
        if (row.isValid()) {
            updateBoth(row.state(), row.version(), queriedAtNanos);
        } else if (writerSnapshot != null) {
            revokeStaleReads();
            updateForWriter(row.version(), row.state(), queriedAtNanos);
        }
    }

    private synchronized void updateBoth(GateState state, long version, long queriedAtNanos) {
        GateSnapshot before = readerSnapshot;
        long nowNanos = nanoClock.getAsLong();
        GateSnapshot after = before == null
                ? GateSnapshot.first(state, version, queriedAtNanos, nowNanos)
                : before.updatedWith(state, version, queriedAtNanos, nowNanos);
        readerSnapshot = after;
        if (log.isDebugEnabled() && (before == null || !before.state().equals(after.state()))) {
            log.debug(
                    "Loaded version {} of the cache state from the table lockstep_gate: {}",
                    version,
                    GateText.format(after.state()));
        }
        writerSnapshot = before == null ? after : forWriters().updatedWith(state, version, queriedAtNanos, nowNanos);
    }

    /**
     * Records a row that was read for a writer, and returns a snapshot of exactly that row. The shared snapshot is not returned, since
     * another thread may have read it before this writer took its locks.
     */
    public synchronized GateSnapshot updateForWriter(long version, GateState state, long queriedAtNanos) {
        GateSnapshot before = forWriters();
        long nowNanos = nanoClock.getAsLong();
        writerSnapshot = before.updatedWith(state, version, queriedAtNanos, nowNanos);
        // updatedWith() ignores an older query. With the time of the previous one, it always takes this row.
        return before.updatedWith(state, version, before.queriedAtNanos(), nowNanos);
    }
}
