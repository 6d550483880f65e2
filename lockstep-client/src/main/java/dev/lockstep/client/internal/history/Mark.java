package dev.lockstep.client.internal.history;

import dev.lockstep.topology.Position;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A moment on one connection, whose position becomes known with the next {@code INFO replication} on it.
 *
 * <p>All calls that are answered between two of those share one mark, so remembering what a session has seen costs a
 * reference. The position is an upper bound: it may include writes of others that came a little later. Thread-safe.
 */
public final class Mark {

    /** Which connection to the primary it was taken on; later ones have greater numbers. */
    private final long epoch;
    /** Which moment on that connection; later ones have greater numbers. */
    private final long sequence;

    /** What all floors hold of it that have seen no replica: one for all, as a busy connection raises them with every answer. */
    final Floor.Cell alone = new Floor.Cell(this, null);

    private long reportedAt;
    private boolean reported;
    private volatile @Nullable Position position; // written after them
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

    boolean isAfter(Mark other) {
        return epoch != other.epoch ? epoch > other.epoch : sequence > other.sequence;
    }

    /** The position, or null while it is not known, or if it never will be. */
    @Nullable
    public Position position() {
        return position;
    }

    /** Whether nothing more will be learnt about it. */
    public boolean isSettled() {
        return settled;
    }

    /** Whether its position was told before a time: what is asked later is answered by a server that has executed all of it. */
    boolean wasReportedBefore(long time) {
        return position != null && reported && reportedAt - time < 0;
    }

    /** Settles it: with its position, or with null if the connection was lost before one was told. */
    public void settle(@Nullable Position found) {
        settle(found, false, 0);
    }

    /** Settles it with the position that has been told now. */
    public void settle(@Nullable Position found, long now) {
        settle(found, true, now);
    }

    /** Settles it as another one that is settled, and was taken later. */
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

    /** Runs {@code action} when the mark is settled; at once if it is. */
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
