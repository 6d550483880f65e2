package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.sync.internal.server.CommandTrial;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.source.WriteCounts;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds the standing causes for which a cut-over would fail. It pauses no client, and changes nothing. Thread-safe. */
public final class CutOverChecks {

    /** A server that says this has checked the user's rights and the word WRITE, and has not touched any pause. */
    private static final Pattern BAD_TIMEOUT = Pattern.compile("(?i)timeout is not an integer");

    private static final String WITHOUT_PAUSE =
            "leave out --cut-over, and end the running copy with lockstep cut-over --to TARGET, which tells you when to stop"
                    + " the writers. Or stop them first, and add --writes-stopped";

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
     * @throws OperatorNeededException if one is not ready to say
     */
    public boolean canPause() throws InterruptedException {
        try {
            return pauseRefusal() == null;
        } catch (RetryLaterException e) {
            throw notChecked(e);
        }
    }

    /**
     * @param pauses whether the cut-over pauses writes; if not, the user stops them
     * @throws SyncException if the cut-over would fail
     * @throws OperatorNeededException if a server is not ready to say
     */
    public void require(boolean pauses) throws InterruptedException {
        try {
            PreflightRun.requireNoObstacle(pauses ? ofPause() : ofStoppedWrites());
        } catch (RetryLaterException e) {
            throw notChecked(e);
        }
    }

    /** As {@link #require}, for the rights of a comparison with these logins. */
    public void requireComparison(Deployment atSource, Deployment atTarget) throws InterruptedException {
        try {
            PreflightRun.requireNoObstacle(ofComparison(source.loggingInAs(atSource), target.loggingInAs(atTarget)));
        } catch (RetryLaterException e) {
            throw notChecked(e);
        }
    }

    private static List<Finding> ofComparison(ServerAccess source, ServerAccess target)
            throws RetryLaterException, InterruptedException {
        List<Finding> findings = new ArrayList<>(ComparisonRights.of("source", source));
        findings.addAll(ComparisonRights.of("target", target));
        return findings;
    }

    private static OperatorNeededException notChecked(RetryLaterException why) {
        return new OperatorNeededException(
                "A check before the cut-over failed: " + why.getMessage()
                        + ". No write was paused, and the copy is unchanged; start the cut-over again",
                why);
    }

    /** For a copy that is to end by a cut-over. It assumes that the comparison logs in as the copy does. */
    List<Finding> all() throws RetryLaterException, InterruptedException {
        List<Finding> findings = new ArrayList<>(options.writesStopped ? ofStoppedWrites() : ofPause());
        findings.addAll(ofComparison(source, target));
        String untracked = ChangeDetection.trackingRefusal(target, target.primaries());
        if (untracked != null) {
            findings.add(new Finding(
                    Weight.WARNING,
                    "The target does not report its changes (" + untracked
                            + "), so the application cannot write until every key is compared",
                    "For a short cut-over, grant +hello and +client|tracking there"));
        }
        return findings;
    }

    /** For a copy whose end is open: which kind a cut-over would be. Nothing of it stands in the way of the copy. */
    Finding outlook() throws RetryLaterException, InterruptedException {
        String refusal = pauseRefusal();
        Finding way = refusal == null ? sentinels() : ofStoppedWrites().get(0);
        if (way.weight() != Weight.FAILS) {
            way = new Preflight(ofComparison(source, target))
                    .obstacles().stream().findFirst().orElse(way);
        }
        if (way.weight() == Weight.FAILS) {
            return new Finding(Weight.WARNING, "A cut-over would fail. " + way.seen(), way.advice());
        }
        return refusal == null
                ? way
                : new Finding(
                        Weight.OK,
                        "The source cannot pause writes (" + refusal
                                + "), so lockstep cut-over will tell you when to stop the writers",
                        "");
    }

    private List<Finding> ofPause() throws RetryLaterException, InterruptedException {
        String refusal = pauseRefusal();
        if (refusal == null) {
            return List.of(sentinels());
        }
        return List.of(new Finding(
                Weight.FAILS,
                "The source cannot pause writes for the cut-over: " + refusal,
                "Grant its user +client|pause and +client|unpause. If the service forbids that, or the server is older than"
                        + " Redis 6.2, " + WITHOUT_PAUSE));
    }

    private Finding sentinels() throws InterruptedException {
        try {
            SentinelTimeoutCheck.check(source);
            return new Finding(Weight.OK, "The source can pause writes, so a cut-over will do that", "");
        } catch (OperatorNeededException e) {
            return new Finding(Weight.FAILS, String.valueOf(e.getMessage()), "");
        }
    }

    private @Nullable String pauseRefusal() throws RetryLaterException, InterruptedException {
        for (NodeAddress node : source.primaries()) {
            String refusal = CommandTrial.refusal(source, node, "CLIENT PAUSE", () -> tryPause(node));
            if (refusal != null) {
                return refusal;
            }
        }
        return null;
    }

    private void tryPause(NodeAddress node) throws RetryLaterException, InterruptedException {
        try (ServerConnection probe = source.probe(node)) {
            if (probe.askOrError("CLIENT", "PAUSE", "none", "WRITE") instanceof Reply.Failure failure
                    && !BAD_TIMEOUT.matcher(failure.text()).find()) {
                // Another product may reject the timeout in other words. A pause of no time shortens no other.
                CommandTrial.require(probe.askOrError("CLIENT", "PAUSE", "0", "WRITE"), node, "CLIENT PAUSE");
            }
        }
    }

    private List<Finding> ofStoppedWrites() throws RetryLaterException, InterruptedException {
        for (NodeAddress node : source.primaries()) {
            try (ServerConnection probe = source.probe(node)) {
                List<Reply> counters = new ArrayList<>();
                for (CommandWords question : WriteCounts.QUESTIONS) {
                    counters.add(Readiness.ask(probe, question));
                }
                if (!WriteCounts.areShown(counters)) {
                    return List.of(
                            new Finding(
                                    Weight.FAILS,
                                    node
                                            + " of the source does not count its commands (INFO commandstats) or its changes"
                                            + " (rdb_changes_since_last_save), so nothing can prove that nobody writes there",
                                    "Stop the application, compare with lockstep verify, stop sync, and delete the target's keys lockstep:ck:*"));
                }
            }
        }
        return List.of(new Finding(Weight.OK, "The source's counters can show that nobody writes", ""));
    }
}
