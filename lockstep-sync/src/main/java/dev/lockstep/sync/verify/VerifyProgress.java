package dev.lockstep.sync.verify;

import java.time.Duration;

/**
 * The progress of a comparison between a source and a target.
 *
 * @param database the source's number of the database that is being compared
 * @param keys how many keys were read in this phase and database so far; a key may count twice
 * @param total the estimated number of keys, including excluded keys
 * @param differing how many keys were found to differ so far
 * @param unsettled how many keys could not be judged so far, for example because they kept changing
 * @param open how many keys seemed to differ, and are being read again
 * @param elapsed the time since the run began
 */
public record VerifyProgress(
        Phase phase, int database, long keys, long total, long differing, long unsettled, long open, Duration elapsed) {

    /** What is being done. */
    public enum Phase {
        /** Every key of the source is compared with the target's. */
        COMPARE,
        /** The target is searched for keys that the source does not have, or did not have during its scan. */
        EXTRA,
        /** Keys that differed are read again until each has a verdict. */
        SETTLE
    }
}
