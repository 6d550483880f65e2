package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.CommandProbe;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.WriteBlock;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import dev.lockstep.sync.internal.transfer.source.WriteDetector;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Finds permanent causes for which a cut-over would fail. The checks pause no client, and change nothing. Thread-safe. */
public final class CutOverChecks {

    /** The error for an invalid timeout. It proves that CLIENT PAUSE WRITE is allowed, without pausing anything. */
    private static final Pattern BAD_TIMEOUT = Pattern.compile("(?i)timeout is not an integer");

    private static final String NO_PAUSE_ADVICE =
            "stop the writers yourself and add --writes-stopped. For a shorter downtime, run sync without"
                    + " --cut-over and use lockstep cut-over --to TARGET, which tells you when to stop them";

    private final ServerAccess source;
    private final ServerAccess target;
    private final CopyOptions options;

    public CutOverChecks(ServerAccess source, ServerAccess target, CopyOptions options) {
        this.source = source;
        this.target = target;
        this.options = options;
    }

    /**
     * Whether each primary of the source accepts {@code CLIENT PAUSE WRITE}.
     *
     * @throws OperatorNeededException if a primary is temporarily unavailable
     */
    public boolean canPause() throws InterruptedException {
        try {
            return pauseRefusal() == null;
        } catch (RetryLaterException e) {
            throw checkFailed(e);
        }
    }

    /**
     * Checks that some key is selected, that the source's writes can be paused or shown to have stopped, and that it can be closed.
     *
     * @param pauses whether the cut-over pauses writes; if not, the user stops them
     * @param leavesSourceOpen whether the user accepts that the source takes writes again
     * @throws SyncException if the cut-over would fail
     * @throws OperatorNeededException if a server is temporarily unavailable
     */
    public void requirePossible(boolean pauses, boolean leavesSourceOpen) throws InterruptedException {
        try {
            PreflightRun.throwIfBlocking(SelectionCheck.checkAnyKeyMatches(source, options));
            PreflightRun.throwIfBlocking(pauses ? checkPause() : checkWriteCounters());
            PreflightRun.throwIfBlocking(checkClosing(leavesSourceOpen));
        } catch (RetryLaterException e) {
            throw checkFailed(e);
        }
    }

    /** As {@link #requirePossible}, for whether the users of these two logins may run the commands that compare source and target. */
    public void requireComparisonPermissions(Deployment atSource, Deployment atTarget) throws InterruptedException {
        try {
            PreflightRun.throwIfBlocking(checkComparison(source.withLoginOf(atSource), target.withLoginOf(atTarget)));
        } catch (RetryLaterException e) {
            throw checkFailed(e);
        }
    }

    private static List<Finding> checkComparison(ServerAccess source, ServerAccess target)
            throws RetryLaterException, InterruptedException {
        List<Finding> findings = new ArrayList<>(ComparisonPermissions.check("source", source));
        findings.addAll(ComparisonPermissions.check("target", target));
        return findings;
    }

    private static OperatorNeededException checkFailed(RetryLaterException cause) {
        return new OperatorNeededException(
                "A check before the cut-over failed: " + cause.getMessage()
                        + ". Writes were not paused, and the sync is not affected; start the cut-over again",
                cause);
    }

    /** Runs all checks for a copy that is planned to end with a cut-over. Assumes that the comparison logs in as the copy does. */
    List<Finding> checkAll() throws RetryLaterException, InterruptedException {
        List<Finding> findings = new ArrayList<>(options.writesStopped ? checkWriteCounters() : checkPause());
        findings.addAll(SelectionCheck.checkAnyKeyMatches(source, options));
        findings.addAll(checkClosing(options.leavesSourceOpen));
        findings.addAll(checkComparison(source, target));
        String trackingRefusal = ChangeDetection.trackingRefusal(target, target.primaries());
        if (trackingRefusal != null) {
            findings.add(new Finding(
                    Weight.WARNING,
                    "Cannot track key changes on the target (" + trackingRefusal
                            + "), so a cut-over will block application writes until every key has been compared",
                    "To shorten this pause, grant +hello and +client|tracking on the target"));
        }
        return findings;
    }

