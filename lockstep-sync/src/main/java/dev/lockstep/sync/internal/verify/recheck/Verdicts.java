package dev.lockstep.sync.internal.verify.recheck;

import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.Difference.Finding;
import dev.lockstep.sync.verify.Difference.Kind;
import dev.lockstep.sync.verify.VerifyResult;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;

/** The keys that a comparison has not found equal: their numbers, and the first of them with the reasons. One thread at a time may add. */
public final class Verdicts {

    private final int maxReportedKeys;
    private final AtomicLong differing = new AtomicLong();
    private final AtomicLong unsettled = new AtomicLong();
    private final List<Difference> differences = new ArrayList<>();
    private final List<Difference> unsettledKeys = new ArrayList<>();

    public Verdicts(int maxReportedKeys) {
        this.maxReportedKeys = maxReportedKeys;
    }

    public void add(int database, Suspect suspect, Suspect.Verdict verdict, DifferenceExplainer explainer)
            throws InterruptedException {
        boolean differs = verdict == Suspect.Verdict.DIFFERENT;
        (differs ? differing : unsettled).incrementAndGet();
        List<Difference> list = differs ? differences : unsettledKeys;
        if (list.size() < maxReportedKeys) {
            list.add(new Difference(
                    database,
                    KeyText.forReport(suspect.key()),
                    differs ? explainer.explain(suspect) : whyUnsettled(suspect)));
        }
    }

    public long differing() {
        return differing.get();
    }

    public long unsettled() {
        return unsettled.get();
    }

    public void clear() {
        differing.set(0);
        unsettled.set(0);
        differences.clear();
        unsettledKeys.clear();
    }

    public VerifyResult toResult(long keys, List<String> functions, List<String> doubts, Duration elapsed) {
        return new VerifyResult(keys, differing(), unsettled(), differences, unsettledKeys, functions, doubts, elapsed);
    }

    private static List<Finding> whyUnsettled(Suspect suspect) {
        if (suspect.differsOnlyInDump()) {
            String type = suspect.states().source().type();
            return List.of(new Finding(Kind.VALUE, DifferenceExplainer.describeDifferentDumps(type)));
        }
        String reason = suspect.isWaitingForTarget() ? "the target did not catch up; " : "kept changing; ";
        if (suspect.kinds().isEmpty()) {
            return List.of(new Finding(
                    Kind.VALUE,
                    suspect.matches()
                            ? reason + "matched at the last check, but perhaps only by chance"
                            : "the key could not be read completely: it kept changing, or is too large"));
        }
        return suspect.kinds().stream()
                .map(kind -> new Finding(kind, reason + describeLast(kind)))
                .toList();
    }

    private static String describeLast(Kind kind) {
        return switch (kind) {
            case MISSING -> "missing in the target at the last check";
            case EXTRA -> "only in the target at the last check";
            default ->
                "last difference: " + kind.name().toLowerCase(Locale.ROOT).replace('_', ' ');
        };
    }
}
