package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.CutOverOrder;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.Causes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The last step of a copy drill: requests a cut-over while the writer is still writing, performs the operator's steps from
 * docs/guides/migrate.md, and checks how the copier processes exit.
 *
 * <p>A cut-over stops writes with CLIENT PAUSE. If the source forbids that command, the cut-over must prompt the operator to stop the
 * writers. The drill's writer then only polls, like an idle queue consumer.
 */
final class CopyCutOver {

    private static final Duration CUT_OVER_TIMEOUT = Duration.ofMinutes(5);
    private static final Duration EXIT_TIMEOUT = Duration.ofMinutes(1);
    /**
     * How long the source's writes stay paused: far longer than the drill needs to close its writer. The drill then ends the pause itself.
     */
    private static final Duration SOURCE_PAUSE = Duration.ofMinutes(5);
    /** Long enough for a write to slip through if the pause is ineffective. */
    private static final long LINGER_MILLIS = 500;

    private static final String PRIMARY_NAME = "mymaster";

    private final CopySource source;
    private final CopySide target;
    private final Copiers copiers;
    private final Waiter waiter;
    private final DrillListener listener;
    private final CopyVerifier verifier;
    private final List<String> steps = new CopyOnWriteArrayList<>();
    private final List<String> violations = new ArrayList<>();
    /** Completes when the cut-over prompts the operator to stop the writers. */
    private final CompletableFuture<Long> stopRequestedAtNanos = new CompletableFuture<>();

    private List<CompletableFuture<CopierExit>> restartedExits = List.of();

    CopyCutOver(CopyRig rig, CopyVerifier verifier) {
        this.source = rig.source();
        this.target = rig.target();
        this.copiers = rig.copiers();
        this.waiter = rig.waiter();
        this.listener = rig.listener();
        this.verifier = verifier;
    }

    /**
     * Resumes the paused writer, and cuts over. Afterwards nobody writes to the source, whether the cut-over is done or not.
     *
     * @param sourcePauses whether the source allows CLIENT PAUSE
     * @param sourceCloses whether it allows CONFIG SET, by which the cut-over closes it to writes
     */
    CopyResult.CutOver run(boolean sourcePauses, boolean sourceCloses) throws InterruptedException {
        for (LocalServer sentinel : source.side().deployment().sentinels()) {
            // A paused primary does not answer its Sentinels, so keep them from starting a failover.
            sentinel.command("SENTINEL", "SET", PRIMARY_NAME, "down-after-milliseconds", "" + SOURCE_PAUSE.toMillis());
        }
        source.writer().resumeWithoutCatchUp();
        // Disable automatic restarts, because each copier must exit after the cut-over.
        List<CompletableFuture<CopierExit>> exits = copiers.startFinalRuns();
        long startNanos = waiter.nowNanos();
        OrderedCutOver result = requestCutOver(sourceCloses);
        long endNanos = waiter.nowNanos();
        boolean done = result != null && result.cutOver().done();
        Duration downtime = Duration.ZERO;
        if (result != null && done) {
            // The downtime starts at the prompt to stop the writers. Without a prompt, it is the reported duration of
            // the pause.
            downtime = stopRequestedAtNanos.isDone()
                    ? Duration.ofNanos(endNanos - stopRequestedAtNanos.join())
                    : result.cutOver().paused();
            // The prompt must appear if, and only if, the source cannot pause writes.
            if (stopRequestedAtNanos.isDone() == sourcePauses) {
                violations.add(
                        sourcePauses
                                ? "the cut-over required stopping the writers manually, although the source supports CLIENT PAUSE"
                                : "the cut-over did not prompt to stop the writers, although the source does not"
                                        + " support CLIENT PAUSE");
            }
            TimeUnit.MILLISECONDS.sleep(LINGER_MILLIS);
            violations.addAll(checkExits(exits, exit -> exit.cause() == CopierExit.Cause.CUT_OVER, "the sync process"));
            disconnectWriterAndUnpause();
            if (sourceCloses) {
                checkClosedAndReopen();
            }
            // Start the copiers again; checkRestartRefused() verifies that they refuse to copy.
            restartedExits = copiers.startFinalRuns();
        } else {
            // The cut-over failed. Stop writing, and wait until the target has caught up (inStep) or a copier has
            // exited.
            source.writer().abort();
            waiter.tryAwait(
                    () -> exits.stream().anyMatch(CompletableFuture::isDone)
                            || copiers.state().inStep(),
                    EXIT_TIMEOUT);
            exits.stream()
                    .filter(CompletableFuture::isDone)
                    .forEach(exit -> violations.add("the sync process exited during the failed cut-over. Last output: "
                            + exit.join().lastOutput()));
        }
        verifier.add(CopyChecks.finding("faults of the cut-over by order", 1, violations));
        source.side().removeLatency();
        target.removeLatency();
        return new CopyResult.CutOver(done, sourcePauses, Duration.ofNanos(endNanos - startNanos), downtime, steps);
    }

