package dev.lockstep.client.internal.history;

import dev.lockstep.topology.Position;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A moment on one connection. Its position becomes known with the next {@code INFO replication} on that connection. Thread-safe.
 *
 * <p>All calls that are answered between two INFOs share one mark, so a session needs only a reference to remember what it has seen.
 * The position is an upper bound: it may include slightly later writes of other clients.
 */
public final class Mark {

    /** Stands for a position that nobody has asked for. */
    public static final Mark UNKNOWN = new Mark(0, 0);

    static {
        UNKNOWN.settle(null);
    }

    /** The number of the connection to the primary. Later connections have greater numbers. */
    private final long epoch;
    /** The number of the moment on that connection. Later moments have greater numbers. */
    private final long sequence;

    /** The cell that all floors without a replica's position share, since a busy connection raises a floor with every reply. */
    final Floor.Cell alone = new Floor.Cell(this, null);

    private long reportedAt;
    private boolean reported;
    private volatile @Nullable Position position; // written after the two fields above
    private volatile boolean settled;
    private @Nullable List<Runnable> waiting;

    public Mark(long epoch, long sequence) {
        this.epoch = epoch;
        this.sequence = sequence;
    }

    /** The next moment on the same connection. */
    public Mark next() {
        return new Mark(epoch, sequence + 1);
    }

    public boolean isAfter(Mark other) {
        return epoch != other.epoch ? epoch > other.epoch : sequence > other.sequence;
    }

    /** The position; null while it is unknown, which may be for ever. */
    @Nullable
    public Position position() {
        return position;
    }

    /** Whether the mark has its position, or will never get one. */
    public boolean isSettled() {
        return settled;
    }

    /** Whether the server is known to have executed all that the mark covers before this time. */
    boolean wasReportedBefore(long time) {
        return settled && reported && reportedAt - time < 0;
    }

    /** Settles the mark with its position, or with null if the connection was lost before the server reported one. */
    public void settle(@Nullable Position found) {
        settle(found, false, 0);
    }

    /** Settles the mark with a position that the server has just reported. */
    public void settle(@Nullable Position found, long now) {
        settle(found, true, now);
    }

    /** Settles the mark like a later mark that is settled already. */
    public void settleLike(Mark other) {
        settle(other.position, other.reported, other.reportedAt);
    }

    private void settle(@Nullable Position found, boolean justReported, long now) {
        List<Runnable> toRun;
        synchronized (this) {
            if (settled) {
                return;
            }
            reported = justReported;
            reportedAt = now;
            position = found;
            settled = true;
            toRun = waiting;
            waiting = null;
        }
        if (toRun != null) {
            toRun.forEach(Runnable::run);
        }
    }

    /** Runs the action when the mark is settled; at once if it is settled already. */
    public void whenSettled(Runnable action) {
        synchronized (this) {
            if (!settled) {
                if (waiting == null) {
                    waiting = new ArrayList<>();
                }
                waiting.add(action);
                return;
            }
        }
        action.run();
    }
}
