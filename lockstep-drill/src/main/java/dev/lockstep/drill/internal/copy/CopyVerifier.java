package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult.Judged;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.internal.copy.KeyspaceReader.KeyContent;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.Plural;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Checks that the target Redis deployment equals the source at the end of a copy drill. The verdict is INVALID if any check found a
 * violation, UNKNOWN if a check was inconclusive, and VALID otherwise.
 */
final class CopyVerifier {
    /* There are three independent checks: `Verify`, a comparison that reads both sides type by type through Lettuce, and the ledger (the
     * writer's record of acknowledged writes). The ledger knows how much each counter has grown and which elements were pushed, so a bug
     * that the other two share cannot fool it. It is not used where the source itself may have lost acknowledged writes. */

    private static final Duration CONVERGENCE_TIMEOUT = Duration.ofSeconds(20);
    private static final Duration VERIFY_SETTLE_TIMEOUT = Duration.ofSeconds(10);
    private static final int MAX_REPORTED_KEYS = 10_000;
    private static final long MIN_SAMPLE_SIZE = 200;

    /**
     * On Redis 6.2 both the copier and this check compute an expiry as TTL plus clock time, and a busy server may stall between reading the
     * two.
     */
    private static final long EXPIRY_TOLERANCE_MILLIS = 250;

    private final CopySource source;
    private final CopySide target;
    private final Waiter waiter;
    private final List<Judged> findings = new ArrayList<>();

    private final List<String> inconclusiveReasons = new CopyOnWriteArrayList<>();

    CopyVerifier(CopySource source, CopySide target, Waiter waiter) {
        this.source = source;
        this.target = target;
        this.waiter = waiter;
    }

    static long expiryToleranceMillis(CopySide side) {
        return side.supportsExpireTime() ? 0 : EXPIRY_TOLERANCE_MILLIS;
    }

    void add(Judged finding) {
        findings.add(finding);
    }

    void markInconclusive(String reason) {
        inconclusiveReasons.add(reason);
    }

    List<Judged> findings() {
        return findings;
    }

    /**
     * Reads both sides, and rereads the keys that differ until they are equal or the time is up.
     *
     * @return what the target holds
     */
    Map<String, KeyContent> compare() throws InterruptedException {
        Map<String, KeyContent> inSource = new TreeMap<>(KeyspaceReader.readAll(source.side()));
        Map<String, KeyContent> inTarget = new TreeMap<>(KeyspaceReader.readAll(target));
        long checkedCount = inSource.size();
        long toleranceMillis = expiryToleranceMillis(source.side());
        Map<String, String> differences = new TreeMap<>(CopyChecks.differences(inSource, inTarget, toleranceMillis));
        waiter.tryAwait(
                () -> {
                    List<String> keys = List.copyOf(differences.keySet());
                    Map<String, KeyContent> inSourceNow = KeyspaceReader.readKeys(source.side(), keys);
                    Map<String, KeyContent> inTargetNow = KeyspaceReader.readKeys(target, keys);
                    differences.clear();
                    differences.putAll(CopyChecks.differences(inSourceNow, inTargetNow, toleranceMillis));
                    inTarget.keySet().removeAll(keys);
                    inTarget.putAll(inTargetNow);
                    return differences.isEmpty();
                },
                CONVERGENCE_TIMEOUT);
        add(CopyChecks.finding("keys that differ, read type by type", checkedCount, CopyChecks.sentences(differences)));
        return inTarget;
    }

    /**
     * Checks the target against the writer's ledger.
     *
     * @param inTarget what the target holds
     */
    void checkLedger(Map<String, KeyContent> inTarget) {
        CopyLedger ledger = source.writer().ledger();
        int pushedCount = ledger.pushed().size();
        if (source.mayHaveLostWrites()) {
            add(CopyChecks.finding(
                    "elements that are there twice", pushedCount, CopyChecks.duplicateElements(inTarget)));
            return;
        }
        List<String> wrongElements = CopyChecks.wrongElements(ledger.pushed(), ledger.possiblyPushed(), inTarget);
        add(CopyChecks.finding("elements pushed that are not there exactly once", pushedCount, wrongElements));
        List<String> wrongCounters = CopyChecks.sentences(CopyChecks.wrongCounters(ledger.counterTotals(), inTarget));
        add(CopyChecks.finding(
                "counters that have not grown by what was acknowledged",
                ledger.counterTotals().size(),
                wrongCounters));
    }

    /**
     * Adds the result of the monitor, which checks that the target shows only values that the source had. Polls the target once more first.
     */
    void checkValues(KnownValueMonitor monitor) {
        monitor.poll(target.deployment().primary());
        addMonitorFinding(monitor.finding());
    }

    /** Adds the finding of a monitor that kept reading the target during the drill. */
    void addMonitorFinding(Judged finding) {
        add(finding);
        if (finding.judged() < MIN_SAMPLE_SIZE) {
            markInconclusive("the drill read only " + Plural.of(finding.judged(), "value")
                    + " from the target during the sync; a verdict requires at least " + MIN_SAMPLE_SIZE);
        }
    }

    /** Runs {@code lockstep verify}, the product's own comparison of two deployments. */
    void verify() throws InterruptedException {
        try {
            VerifyResult result = Verify.between(
                            Deployment.parse(source.side().deployment().uri()),
                            Deployment.parse(target.deployment().uri()))
                    .patience(VERIFY_SETTLE_TIMEOUT)
                    .named(MAX_REPORTED_KEYS)
                    .run();
            List<String> evidence = new ArrayList<>(result.functions());
            result.differences().forEach(difference -> evidence.add(CopyChecks.describe(difference)));
            add(new Judged(
                    "keys that differ for lockstep verify",
                    result.keys(),
                    result.differing() + result.functions().size(),
                    CopyChecks.limitEvidence(evidence)));
            // Unsettled keys kept changing, so they could not be compared.
            if (result.unsettled() > 0) {
                markInconclusive("lockstep verify could not compare " + Plural.of(result.unsettled(), "key")
                        + ", including '" + result.unsettledKeys().getFirst().key()
                        + "'. This can happen when a key keeps changing");
            }
            inconclusiveReasons.addAll(result.doubts());
        } catch (TopologyException | SyncException e) {
            markInconclusive("lockstep verify failed: " + e.getMessage());
        }
    }

    Verdict verdict() {
        List<String> invalidReasons = findings.stream()
                .filter(finding -> finding.found() > 0)
                .map(finding -> finding.label() + ": " + finding.found()
                        + (finding.evidence().isEmpty()
                                ? ""
                                : (finding.found() == 1 ? " (" : " (for example, ")
                                        + finding.evidence().getFirst() + ")"))
                .toList();
        if (!invalidReasons.isEmpty()) {
            return new Verdict(Verdict.Kind.INVALID, invalidReasons);
        }
        if (source.acknowledgedCount() < MIN_SAMPLE_SIZE) {
            markInconclusive("the source acknowledged only " + Plural.of(source.acknowledgedCount(), "write")
                    + "; a verdict requires at least " + MIN_SAMPLE_SIZE);
        }
        return new Verdict(
                inconclusiveReasons.isEmpty() ? Verdict.Kind.VALID : Verdict.Kind.UNKNOWN, inconclusiveReasons);
    }
}
