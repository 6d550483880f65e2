package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.internal.copy.KeyspaceReader.KeyContent;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.report.Formats;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Ends a copy drill with a cut-over or a promotion, and checks the target. */
final class CopyCheckers implements DrillRunner.Checkers<CopyResult> {

    private static final double MIN_RATE_FRACTION = 0.9;

    private final CopyRig rig;
    private final CopyDrillSettings settings;
    private final CopyPlan plan;
    private final CopySource source;
    private final CopySide target;
    private final Copiers copiers;
    private final CopyTimeline timeline;
    private final CopyFaults faults;
    private final Consumer<CopySide> beforeVerification;
    private final CopyVerifier verifier;

    CopyCheckers(CopyRig rig, CopyFaults faults, Consumer<CopySide> beforeVerification) {
        this.rig = rig;
        this.faults = faults;
        this.beforeVerification = beforeVerification;
        settings = rig.settings();
        plan = rig.plan();
        source = rig.source();
        target = rig.target();
        copiers = rig.copiers();
        timeline = rig.timeline();
        verifier = new CopyVerifier(source, target, rig.waiter());
    }

    @Override
    public CopyResult check(long lengthNanos) throws InterruptedException {
        DrillListener listener = rig.listener();
        listener.onPhase("waiting for the target to catch up");
        boolean inSync = rig.waiter().tryAwait(() -> copiers.state().inStep(), CopyFaults.LIVE_TIMEOUT);
        long catchUpMillis = inSync ? (rig.waiter().nowNanos() - lengthNanos) / 1_000_000 : -1;
        CopierState state = copiers.state();

        faults.failureReason().ifPresent(verifier::markInconclusive);
        verifier.add(CopyChecks.finding(
                "copiers that gave up", 1L + faults.injectedFaults().size(), timeline.unexpectedExits()));
        verifier.add(CopyChecks.finding("copies that did not become live under load", 1, faults.liveTimeouts()));
        List<String> behind = inSync
                ? List.of()
                : List.of("not caught up after " + Formats.duration(CopyFaults.LIVE_TIMEOUT) + " (" + state.describe()
                        + ")");
        verifier.add(CopyChecks.finding("in step at the end", 1, behind));
        faults.injector().emptySourceFault().findings().forEach(verifier::add);
        faults.injector().lagFaults().findings().forEach(verifier::add);
        if (settings.promotes()) {
            listener.onPhase("resharding, until the source is lost and the target promoted");
            List<String> servers = describeServers();
            CopyResult.Struck loss = new CopyPromotion(rig, verifier).run();
            faults.injectedFaults().add(loss);
            return toResult(
                    servers, loss.healedNanos(), KeyspaceReader.readAll(target).size(), catchUpMillis, null);
        }
        listener.onPhase("cutting over");
        CopyCutOver cutOver = new CopyCutOver(rig, verifier);
        CopyResult.CutOver cutOverResult = cutOver.run(plan.sourceAllowsPause(), plan.restrictions() == null);
        beforeVerification.accept(target);
        listener.onPhase("comparing keys by type");
        Map<String, KeyContent> inTarget = verifier.compare();
        verifier.checkLedger(inTarget);
        listener.onPhase("verifying");
        verifier.verify();
        verifyKeyByKeyCopy(lengthNanos);
        verifyMembers(state);
        cutOver.checkRestartRefused();
        return toResult(describeServers(), lengthNanos, inTarget.size(), catchUpMillis, cutOverResult);
    }

    /** Runs the extra checks for a source that refuses PSYNC, and is therefore copied key by key. Does nothing for other sources. */
    private void verifyKeyByKeyCopy(long lengthNanos) {
        SourceWithoutPsync restrictions = plan.restrictions();
        KnownValueMonitor valueMonitor = source.valueMonitor();
        if (restrictions == null || valueMonitor == null) {
            return;
        }
        // Check that the copier detected changes in the expected way, and that FLUSHDB and SWAPDB reached the target.
        verifier.add(restrictions.checkChangeDetection(copiers.get(0).keyByKeyReports()));
        verifier.add(faults.injector().keyByKeyFaults().finding());
        verifier.checkValues(valueMonitor);
        long rate = CopyResult.writesPerSecond(timeline.samples(), lengthNanos);
        if (rate < MIN_RATE_FRACTION * settings.rate()) {
            verifier.markInconclusive("the source accepted only " + rate + " of the requested " + settings.rate()
                    + " writes per second; use a less busy machine or a lower --rate");
        }
    }

    private void verifyMembers(CopierState lastState) {
        if (rig.hasSeveralMembers()) {
            verifier.addMonitorFinding(rig.duplicateMonitor().finding());
            verifier.add(faults.injector().memberFaults().finding());
            // After a slot has moved to another member's shard, two members follow that shard, so the members' total
            // exceeds the shard count.
            if (lastState.shards() <= source.side().shards()) {
                verifier.markInconclusive(
                        "no slot was migrated between shards handled by different sync processes, so that case was not tested");
            }
        }
    }

    private List<String> describeServers() {
        List<String> servers = new ArrayList<>();
        source.side().description().forEach(line -> servers.add("source: " + line));
        target.description().forEach(line -> servers.add("target: " + line));
        return servers;
    }

    private CopyResult toResult(
            List<String> servers,
            long lengthNanos,
            long keyCount,
            long catchUpMillis,
            CopyResult.@Nullable CutOver cutOverResult) {
        long fullCopies = copiers.all().stream().mapToLong(Copier::fullCopies).sum();
        return new CopyResult(
                settings,
                source.side().kind(),
                plan.target(),
                lengthNanos,
                servers,
                faults.injectedFaults().stream()
                        .sorted(Comparator.comparingLong(CopyResult.Struck::fromNanos))
                        .toList(),
                timeline.kills(),
                timeline.startFailures(),
                timeline.samples(),
                new CopyResult.Figures(
                        source.acknowledgedCount(),
                        source.sum(CopyLedger::countUnknown),
                        source.sum(CopyLedger::countRefused),
                        keyCount,
                        catchUpMillis,
                        fullCopies),
                verifier.findings(),
                verifier.verdict(),
                plan.distances(),
                cutOverResult);
    }
}
