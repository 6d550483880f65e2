package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.topology.Position;
import java.util.ArrayDeque;
import java.util.EnumSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The unresolved marks of one link to a primary, and the schedule of the {@code INFO replication} commands that resolve them. Any thread
 * may read or raise the demand, ask for eager tracking or request an INFO; the rest is confined to the link's event loop until the link is
 * lost.
 */
final class LinkMarks {
    /* One INFO costs the server as much as ten GETs, so not every batch gets one. If a call needs its position, a batch gets an INFO:
     * - after 1 ms and 32 commands, so that a crash leaves at most a millisecond of a busy session without positions;
     * - after 4 ms, however few the commands;
     * - always while sessions read from replicas ("eager" tracking), since they need the positions at once.
     * If no further batch comes, a timer sends the INFO within 5 ms. A timer of 1 ms would slow a single caller by a tenth.
     * If no call needs its position, an INFO follows within 500 ms. */

    static final long MAX_URGENT_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(5);
    private static final long BUSY_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
    private static final int BUSY_COMMANDS = 32;
    private static final long QUIET_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(4);
    private static final long LAZY_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long EAGER_PERIOD_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** How much the current mark is in demand. It only rises, until an INFO is sent and the next mark begins as UNUSED. */
    enum Demand {
        /** No command has the mark. */
        UNUSED,
        /** Commands have the mark, but nobody waits for its position. */
        LAZY,
        /** A replica read, a durable write or the detection of lost writes needs its position soon. */
        URGENT
    }

    private record Sent(PositionMark mark, Demand demand) {}

    /** The marks whose INFO is on its way. */
    private final ArrayDeque<Sent> awaitingInfo = new ArrayDeque<>();

    private final AtomicReference<Demand> demand = new AtomicReference<>(Demand.UNUSED);
    private volatile PositionMark current;
    private final Set<Demand> runningTimers = EnumSet.noneOf(Demand.class);
    private volatile boolean infoRequested;
    private volatile long eagerUntilNanos;
    private long lastInfoAtNanos;
    private int commandsSinceInfo;

    LinkMarks(long connectionNumber, long nowNanos) {
        current = new PositionMark(connectionNumber, 0);
        eagerUntilNanos = nowNanos;
        lastInfoAtNanos = nowNanos - MAX_URGENT_DELAY_NANOS;
    }

    PositionMark current() {
        return current;
    }

    Demand demand() {
        return Objects.requireNonNull(demand.get());
    }

    /** Returns false if the demand was as high already. */
    boolean raiseDemand(Demand next) {
        for (Demand seen = demand(); seen.compareTo(next) < 0; seen = demand()) {
            if (demand.compareAndSet(seen, next)) {
                return true;
            }
        }
        return false;
    }

    /** Gives the next batch an INFO, even an empty batch. */
    void requestInfo() {
        infoRequested = true;
    }

    /** Returns whether an INFO was requested, and clears the request. */
    boolean takeInfoRequest() {
        boolean requested = infoRequested;
        if (requested) {
            infoRequested = false;
        }
        return requested;
    }

    void trackEagerly(long nowNanos) {
        eagerUntilNanos = nowNanos + EAGER_PERIOD_NANOS;
    }

    /** Returns whether the batch must end with an INFO, and then begins the next mark. Otherwise ensures that a later batch comes in time. */
    boolean onBatch(int commands, NodeLink link, long nowNanos) {
        commandsSinceInfo += commands;
        Demand seen = demand();
        boolean eager = nowNanos - eagerUntilNanos < 0;
        if (takeInfoRequest() || isInfoDue(seen, eager, nowNanos - lastInfoAtNanos, commandsSinceInfo)) {
            lastInfoAtNanos = nowNanos;
            commandsSinceInfo = 0;
            awaitingInfo.add(new Sent(current, demand.getAndSet(Demand.UNUSED)));
            current = current.next(); // after the reset, so that no demand for this mark is lost
            return true;
        }
        if (seen != Demand.UNUSED && runningTimers.add(seen)) {
            long maxDelayNanos = seen == Demand.URGENT ? MAX_URGENT_DELAY_NANOS : LAZY_INTERVAL_NANOS;
            link.schedule(lastInfoAtNanos + maxDelayNanos - nowNanos, () -> {
                runningTimers.remove(seen);
                link.scheduleDrain();
            });
        }
        return false;
    }

    static boolean isInfoDue(Demand demand, boolean eager, long sinceInfoNanos, int commandsSinceInfo) {
        long urgentIntervalNanos = commandsSinceInfo >= BUSY_COMMANDS ? BUSY_INTERVAL_NANOS : QUIET_INTERVAL_NANOS;
        return switch (demand) {
            case UNUSED -> false;
            case LAZY -> eager || sinceInfoNanos >= LAZY_INTERVAL_NANOS;
            case URGENT -> eager || sinceInfoNanos >= urgentIntervalNanos;
        };
    }

    PositionMark takeOldestSent() {
        return awaitingInfo.remove().mark;
    }

    boolean isInfoInFlight() {
        return !awaitingInfo.isEmpty();
    }

    /** Whether the server may have executed commands whose position it has not reported. */
    boolean hasUnresolved() {
        return demand() != Demand.UNUSED || isInfoInFlight();
    }

    /**
     * Resolves the marks of a lost link.
     *
     * <p>If {@code position} is null, a mark is normally resolved as unknown, and its commands count as lost. For reads that need no
     * position, this would report a rollback after nearly every crash. So the marks before the first urgent one get {@code lastKnown}.
     *
     * @param position a position that includes all commands of the link; null if none is known
     * @return whether any command got the last known position, which may be too low
     */
    boolean resolveAll(@Nullable Position position, @Nullable Position lastKnown, long nowNanos) {
        boolean mayBeTooLow = false;
        boolean guessing = position == null;
        awaitingInfo.add(new Sent(current, demand()));
        for (Sent sent = awaitingInfo.poll(); sent != null; sent = awaitingInfo.poll()) {
            guessing &= sent.demand != Demand.URGENT;
            mayBeTooLow |= guessing && hasUnresolved();
            sent.mark.resolve(guessing ? lastKnown : position, nowNanos);
        }
        return mayBeTooLow;
    }
}