    /** For a copy without a planned cut-over: describes how one would work. The finding never blocks the copy. */
    Finding predictCutOver() throws RetryLaterException, InterruptedException {
        String refusal = pauseRefusal();
        // A cut-over would pause the source if it can, and otherwise watch its write counters.
        Finding finding =
                refusal == null ? checkSentinels() : checkWriteCounters().getFirst();
        List<Finding> failures = finding.weight() == Weight.FAILS
                ? List.of(finding)
                : new Preflight(checkComparison(source, target)).obstacles();
        if (!failures.isEmpty()) {
            Finding failure = failures.getFirst();
            return new Finding(Weight.WARNING, "A cut-over would fail. " + failure.message(), failure.advice());
        }
        String closing = checkClosing(options.leavesSourceOpen).stream()
                .map(obstacle -> ". A cut-over needs --leave-source-open. " + obstacle.message())
                .collect(Collectors.joining());
        String pausing = refusal == null
                ? finding.message()
                : "The source cannot pause writes (" + refusal
                        + "), so lockstep cut-over will tell you when to stop the writers";
        return new Finding(Weight.OK, pausing + closing, "");
    }

    /** Checks that the source can be closed to writes, and that nothing else needs it. */
    private List<Finding> checkClosing(boolean leavesSourceOpen) throws RetryLaterException, InterruptedException {
        if (leavesSourceOpen) {
            return List.of();
        }
        String advice = "cut over with --leave-source-open, and make sure that no client keeps writing the copied keys"
                + " there: such writes would be lost";
        if (options.selection.isPartial()) {
            return List.of(new Finding(
                    Weight.FAILS,
                    "Only the selection '" + options.selection
                            + "' is copied, so the cut-over cannot close the source to writes",
                    "Other keys may still be in use, so " + advice));
        }
        String refusal = WriteBlock.findRefusal(source);
        return refusal == null
                ? List.of()
                : List.of(new Finding(
                        Weight.FAILS,
                        "The cut-over cannot close the source to writes: " + refusal,
                        "Grant the source's user +config|get +config|set +config|rewrite. Or " + advice));
    }

    private List<Finding> checkPause() throws RetryLaterException, InterruptedException {
        String refusal = pauseRefusal();
        if (refusal == null) {
            return List.of(checkSentinels());
        }
        return List.of(new Finding(
                Weight.FAILS,
                "The source cannot pause writes for the cut-over: " + refusal,
                "Grant the source's user +client|pause and +client|unpause. If the provider does not"
                        + " allow that, or the server is older than Redis 6.2, " + NO_PAUSE_ADVICE));
    }

    /** Checks that the sentinels of the source, if any, would not fail over a primary whose writes are paused. */
    private Finding checkSentinels() throws InterruptedException {
        try {
            SentinelTimeoutCheck.check(source);
            return new Finding(Weight.OK, "The source supports pausing writes, as needed for a cut-over", "");
        } catch (OperatorNeededException e) {
            return new Finding(Weight.FAILS, String.valueOf(e.getMessage()), "");
        }
    }

    /** Returns the error of the first primary that refuses CLIENT PAUSE WRITE; null if all accept it. */
    private @Nullable String pauseRefusal() throws RetryLaterException, InterruptedException {
        for (NodeAddress node : source.primaries()) {
            String refusal = CommandProbe.findRefusal(source, node, "CLIENT PAUSE", () -> tryPause(node));
            if (refusal != null) {
                return refusal;
            }
        }
        return null;
    }

    private void tryPause(NodeAddress node) throws RetryLaterException, InterruptedException {
        try (ServerConnection probe = source.probe(node)) {
            if (probe.callOrError("CLIENT", "PAUSE", "none", "WRITE") instanceof Reply.Failure failure
                    && !BAD_TIMEOUT.matcher(failure.text()).find()) {
                // Another product may word the error differently, so try a pause of 0 ms, which does not shorten an
                // existing pause.
                CommandProbe.requireSuccess(probe.callOrError("CLIENT", "PAUSE", "0", "WRITE"), node, "CLIENT PAUSE");
            }
        }
    }

    /** Checks that each primary has the INFO counters by which a cut-over without a pause verifies that writes have stopped. */
    private List<Finding> checkWriteCounters() throws RetryLaterException, InterruptedException {
        for (NodeAddress node : source.primaries()) {
            try (ServerConnection probe = source.probe(node)) {
                List<Reply> counters = new ArrayList<>();
                for (RespCommand command : WriteDetector.SAMPLE_COMMANDS) {
                    counters.add(Readiness.call(probe, command));
                }
                if (!WriteDetector.hasUsableCounters(counters)) {
                    return List.of(new Finding(
                            Weight.FAILS,
                            "Source server " + node
                                    + " does not report command counts (INFO commandstats) or change counts"
                                    + " (rdb_changes_since_last_save), so sync cannot verify that writes have stopped",
                            "Cut over manually: stop the application, run lockstep verify, stop sync, and"
                                    + " delete sync's metadata keys (lockstep:ck:*) on the target"));
                }
            }
        }
        return List.of(new Finding(
                Weight.OK, "The source reports the counters needed to verify that writes have stopped", ""));
    }
}
