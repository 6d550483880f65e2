package dev.lockstep.sync.verify;

import java.time.Duration;
import java.util.List;

/**
 * The result of a comparison. Immutable.
 *
 * @param keys how many keys of the source were compared
 * @param differing how many keys differ
 * @param unsettled how many keys could not be judged
 * @param differences keys that differ, up to the limit of {@link Verify#maxReportedKeys}, in no particular order
 * @param unsettledKeys keys that could not be judged, up to the limit of {@link Verify#maxReportedKeys}, and what differed last
 * @param functions what differs between the functions of both sides, in words
 * @param doubts why keys may have been overlooked, in words; usually none
 * @param elapsed how long it took
 */
public record VerifyResult(
        long keys,
        long differing,
        long unsettled,
        List<Difference> differences,
        List<Difference> unsettledKeys,
        List<String> functions,
        List<String> doubts,
        Duration elapsed) {

    /** The verdict on the target. */
    public enum Verdict {
        /** The target holds exactly what the source holds. */
        EQUAL,
        /** The target differs from the source. */
        DIFFERENT,
        /** Nothing was found that surely differs, but not everything could be judged. */
        UNSETTLED
    }

    public VerifyResult {
        differences = List.copyOf(differences);
        unsettledKeys = List.copyOf(unsettledKeys);
        functions = List.copyOf(functions);
        doubts = List.copyOf(doubts);
    }

    /** The verdict on the target. */
    public Verdict verdict() {
        if (differing > 0 || !functions.isEmpty()) {
            return Verdict.DIFFERENT;
        }
        return unsettled > 0 || !doubts.isEmpty() ? Verdict.UNSETTLED : Verdict.EQUAL;
    }
}
