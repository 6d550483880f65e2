package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult.Judged;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.internal.copy.CopyContents.Held;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.TopologyException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The findings of a copy drill's judges after the last write, and what they could not judge. */
final class CopyJudgement {
    /* There are three judges: `Verify`, a comparison that reads both sides type by type through Lettuce, and the writer's ledger. The
     * ledger knows how much each counter has grown and which elements were pushed, so a bug that the other two share cannot fool it.
     * The ledger is not used where the source itself may have lost acknowledged writes. */

    private static final Duration SETTLES_WITHIN = Duration.ofSeconds(20);
    private static final Duration VERIFY_PATIENCE = Duration.ofSeconds(10);
    private static final int NAMED = 10_000;
    private static final long ENOUGH_WRITES = 200;

    /** On Redis 6.2 the copier and the judge both add the time that a key has left to a clock, and a busy server stalls in between. */
    private static final long EXPIRY_SLACK_MILLIS = 250;

    private final CopySource source;
    private final CopySide target;
    private final Waiter waiter;
    private final List<Judged> findings = new ArrayList<>();
    private final List<String> doubts = new ArrayList<>();

    CopyJudgement(CopySource source, CopySide target, Waiter waiter) {
        this.source = source;
        this.target = target;
        this.waiter = waiter;
    }

    void add(Judged finding) {
        findings.add(finding);
    }

    void doubt(String why) {
        doubts.add(why);
    }

    List<Judged> findings() {
        return findings;
    }

    /**
     * Reads both sides, and rereads the keys that differ until they are equal or the time is up.
     *
     * @return what the target holds
     */
    Map<String, Held> compare() throws InterruptedException {
        Map<String, Held> inSource = new TreeMap<>(CopyContents.of(source.side()));
        Map<String, Held> inTarget = new TreeMap<>(CopyContents.of(target));
        long judged = inSource.size();
        long slack = source.side().reportsExpiryTimes() ? 0 : EXPIRY_SLACK_MILLIS;
        Map<String, String> different = new TreeMap<>(CopyJudge.differences(inSource, inTarget, slack));
        waiter.holdsWithin(
                () -> {
                    List<String> keys = List.copyOf(different.keySet());
                    Map<String, Held> inSourceNow = CopyContents.of(source.side(), keys);
                    Map<String, Held> inTargetNow = CopyContents.of(target, keys);
                    different.clear();
                    different.putAll(CopyJudge.differences(inSourceNow, inTargetNow, slack));
                    inTarget.keySet().removeAll(keys);
                    inTarget.putAll(inTargetNow);
                    return different.isEmpty();
                },
                SETTLES_WITHIN);
        add(CopyJudge.finding("keys that differ, read type by type", judged, CopyJudge.sentences(different)));
        return inTarget;
    }

    /**
     * Checks the target against the writer's ledger.
     *
     * @param inTarget what the target holds
     */
    void checkLedger(Map<String, Held> inTarget) {
        CopyLedger ledger = source.writer().ledger();
        int pushed = ledger.pushed().size();
        if (source.mayBeRewritten()) {
            add(CopyJudge.finding("elements that are there twice", pushed, CopyJudge.doubledElements(inTarget)));
            return;
        }
        List<String> elements = CopyJudge.wrongElements(ledger.pushed(), ledger.perhapsPushed(), inTarget);
        add(CopyJudge.finding("elements pushed that are not there exactly once", pushed, elements));
        List<String> sums = CopyJudge.sentences(CopyJudge.wrongSums(ledger.sums(), inTarget));
        add(CopyJudge.finding(
                "counters that have not grown by what was acknowledged",
                ledger.sums().size(),
                sums));
    }

    /** Reads the known values at the target a last time, and adds all that were wrong. */
    void checkValues(KnownValues knownValues) {
        knownValues.look(target.deployment().primary());
        addReading(knownValues.finding());
    }

    /** Adds what a reader has seen at the target during the drill. */
    void addReading(Judged read) {
        add(read);
        if (read.judged() < ENOUGH_WRITES) {
            doubt("the reader saw only " + read.judged() + " values at the target");
        }
    }

    /** Asks {@code lockstep verify}. */
    void verify() throws InterruptedException {
        try {
            VerifyResult result = Verify.between(
                            Deployment.parse(source.side().deployment().uri()),
                            Deployment.parse(target.deployment().uri()))
                    .patience(VERIFY_PATIENCE)
                    .named(NAMED)
                    .run();
            List<String> evidence = new ArrayList<>(result.functions());
            result.differences().forEach(one -> evidence.add(one.key() + ": " + one.findings()));
            add(new Judged(
                    "keys that differ for lockstep verify",
                    result.keys(),
                    result.differing() + result.functions().size(),
                    CopyJudge.some(evidence)));
            if (result.unsettled() > 0) {
                doubt("lockstep verify could not settle " + result.unsettled() + " keys, such as "
                        + result.unsettledKeys().get(0));
            }
            doubts.addAll(result.doubts());
        } catch (TopologyException | SyncException e) {
            doubt("lockstep verify failed: " + e.getMessage());
        }
    }

    Verdict verdict() {
        List<String> wrong = findings.stream()
                .filter(one -> one.found() > 0)
                .map(one -> one.found() + " " + one.label()
                        + (one.evidence().isEmpty()
                                ? ""
                                : ", such as: " + one.evidence().get(0)))
                .toList();
        if (!wrong.isEmpty()) {
            return new Verdict(Verdict.Kind.INVALID, wrong);
        }
        if (source.acknowledged() < ENOUGH_WRITES) {
            doubt("only " + source.acknowledged() + " writes were acknowledged");
        }
        return new Verdict(doubts.isEmpty() ? Verdict.Kind.VALID : Verdict.Kind.UNKNOWN, doubts);
    }
}
