package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.internal.faults.Placement;
import dev.lockstep.drill.internal.faults.PrimaryChange;
import java.util.ArrayList;
import java.util.List;

/**
 * The periods in which a failover may have lost acknowledged writes, as derived from the workload's lists.
 *
 * <p>Replication is asynchronous. A new primary holds a prefix of what its predecessor acknowledged, and no server reports where that
 * prefix ends. The appended elements show it. An element that survived proves that every write acknowledged before it was sent
 * survived too. The first surviving element after the failover proves that writes reach the new primary. Only a write between these
 * two proofs may be lost.
 *
 * <p>Each shard has its own windows, derived from the lists that it certainly held. A key whose slot moved to the shard counts as
 * written when it arrived, however old its value is.
 */
final class LossWindows {
    /* The old primary can acknowledge writes after the promotion, if it was frozen and thawed, or cut off from all but the client.
     * Those writes are lost too. Its reply may still be in transit when the new primary has answered another caller. A frozen
     * application reads no reply, so only the time in which it runs counts. */
    private static final long MARGIN_NANOS = 250_000_000;

    /* A failover during a slot move may undo the move, or lose keys that had just arrived. The source may return with keys that had
     * left, and the target without keys that had come. Other nodes may not know yet of a move that ended less than this long before
     * the new primary was seen, which is about 2 s after the old one failed. */
    private static final long GOSSIP_NANOS = 3_000_000_000L;

    private record Window(PrimaryChange change, long from, long to) {}

    /**
     * A primary came back from a restart with a new history, and served until a replica of its old history took over. What survived on
     * that replica says nothing of what the restarted primary held.
     */
    private record Interlude(PrimaryChange restart, long ends) {}

    private final Placement placement;
    private final List<Interlude> interludes = new ArrayList<>();
    private final List<Window> windows = new ArrayList<>();

    LossWindows(ClientHistory history) {
        this.placement = history.placement();
        List<PrimaryChange> changes = history.changes();
        if (changes.isEmpty()) {
            return;
        }
        List<RecordedCall> survived = new ArrayList<>();
        List<RecordedCall> lost = new ArrayList<>();
        for (Acknowledged writes : Acknowledged.of(history)) {
            writes.there().stream().filter(write -> write.op() == Op.APPEND).forEach(survived::add);
            writes.gone().stream().filter(write -> write.op() == Op.APPEND).forEach(lost::add);
        }
        for (int i = 0; i < changes.size(); i++) {
            PrimaryChange change = changes.get(i);
            if (change.from().equals(change.to())) {
                changes.subList(i + 1, changes.size()).stream()
                        .filter(next ->
                                next.shard() == change.shard() && !next.to().equals(change.to()))
                        .findFirst()
                        .ifPresent(next -> interludes.add(
                                new Interlude(change, history.pauses().afterRunning(next.after(), MARGIN_NANOS))));
            }
            long nextBegins = nextChangeOf(change.shard(), changes, i + 1);
            long from = Long.MIN_VALUE;
            for (RecordedCall append : survived) {
                if (append.returned() <= change.before()
                        && placement.surelyHolds(
                                change.shard(), history.key(append).slot(), append.invoked(), change.before())) {
                    from = Math.max(from, append.invoked());
                }
            }
            long to = change.after();
            for (RecordedCall append : lost) {
                if (append.returned() <= nextBegins
                        && placement.mayHold(
                                change.shard(), history.key(append).slot(), append.invoked(), append.returned())) {
                    to = Math.max(to, append.returned());
                }
            }
            long proven = nextBegins;
            for (RecordedCall append : survived) {
                if (append.invoked() > to
                        && placement.surelyHolds(
                                change.shard(), history.key(append).slot(), append.invoked(), append.returned())) {
                    proven = Math.min(proven, append.returned());
                }
            }
            long delivered = history.pauses().afterRunning(to, MARGIN_NANOS);
            windows.add(new Window(change, from, Math.max(proven, delivered)));
        }
    }

    private static long nextChangeOf(int shard, List<PrimaryChange> changes, int from) {
        for (int i = from; i < changes.size(); i++) {
            if (changes.get(i).shard() == shard) {
                return changes.get(i).before();
            }
        }
        return Long.MAX_VALUE;
    }

    /** Whether a write to this slot that was present at {@code confirmed} may be gone for a read that ends at {@code readEnds}. */
    boolean mayBeLost(int slot, long confirmed, long readEnds) {
        for (Window window : windows) {
            PrimaryChange change = window.change;
            if (change.before() <= readEnds
                    && confirmed <= window.to
                    && placement.mayHold(change.shard(), slot, Math.max(confirmed, change.before()), window.to)
                    && window.from < Math.max(confirmed, placement.arrival(change.shard(), slot, window.to))) {
                return true;
            }
        }
        for (Interlude interlude : interludes) {
            PrimaryChange restart = interlude.restart;
            if (confirmed <= restart.after()
                    && restart.before() <= readEnds
                    && readEnds <= interlude.ends
                    && placement.mayHold(restart.shard(), slot, restart.before(), readEnds)) {
                return true;
            }
        }
        return mayBeUndone(slot, confirmed, readEnds);
    }

    /**
     * Whether a failover can have lost this acknowledged write: nothing that survived was sent after it, and the old primary could
     * still take it. For a shard whose slots do not move.
     */
    boolean fellIntoFailover(RecordedCall write) {
        return windows.stream()
                .anyMatch(window -> window.from < write.returned() && write.invoked() <= window.change.over());
    }

    /** By when every node has heard that the move is over. */
    private static long knownToAll(Placement.Move move) {
        return move.ended() == Long.MAX_VALUE ? move.ended() : move.ended() + GOSSIP_NANOS;
    }

    /**
     * Whether the write may be lost because a failover in one of two shards interrupted the move of its slot between them. No server
     * reports such a loss, so no client can.
     */
    boolean mayBeUndone(int slot, long confirmed, long readEnds) {
        for (Placement.Move move : placement.moves()) {
            if (move.slots().contains(slot) && move.began() <= readEnds) {
                for (Window window : windows) {
                    PrimaryChange change = window.change;
                    boolean concerned = change.shard() == move.from() || change.shard() == move.to();
                    boolean overlaps = change.after() >= move.began() && change.before() <= knownToAll(move);
                    if (concerned
                            && overlaps
                            && change.before() <= readEnds
                            && confirmed <= Math.max(window.to, move.ended())) {
                        return true;
                    }
                }
            }
        }
        return false;
    }
}
