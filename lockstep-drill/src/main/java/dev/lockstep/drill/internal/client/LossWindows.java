package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.internal.faults.PrimaryChange;
import dev.lockstep.drill.internal.faults.SlotPlacement;
import java.util.ArrayList;
import java.util.List;

/**
 * The periods of a drill in which a failover may have lost acknowledged writes. Checkers use them to distinguish data that Redis lost from
 * a client bug. Times are nanoseconds since the drill began.
 *
 * <p>Replication is asynchronous, so a new primary holds only a prefix of its predecessor's writes. No server reports where that prefix
 * ends, but the workload's list appends reveal it. Suppose that A, B and C were appended around a failover, and only B is missing. Then
 * every write acknowledged before A was sent has survived, and C shows that writes reached the new primary. Only writes between A and C may
 * be lost.
 *
 * <p>Each shard has its own windows, derived from the lists that it certainly owned. A key whose slot moved to the shard counts as written
 * when it arrived, however old its value is.
 */
final class LossWindows {
    /* The old primary can acknowledge writes after the promotion, if it was frozen and thawed, or cut off from all but the client.
     * Those writes are lost too. Its reply may still be in transit when the new primary has answered another caller. A frozen
     * application reads no reply, so only the time in which it runs counts. */
    private static final long LATE_REPLY_MARGIN_NANOS = 250_000_000;

    /* A failover during a slot move may undo the move, or lose keys that had just arrived. The source may return with keys that had
     * left, and the target without keys that had come. Other nodes may not know yet of a move that ended less than this long before
     * the new primary was seen, which is about 2 s after the old one failed. */
    private static final long GOSSIP_DELAY_NANOS = 3_000_000_000L;

    private record Window(PrimaryChange change, long fromNanos, long toNanos) {}

    /**
     * A primary that restarted with a new replication ID, and served until a replica with the old ID took over. The final lists come from
     * that replica, so they do not show which data the restarted primary had.
     */
    private record InterimPrimary(PrimaryChange restart, long endNanos) {}

    /** The history of slot ownership. While a slot moves, both shards may own it, and neither certainly does. */
    private final SlotPlacement placement;

    private final List<InterimPrimary> interimPrimaries = new ArrayList<>();
    private final List<Window> windows = new ArrayList<>();

    LossWindows(ClientHistory history) {
        this.placement = history.placement();
        List<PrimaryChange> changes = history.primaryChanges();
        if (changes.isEmpty()) {
            return;
        }
        List<RecordedCall> survived = new ArrayList<>();
        List<RecordedCall> lost = new ArrayList<>();
        for (AcknowledgedWrites writes : AcknowledgedWrites.of(history)) {
            writes.survived().stream().filter(write -> write.op() == Op.APPEND).forEach(survived::add);
            writes.lost().stream().filter(write -> write.op() == Op.APPEND).forEach(lost::add);
        }
        for (int i = 0; i < changes.size(); i++) {
            PrimaryChange change = changes.get(i);
            // The same node before and after the change means that the primary restarted.
            if (change.oldPrimary().equals(change.newPrimary())) {
                changes.subList(i + 1, changes.size()).stream()
                        .filter(next -> next.shard() == change.shard()
                                && !next.newPrimary().equals(change.newPrimary()))
                        .findFirst()
                        .ifPresent(next -> interimPrimaries.add(new InterimPrimary(
                                change,
                                history.pauses().nanosAfterRunningFor(next.latestNanos(), LATE_REPLY_MARGIN_NANOS))));
            }
            long nextChangeNanos = nextChangeNanos(change.shard(), changes, i + 1);
            // The window opens with the last append before the change that survived.
            long fromNanos = Long.MIN_VALUE;
            for (RecordedCall append : survived) {
                if (append.returnedNanos() <= change.earliestNanos()
                        && history.certainlyOwns(change.shard(), append, change.earliestNanos())) {
                    fromNanos = Math.max(fromNanos, append.invokedNanos());
                }
            }
            // The window extends to the last lost append, and from there to the next append that survived.
            long toNanos = change.latestNanos();
            for (RecordedCall append : lost) {
                if (append.returnedNanos() <= nextChangeNanos
                        && history.mayOwn(change.shard(), append, append.returnedNanos())) {
                    toNanos = Math.max(toNanos, append.returnedNanos());
                }
            }
            long firstSurvivorNanos = nextChangeNanos;
            for (RecordedCall append : survived) {
                if (append.invokedNanos() > toNanos
                        && history.certainlyOwns(change.shard(), append, append.returnedNanos())) {
                    firstSurvivorNanos = Math.min(firstSurvivorNanos, append.returnedNanos());
                }
            }
            // Add the margin for late replies, not counting time in which a fault froze the application.
            long lastReplyNanos = history.pauses().nanosAfterRunningFor(toNanos, LATE_REPLY_MARGIN_NANOS);
            windows.add(new Window(change, fromNanos, Math.max(firstSurvivorNanos, lastReplyNanos)));
        }
    }

