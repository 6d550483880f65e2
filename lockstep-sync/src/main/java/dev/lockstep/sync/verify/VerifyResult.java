package dev.lockstep.sync.verify;

import java.time.Duration;
import java.util.List;

/**
 * The result of a comparison between a source and a target. Immutable.
 *
 * @param keys how many keys of the source were compared
 * @param differing how many keys differ
 * @param unsettled how many keys could not be judged, for example because they kept changing
 * @param differences keys that differ, up to the limit set by {@link Verify#named(int)}, in no particular order
 * @param unsettledKeys keys that could not be judged, up to the same limit, and what differed last
 * @param functions descriptions of the differences between the function libraries
 * @param doubts the reasons why keys may have been missed, such as a selection that matches nothing; usually empty
 * @param elapsed how long the comparison took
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
