package dev.lockstep.sync.verify;

import java.time.Duration;

/**
 * The progress of a comparison.
 *
 * @param database the source's number of the database that is being compared
 * @param keys how many keys were looked at in this phase and database so far; a key may count twice
 * @param total about how many there are; keys that are left out are among them
 * @param differing how many keys differ, as far as known
 * @param unsettled how many could not be judged, as far as known
 * @param open how many are being looked at again
 * @param elapsed since the run began
 */
public record VerifyProgress(
        Phase phase, int database, long keys, long total, long differing, long unsettled, long open, Duration elapsed) {

    /** What is being done. */
    public enum Phase {
        /** Every key of the source is compared with the target's. */
        COMPARE,
        /** The target is searched for keys that the source does not have. */
        EXTRA,
        /** Keys that differed are read again until each has a verdict. */
        SETTLE
    }
}