    private static long nextChangeNanos(int shard, List<PrimaryChange> changes, int startIndex) {
        for (int i = startIndex; i < changes.size(); i++) {
            if (changes.get(i).shard() == shard) {
                return changes.get(i).earliestNanos();
            }
        }
        return Long.MAX_VALUE;
    }

    /** Whether a write to this slot that was present at {@code confirmedNanos} may be gone for a read that ends at {@code readEndNanos}. */
    boolean mayBeLost(int slot, long confirmedNanos, long readEndNanos) {
        // Case 1: a failover may have happened before the read ended, its shard may have owned the slot, and the write
        // (or the slot's arrival in the shard) falls within its loss window.
        for (Window window : windows) {
            PrimaryChange change = window.change;
            if (change.earliestNanos() <= readEndNanos
                    && confirmedNanos <= window.toNanos
                    && placement.mayOwn(
                            change.shard(), slot, Math.max(confirmedNanos, change.earliestNanos()), window.toNanos)
                    && window.fromNanos
                            < Math.max(
                                    confirmedNanos, placement.lastArrivalNanos(change.shard(), slot, window.toNanos))) {
                return true;
            }
        }
        // Case 2: the write preceded a primary's restart, and the restarted primary may have served the read.
        for (InterimPrimary interim : interimPrimaries) {
            PrimaryChange restart = interim.restart;
            if (confirmedNanos <= restart.latestNanos()
                    && restart.earliestNanos() <= readEndNanos
                    && readEndNanos <= interim.endNanos
                    && placement.mayOwn(restart.shard(), slot, restart.earliestNanos(), readEndNanos)) {
                return true;
            }
        }
        // Case 3: a failover interrupted a move of the slot.
        return mayBeLostInSlotMove(slot, confirmedNanos, readEndNanos);
    }

    /**
     * Whether a failover may have lost this acknowledged write: the write returned after a loss window opened, and began before the old
     * primary stepped down. Valid only for a shard whose slots do not move.
     */
    boolean mayBeLostInFailover(RecordedCall write) {
        return windows.stream()
                .anyMatch(window -> window.fromNanos < write.returnedNanos()
                        && write.invokedNanos() <= window.change.stepDownNanos());
    }

    /** The time by which every node knows that the move has completed. */
    private static long propagatedNanos(SlotPlacement.Move move) {
        return move.endNanos() == Long.MAX_VALUE ? move.endNanos() : move.endNanos() + GOSSIP_DELAY_NANOS;
    }

    /**
     * Whether the write may be lost because a failover in one of two shards interrupted the move of its slot between them. No server
     * reports such a loss, so no client can.
     */
    boolean mayBeLostInSlotMove(int slot, long confirmedNanos, long readEndNanos) {
        for (SlotPlacement.Move move : placement.moves()) {
            if (move.slots().contains(slot) && move.startNanos() <= readEndNanos) {
                for (Window window : windows) {
                    PrimaryChange change = window.change;
                    boolean involvesShard = change.shard() == move.fromShard() || change.shard() == move.toShard();
                    boolean overlaps = change.latestNanos() >= move.startNanos()
                            && change.earliestNanos() <= propagatedNanos(move);
                    if (involvesShard
                            && overlaps
                            && change.earliestNanos() <= readEndNanos
                            && confirmedNanos <= Math.max(window.toNanos, move.endNanos())) {
                        return true;
                    }
                }
            }
        }
        return false;
    }
}
