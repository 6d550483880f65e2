package dev.lockstep.cli.drill;

import dev.lockstep.drill.CopyResult;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The JSON result of a copy drill. Times count from the start of the first copier.
 *
 * @param verdict VALID, INVALID or UNKNOWN
 * @param reasons why the verdict is not VALID
 * @param command the command line that repeats the drill
 * @param killsInFullCopy how many copiers were killed while a snapshot was being copied
 * @param caughtUpMillis from the writer's pause after the faults until the copy was in sync; -1 if it never was
 */
record CopyFacts(
        int schemaVersion,
        String verdict,
        List<String> reasons,
        String command,
        String report,
        String source,
        String target,
        int members,
        long seed,
        long lengthMillis,
        long keys,
        long writes,
        int kills,
        long killsInFullCopy,
        long caughtUpMillis,
        List<FaultFacts> faults,
        List<JudgedFacts> findings,
        long sourceDistanceMillis,
        long targetDistanceMillis,
        @Nullable CutOverFacts cutOver) {

    /** As {@link CopyResult.Judged}. */
    record JudgedFacts(String judge, String label, long judged, long found, List<String> evidence) {}

    /** As {@link CopyResult.CutOver}. */
    record CutOverFacts(boolean done, boolean sourcePauses, long tookMillis, long downMillis, List<String> steps) {}

    /**
     * One fault as it happened.
     *
     * @param phase of the copy at that time
     */
    record FaultFacts(
            String kind, String target, String phase, long fromMillis, long healedMillis, long settledMillis) {}

    static CopyFacts of(CopyResult result, Path report) {
        return new CopyFacts(
                1,
                result.verdict().kind().name(),
                result.verdict().reasons(),
                result.settings().command(),
                report.toString(),
                result.source().id(),
                result.target().id(),
                result.settings().members(),
                result.settings().seed(),
                DrillFacts.millis(result.lengthNanos()),
                result.figures().keys(),
                result.figures().writes(),
                result.kills().size(),
                result.killsInFullCopy(),
                result.figures().caughtUpMillis(),
                result.struck().stream().map(CopyFacts::fault).toList(),
                result.findings().stream()
                        .map(one ->
                                new JudgedFacts(one.judge(), one.label(), one.judged(), one.found(), one.evidence()))
                        .toList(),
                result.distances().source().toMillis(),
                result.distances().target().toMillis(),
                cutOver(result.cutOver()));
    }

    private static @Nullable CutOverFacts cutOver(CopyResult.@Nullable CutOver one) {
        return one == null
                ? null
                : new CutOverFacts(
                        one.done(),
                        one.sourcePauses(),
                        one.took().toMillis(),
                        one.done() ? one.down().toMillis() : -1,
                        one.steps());
    }

    private static FaultFacts fault(CopyResult.Struck one) {
        return new FaultFacts(
                one.fault().id(),
                one.victim(),
                one.phase().name(),
                DrillFacts.millis(one.fromNanos()),
                DrillFacts.millis(one.healedNanos()),
                DrillFacts.millis(one.wholeNanos()));
    }
}
