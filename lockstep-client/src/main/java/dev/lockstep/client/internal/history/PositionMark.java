package dev.lockstep.client.internal.history;

import dev.lockstep.topology.Position;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * A point in the command stream of a connection to the primary. Like a future, it is later resolved to a replication position, by the next
 * {@code INFO replication} on that connection. Lock-free.
 *
 * <p>All calls answered between two INFOs share one mark, so a session needs only a reference to remember what it has seen. The position is
 * an upper bound: it may include slightly later writes of other clients.
 */
public final class PositionMark {

    /** A mark without a position, used where none has been requested. */
    public static final PositionMark UNKNOWN = new PositionMark(0, 0);

    static {
        UNKNOWN.resolveAsUnknown();
    }

    /** Increases with each new connection to the primary. */
    private final long connectionNumber;
    /** Increases with each mark on that connection. */
    private final long sequence;

    /** A preallocated entry for sessions that have seen only this mark, which avoids an allocation for every reply. */
    final ReadFloor.Cell sharedCell = new ReadFloor.Cell(this, null);

    private long reportedAtNanos;
    /** Whether a reply of the server resolved the mark. Only then is {@code reportedAtNanos} valid. */
    private boolean reported;

    private volatile @Nullable Position position; // written after the two fields above
    private volatile boolean resolved;
    private final AtomicBoolean resolving = new AtomicBoolean();
    private final Queue<Runnable> callbacks = new ConcurrentLinkedQueue<>();

    public PositionMark(long connectionNumber, long sequence) {
        this.connectionNumber = connectionNumber;
        this.sequence = sequence;
    }

    /** The next mark on the same connection. */
    public PositionMark next() {
        return new PositionMark(connectionNumber, sequence + 1);
    }

    public boolean isAfter(PositionMark other) {
        return connectionNumber != other.connectionNumber
                ? connectionNumber > other.connectionNumber
                : sequence > other.sequence;
    }

    /** The position; null while it is unknown, which may be for ever. */
    @Nullable
    public Position position() {
        return position;
    }

    /** Whether the mark has its position, or will never get one. */
    public boolean isResolved() {
        return resolved;
    }

    /** Whether the server is known to have executed all that the mark covers before this time. */
    boolean wasReportedBefore(long timeNanos) {
        return resolved && reported && reportedAtNanos - timeNanos < 0;
    }

    /** Resolves the mark; with null if the connection was lost before the server reported a position. */
    public void resolve(@Nullable Position result) {
        resolve(result, false, 0);
    }

    /** Records that the position will never be known, so that the mark's commands count as possibly lost. */
    public void resolveAsUnknown() {
        resolve(null);
    }

    /** Resolves the mark with a position that the server has just reported. */
    public void resolve(@Nullable Position result, long nowNanos) {
        resolve(result, true, nowNanos);
    }

    /** Copies the result of a later mark that is already resolved. */
    public void resolveFrom(PositionMark other) {
        resolve(other.position, other.reported, other.reportedAtNanos);
    }

    private void resolve(@Nullable Position result, boolean justReported, long nowNanos) {
        if (!resolving.compareAndSet(false, true)) {
            return;
        }
        reported = justReported;
        reportedAtNanos = nowNanos;
        position = result;
        resolved = true;
        runCallbacks();
    }

    /** Runs the action once the mark is resolved; immediately if it already is. */
    public void whenResolved(Runnable action) {
        if (resolved) {
            action.run();
            return;
        }
        callbacks.add(action);
        if (resolved) {
            runCallbacks();
        }
    }

    private void runCallbacks() {
        for (Runnable action = callbacks.poll(); action != null; action = callbacks.poll()) {
            action.run();
        }
    }
}
