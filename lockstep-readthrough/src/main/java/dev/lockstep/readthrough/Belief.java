package dev.lockstep.readthrough;

import dev.lockstep.readthrough.GateState.Statement;
import dev.lockstep.topology.SlotRange;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * What this process knows of the gate, and since when. Times are those of its own clock that never goes back.
 *
 * <p>It is believed for {@link #LASTS}, counted from before it was asked for. So once that time has passed since somebody else was
 * answered, nobody believes in anything older than that answer.
 *
 * @param askedAt before it was asked for
 * @param since for each number, when this process first had an answer with it, or with a closed gate before it
 */
record Belief(GateState gate, long askedAt, Map<String, Long> since) {

    /** Must be shorter than a failover takes, and is asked for anew after half of it. */
    static final long LASTS = Duration.ofSeconds(1).toNanos();

    Belief {
        since = Map.copyOf(since);
    }

    /**
     * The first answer that this process has.
     *
     * @param since when it came, or earlier if the gate is known to have said the same then
     */
    static Belief first(GateState gate, long askedAt, long since) {
        Map<String, Long> known = new HashMap<>();
        gate.statements().forEach(statement -> known.put(statement.number(), since));
        gate.leases().forEach(lease -> known.put(lease.number(), since));
        return new Belief(gate, askedAt, known);
    }

    /** Another answer. Answers may overtake one another: of two, the one counts that was asked for later. */
    Belief told(GateState now, long asked, long answeredAt) {
        if (asked - askedAt < 0) {
            return this;
        }
        if (now.equals(gate)) {
            return new Belief(gate, asked, since);
        }
        Map<String, Long> known = new HashMap<>();
        for (int i = 0; i < now.statements().size(); i++) {
            String number = now.statements().get(i).number();
            Long before = since.get(number);
            long time = before != null ? before : closedSince(now.range(i), answeredAt);
            known.merge(number, time, (one, other) -> one - other > 0 ? one : other);
        }
        for (Lease lease : now.leases()) {
            known.put(lease.number(), since.getOrDefault(lease.number(), answeredAt));
        }
        return new Belief(now, asked, known);
    }

    /**
     * Since when no value of these slots counts, as far as this process knows. Who opens a closed gate gives it a number that
     * makes nobody wait again: all that is believed of these slots since then is that they are closed.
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

    /** Whether a read that begins now may go by it. */
    boolean holds(long now) {
        return now - askedAt < LASTS;
    }

    /** How long a writer has to wait before he commits, once a key of this cache is deleted; {@link Lease} says why. */
    long nearNanos(int cache, long now) {
        Lease lease = gate.lease(cache);
        if (lease == null) {
            return 0;
        }
        return isKnownFor(LASTS, lease, now) ? TimeUnit.MILLISECONDS.toNanos(lease.millis()) : Lease.LONGEST.toNanos();
    }

    /** Whether all writers wait for near caches that show what is deleted for so long. */
    boolean allowsNear(int cache, long nanos, long now) {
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
    long since(int slot) {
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
