package dev.lockstep.drill;

/**
 * A fault that struck one pod of a database drill alone. Times are nanoseconds since the first call.
 *
 * @param pod its number, from 1
 */
public record PodFault(DatabaseFault kind, int pod, long fromNanos, long healedNanos) {

    /** One sentence with its times. */
    String text() {
        return "pod " + pod + " " + kind.what() + " from " + EvidenceText.at(fromNanos) + " to "
                + EvidenceText.at(healedNanos);
    }
}
