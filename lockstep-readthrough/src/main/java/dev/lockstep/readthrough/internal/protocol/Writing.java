package dev.lockstep.readthrough.internal.protocol;

import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * What happens to the cache before a transaction commits: {@link #next} says what to do, {@code after} takes the result. This
 * record only decides; {@code Writer} has the connections. After the commit there is nothing to do, nor after a rollback or a
 * crash at any point: the database releases the locks.
 *
 * <p>A slot is done as soon as nothing older than this transaction can be valid there:
 *
 * <ul>
 *   <li>its entries were deleted in the history that the gate names. What is filled there later needs a claim that was set after
 *       that, and so after the lock was taken: its reader is refused;
 *   <li>or the gate is closed there;
 *   <li>or the gate has changed its number since the lock was taken. A value with the new one needs a later claim, too.
 * </ul>
 *
 * <p>A failover may take a deletion back, but only in another history. Then the gate has to name that one, under a new number.
 *
 * @param slots those that are not done
 * @param locked what the gate said when the lock had just been taken; null until then
 * @param since when this process first knew the last of the numbers that it relies on; null if it relies on none yet
 */
public record Writing(
        Step next,
        Set<Integer> slots,
        @Nullable GateState locked,
        @Nullable Long since) {

    public enum Step {
        /** Take the shared locks of the keys, or of the cache, on the connection of the transaction. */
        LOCK,
        /**
         * Delete the entries in {@link #slots}, and let each primary prove in which history it did so. Read the gate, at any time
         * after the locks were taken. Then wait a little if this comes again.
         */
        DELETE,
        /** Redis cannot be reached. Close the gate for {@link #slots}, by compare and set. */
        CLOSE,
        /** Wait until {@link KnownGate#LASTS} after {@link #since}: then no process trusts older numbers. */
        WAIT,
        COMMIT
    }

    public Writing {
        slots = Set.copyOf(slots);
    }

    /** Begins with the slots of the entries that are to be deleted: of keys, or of the names of a cache that is cleared. */
    public static Writing of(Set<Integer> slots) {
        return new Writing(Step.LOCK, slots, null, null);
    }

    /** The answer to {@link Step#LOCK}, and to {@link Step#WAIT}. */
    public Writing after() {
        return next == Step.LOCK
                ? new Writing(Step.DELETE, slots, null, null)
                : new Writing(Step.COMMIT, Set.of(), null, null);
    }

    /**
     * The answer to {@link Step#DELETE}.
     *
     * @param histories in which the entries of a slot were deleted. Without those that did not answer, and those that are
     *     migrating
     * @param belief an answer of the gate that was asked for after the lock was taken
     * @param patient whether to try again if that was not enough, or to go on without Redis
     */
    public Writing after(Map<Integer, String> histories, KnownGate belief, boolean patient) {
        GateState gate = belief.gate();
        GateState before = locked == null ? gate : locked;
        Set<Integer> left = new TreeSet<>();
        Long latest = since;
        for (int slot : slots) {
            GateState.Statement now = gate.at(slot);
            if (now.isClosed()
                    || now.names(histories.getOrDefault(slot, ""))
                    || !now.number().equals(before.at(slot).number())) {
                long known = belief.since(now);
                latest = latest == null || known - latest > 0 ? (Long) known : latest;
            } else {
                left.add(slot);
            }
        }
        return left.isEmpty()
                ? new Writing(Step.WAIT, Set.of(), null, latest)
                : new Writing(patient ? Step.DELETE : Step.CLOSE, left, before, latest);
    }

    /** The answer to {@link Step#CLOSE}: the gate as it is now, whichever process changed it. */
    public Writing after(KnownGate belief) {
        return after(Map.of(), belief, true);
    }
}
