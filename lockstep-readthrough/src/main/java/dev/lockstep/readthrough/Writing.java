package dev.lockstep.readthrough;

import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * What happens to the cache before a transaction commits: {@link #next} says what to do, {@code told} takes the answer. It decides
 * only; who drives it has the connections. After the commit there is nothing to do, nor after a rollback or a crash at any point:
 * the database ends the locks.
 *
 * <p>A slot is done as soon as nothing older than this transaction can count there any more:
 *
 * <ul>
 *   <li>its entries were deleted in the history that the gate names. What is filled there later needs a claim that was laid after
 *       that, and so after the lock was taken: its reader is refused;
 *   <li>or the gate is closed there;
 *   <li>or the gate has changed its number since the lock was taken. What bears the new one needs a claim of after that, too.
 * </ul>
 *
 * <p>A failover may take a deletion back, but only in another history. Then the gate has to name that one, under a new number.
 *
 * @param slots those that are not done
 * @param locked what the gate said when the lock had just been taken; null until then
 * @param since when this process first knew the last of the numbers that it relies on; null if it relies on none yet
 */
record Writing(
        Step next,
        Set<Integer> slots,
        @Nullable GateState locked,
        @Nullable Long since) {

    enum Step {
        /** Take the shared locks of the keys, or of the cache, on the connection of the transaction. */
        LOCK,
        /**
         * Delete the entries in {@link #slots}, and let each primary prove in which history it did so. Read the gate, at any time
         * after the locks were taken. Then wait a little if this comes again.
         */
        DELETE,
        /** Redis cannot be reached. Close the gate for {@link #slots}, by compare and set. */
        CLOSE,
        /** Wait until {@link Belief#LASTS} after {@link #since}: then nobody believes in older numbers any more. */
        WAIT,
        COMMIT
    }

    Writing {
        slots = Set.copyOf(slots);
    }

    /** Begins with the slots of the entries that are to be deleted: of keys, or of the names of a cache that is cleared. */
    static Writing of(Set<Integer> slots) {
        return new Writing(Step.LOCK, slots, null, null);
    }

    /** The answer to {@link Step#LOCK}, and to {@link Step#WAIT}. */
    Writing told() {
        return next == Step.LOCK
                ? new Writing(Step.DELETE, slots, null, null)
                : new Writing(Step.COMMIT, Set.of(), null, null);
    }

    /**
     * The answer to {@link Step#DELETE}.
     *
     * @param histories in which the entries of a slot were deleted. Without those that did not answer, and those on the move
     * @param belief an answer of the gate that was asked for after the lock was taken
     * @param patient whether to try again if that was not enough, or to go on without Redis
     */
    Writing told(Map<Integer, String> histories, Belief belief, boolean patient) {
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

    /** The answer to {@link Step#CLOSE}: the gate as it is now, whoever has changed it. */
    Writing told(Belief belief) {
        return told(Map.of(), belief, true);
    }
}
