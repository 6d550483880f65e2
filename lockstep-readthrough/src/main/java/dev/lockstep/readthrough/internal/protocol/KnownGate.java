package dev.lockstep.readthrough.internal.protocol;

import dev.lockstep.readthrough.internal.protocol.GateState.Statement;
import dev.lockstep.topology.SlotRange;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * The gate's state as this process last read it. Times come from the process's monotonic clock.
 *
 * <p>A process trusts a state for {@link #LASTS}, counted from before its query. So that long after any process got a reply, no
 * process trusts an older state.
 *
 * @param version of the row that had this state
 * @param askedAt the time just before the query
 * @param since for each number, when this process first read it, or read a closed gate directly before it
 */
public record KnownGate(GateState gate, long version, long askedAt, Map<String, Long> since) {

    /** Must be shorter than a failover. The process reads the gate again before this time ends. */
    public static final long LASTS = Duration.ofSeconds(1).toNanos();

    public KnownGate {
        since = Map.copyOf(since);
    }

    /**
     * The first state that this process has read.
     *
     * @param since when the reply came
     */
    public static KnownGate first(GateState gate, long version, long askedAt, long since) {
        Map<String, Long> known = new HashMap<>();
        gate.statements().forEach(statement -> known.put(statement.number(), since));
        gate.leases().forEach(lease -> known.put(lease.number(), since));
        return new KnownGate(gate, version, askedAt, known);
    }

    /** Takes another reply. Replies may overtake one another, so the one with the later query wins. */
    public KnownGate after(GateState now, long nowVersion, long asked, long answeredAt) {
        if (asked - askedAt < 0) {
            return this;
        }
        if (now.equals(gate)) {
            return new KnownGate(gate, nowVersion, asked, since);
        }
        // A state that this process has missed may have been open, and others may still trust it.
        boolean missedNone = nowVersion == version + 1;
        Map<String, Long> known = new HashMap<>();
        for (int i = 0; i < now.statements().size(); i++) {
            String number = now.statements().get(i).number();
            Long before = since.get(number);
            long time = before != null ? before : missedNone ? closedSince(now.range(i), answeredAt) : answeredAt;
            known.merge(number, time, (one, other) -> one - other > 0 ? one : other);
        }
        for (Lease lease : now.leases()) {
            known.put(lease.number(), since.getOrDefault(lease.number(), answeredAt));
        }
        return new KnownGate(now, nowVersion, asked, known);
    }

    /**
     * Since when this process has known these slots as closed. The number that reopens them makes no writer wait again, since
     * every state that is still trusted says that they are closed.
     */
    private long closedSince(SlotRange slots, long otherwise) {
        Long latest = null;
        for (Statement old : gate.within(slots)) {
            if (!old.isClosed()) {
                return otherwise;
            }
            long time = since(old);
            latest = latest == null || time - latest > 0 ? (Long) time : latest;
        }
        return latest == null ? otherwise : latest;
    }

    /** The same state, which no read may trust any more. */
    public KnownGate distrusted() {
        return new KnownGate(gate, version, askedAt - LASTS, since);
    }

    /** Whether a read that begins now may trust this state. */
    public boolean holds(long now) {
        return now - askedAt < LASTS;
    }

    /** How long a writer must wait between deleting a key of this cache and its commit; {@link Lease} says why. */
    public long nearNanos(int cache, long now) {
        Lease lease = gate.lease(cache);
        if (lease == null) {
            return 0;
        }
        return isKnownFor(LASTS, lease, now) ? TimeUnit.MILLISECONDS.toNanos(lease.millis()) : Lease.LONGEST.toNanos();
    }

    /** Whether all writers wait long enough for a near cache with a lease of this length. */
    public boolean allowsNear(int cache, long nanos, long now) {
        Lease lease = gate.lease(cache);
        return lease != null
                && TimeUnit.MILLISECONDS.toNanos(lease.millis()) >= nanos
                && isKnownFor(LASTS + nanos, lease, now);
    }

    private boolean isKnownFor(long nanos, Lease lease, long now) {
        Long time = since.get(lease.number());
        return time != null && now - time >= nanos;
    }

    /** Since when this process has known the number of a slot. */
    public long since(int slot) {
        return since(gate.at(slot));
    }

    long since(Statement statement) {
        Long time = since.get(statement.number());
        if (time == null) {
            throw new IllegalArgumentException("Not a statement of this gate: " + statement);
        }
        return time;
    }
}
