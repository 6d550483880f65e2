package dev.lockstep.cli.drill;

import dev.lockstep.drill.CopyResult;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The JSON result of a copy drill. Times count from the start of the first process.
 *
 * @param verdict VALID, INVALID or UNKNOWN
 * @param reasons why the verdict is not VALID
 * @param command the command line that repeats the drill
 * @param members how many processes shared the copy
 * @param killsInFullCopy how many processes were killed while a snapshot was being copied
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

    /** The result of one check: its name ({@code judge}), how many items it checked ({@code judged}), and how many violations it found. */
    record JudgedFacts(String judge, String label, long judged, long found, List<String> evidence) {}

    /** The final switch to the target. {@code downMillis} is the downtime; -1 if the switch did not happen. */
    record CutOverFacts(boolean done, boolean sourcePauses, long tookMillis, long downMillis, List<String> steps) {}

    /**
     * One injected fault.
     *
     * @param phase the phase of the copy at that time
     * @param fromMillis when the fault began
     * @param healedMillis when the fault was removed
     * @param settledMillis when the deployment had recovered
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
                        .map(check -> new JudgedFacts(
                                check.judge(), check.label(), check.judged(), check.found(), check.evidence()))
                        .toList(),
                // The distances are the simulated network latencies to the source and the target.
                result.distances().source().toMillis(),
                result.distances().target().toMillis(),
                cutOver(result.cutOver()));
    }

    private static @Nullable CutOverFacts cutOver(CopyResult.@Nullable CutOver cutOver) {
        return cutOver == null
                ? null
                : new CutOverFacts(
                        cutOver.done(),
                        cutOver.sourcePauses(),
                        cutOver.took().toMillis(),
                        cutOver.done() ? cutOver.down().toMillis() : -1,
                        cutOver.steps());
    }

    private static FaultFacts fault(CopyResult.Struck injected) {
        return new FaultFacts(
                injected.fault().id(),
                injected.victim(),
                injected.phase().name(),
                DrillFacts.millis(injected.fromNanos()),
                DrillFacts.millis(injected.healedNanos()),
                DrillFacts.millis(injected.wholeNanos()));
    }
}