    /** Requests the cut-over, with the same network latency to the target as the copier. Returns null if the request fails or times out. */
    private @Nullable OrderedCutOver requestCutOver(boolean sourceCloses) throws InterruptedException {
        long startNanos = waiter.nowNanos();
        CutOverOrder request = CutOverOrder.to(Deployment.parse(target.uri()))
                .hold(SOURCE_PAUSE)
                .leaveSourceOpen(!sourceCloses)
                .listener(new CutOverListener() {
                    @Override
                    public void step(String line) {
                        steps.add(Formats.timestamp(waiter.nowNanos() - startNanos) + " " + line);
                        listener.onPhase("cut-over: " + line.replaceAll("[ .]+$", ""));
                    }

                    @Override
                    public void stopTheWriters() {
                        stopRequestedAtNanos.complete(waiter.nowNanos());
                        source.writer().switchToPolling();
                    }
                });
        FutureTask<OrderedCutOver> requestTask = new FutureTask<>(request::give);
        Thread thread = Daemons.start("drill-order", requestTask);
        try {
            OrderedCutOver result = requestTask.get(CUT_OVER_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
            if (!result.cutOver().done()) {
                List<String> keys = result.verification().differences().stream()
                        .limit(3)
                        .map(CopyChecks::describe)
                        .toList();
                String outcome = switch (result.verification().verdict()) {
                    case EQUAL -> "although the target matches the source";
                    case DIFFERENT -> "because the target differs from the source";
                    case UNSETTLED -> "because verification of the target was inconclusive";
                };
                violations.add(
                        "the cut-over failed " + outcome + (keys.isEmpty() ? "" : "; " + String.join("; ", keys)));
            }
            return result;
        } catch (ExecutionException e) {
            violations.add("the cut-over failed: " + Causes.message(Objects.requireNonNullElse(e.getCause(), e)));
        } catch (TimeoutException _) {
            violations.add("the cut-over did not finish within " + Formats.duration(CUT_OVER_TIMEOUT) + "; last step: "
                    + (steps.isEmpty() ? "none" : steps.getLast()));
        } finally {
            thread.interrupt();
            thread.join(EXIT_TIMEOUT.toMillis());
        }
        return null;
    }

    /**
     * Ends CLIENT PAUSE, which would block the scripts of the final checks. Disconnects the writer first, so that its blocked writes do not
     * run when the pause ends.
     */
    private void disconnectWriterAndUnpause() throws InterruptedException {
        CopyWriter writer = source.writer();
        if (stopRequestedAtNanos.isDone() && !waiter.tryAwait(writer::hasPolled, EXIT_TIMEOUT)) {
            verifier.markInconclusive(
                    "could not test the cut-over with a blocked client connected, because the source did not respond"
                            + " to the drill's BRPOP and XREADGROUP calls");
        }
        writer.abort();
        writer.close();
        for (LocalServer primary : source.side().deployment().primaries()) {
            primary.command("CLIENT", "KILL", "TYPE", "normal");
            primary.command("CLIENT", "UNPAUSE");
        }
    }

    private void checkClosedAndReopen() throws InterruptedException {
        for (LocalServer primary : source.side().deployment().primaries()) {
            try {
                primary.command("SWAPDB", "0", "0"); // a write that changes nothing, and needs no slot
                violations.add("source node " + primary.name() + " accepts writes after the cut-over");
            } catch (LocalRedisException e) {
                if (!String.valueOf(e.getMessage()).contains("NOREPLICAS")) {
                    violations.add(
                            "source node " + primary.name() + " is not closed after the cut-over: " + e.getMessage());
                }
            }
        }
        CutOverOrder.reopenSource(Deployment.parse(source.side().uri()), _ -> {});
    }

    /**
     * Checks that the copiers which {@code run} restarted after the cut-over refused to copy, since that would overwrite the target. Their
     * error must name the option that overrides the refusal.
     */
    void checkRestartRefused() throws InterruptedException {
        if (!restartedExits.isEmpty()) {
            verifier.add(CopyChecks.finding(
                    "restarted copiers that ignored the mark of the cut-over",
                    restartedExits.size(),
                    checkExits(
                            restartedExits,
                            exit -> exit.lastOutput().contains("--overwrite-cut-over"),
                            "the restarted sync process")));
        }
    }

    /** Waits for the copiers to exit, and describes each one that does not exit as expected. */
    private List<String> checkExits(
            List<CompletableFuture<CopierExit>> exits, Predicate<CopierExit> expected, String label)
            throws InterruptedException {
        waiter.tryAwait(() -> exits.stream().allMatch(CompletableFuture::isDone), EXIT_TIMEOUT);
        List<String> mismatches = new ArrayList<>();
        for (int member = 0; member < exits.size(); member++) {
            String memberLabel = exits.size() == 1 ? label : label.replaceFirst("^the ", "") + " " + member;
            CopierExit exit = exits.get(member).getNow(null);
            if (exit == null) {
                mismatches.add(memberLabel + " did not exit within " + Formats.duration(EXIT_TIMEOUT) + "; last state: "
                        + copiers.get(member).kill());
            } else if (!expected.test(exit)) {
                mismatches.add(memberLabel + " exited for an unexpected reason; last output: " + exit.lastOutput());
            }
        }
        return mismatches;
    }
}
