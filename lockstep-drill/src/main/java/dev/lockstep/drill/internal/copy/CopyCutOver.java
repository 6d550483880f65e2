package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.CutOverOrder;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.topology.Deployment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** The end of a copy drill: orders a cut-over while the writer goes on, and does what docs/migrate.md asks of an operator. */
final class CopyCutOver {

    private static final Duration BOUND = Duration.ofMinutes(5);
    private static final Duration ENDS_WITHIN = Duration.ofMinutes(1);
    /** Far longer than the drill needs to close its writer. It then ends the pause itself. */
    private static final Duration HOLD = Duration.ofMinutes(5);
    /** Long enough for a write to slip through a pause that does not hold. */
    private static final long LINGER_MILLIS = 500;

    private static final String PRIMARY_NAME = "mymaster";

    private final CopySource source;
    private final CopySide target;
    private final Copiers copiers;
    private final Waiter waiter;
    private final CopyJudgement judgement;
    private final List<String> steps = new CopyOnWriteArrayList<>();
    private final List<String> wrong = new ArrayList<>();
    private final CompletableFuture<Long> toldToStopAt = new CompletableFuture<>();
    private List<CompletableFuture<Copier.Ending>> restarted = List.of();

    CopyCutOver(CopySource source, CopySide target, Copiers copiers, Waiter waiter, CopyJudgement judgement) {
        this.source = source;
        this.target = target;
        this.copiers = copiers;
        this.waiter = waiter;
        this.judgement = judgement;
    }

    /**
     * Resumes the paused writer, and cuts over. Afterwards nobody writes to the source, whether the cut-over is done or not.
     *
     * @param sourcePauses whether the source allows CLIENT PAUSE
     */
    CopyResult.CutOver run(boolean sourcePauses, DrillListener listener) throws InterruptedException {
        for (LocalServer sentinel : source.side().deployment().sentinels()) {
            // A paused primary does not answer its Sentinels.
            sentinel.command("SENTINEL", "SET", PRIMARY_NAME, "down-after-milliseconds", "" + HOLD.toMillis());
        }
        source.writer().resumeCalmly();
        List<CompletableFuture<Copier.Ending>> endings = copiers.last();
        long from = now();
        OrderedCutOver result = order(listener);
        long to = now();
        boolean done = result != null && result.cutOver().done();
        Duration down = Duration.ZERO;
        if (result != null && done) {
            down = toldToStopAt.isDone()
                    ? Duration.ofNanos(to - toldToStopAt.join())
                    : result.cutOver().paused();
            if (toldToStopAt.isDone() == sourcePauses) {
                wrong.add(
                        sourcePauses
                                ? "it asked to stop the writers, though the source can pause them"
                                : "it never asked to stop the writers, though the source cannot pause them");
            }
            TimeUnit.MILLISECONDS.sleep(LINGER_MILLIS);
            wrong.addAll(expect(endings, CopierMain.CUT_OVER, "the copier"));
            leaveTheSource();
            restarted = copiers.last();
        } else {
            source.writer().abandon();
            waiter.holdsWithin(
                    () -> endings.stream().anyMatch(CompletableFuture::isDone)
                            || copiers.state().inStep(),
                    ENDS_WITHIN);
            endings.stream()
                    .filter(CompletableFuture::isDone)
                    .forEach(ending ->
                            wrong.add("the copier ended with: " + ending.join().why()));
        }
        judgement.add(CopyJudge.finding("faults of the cut-over by order", 1, wrong));
        source.side().comeNear();
        target.comeNear();
        return new CopyResult.CutOver(done, sourcePauses, Duration.ofNanos(to - from), down, steps);
    }

    private long now() {
        return waiter.clock().getAsLong();
    }

    /** Gives the order from the copier's site. Null if it has no result. */
    private @Nullable OrderedCutOver order(DrillListener listener) throws InterruptedException {
        long from = now();
        CutOverOrder order = CutOverOrder.to(Deployment.parse(target.uri()))
                .hold(HOLD)
                .listener(new CutOverListener() {
                    @Override
                    public void step(String line) {
                        steps.add(Words.at(now() - from) + " " + line);
                        listener.onPhase("cut-over: " + line.replaceAll("[ .]+$", ""));
                    }

                    @Override
                    public void stopTheWriters() {
                        toldToStopAt.complete(now());
                        source.writer().onlyPoll();
                    }
                });
        FutureTask<OrderedCutOver> giving = new FutureTask<>(order::give);
        Thread thread = Daemons.start("drill-order", giving);
        try {
            OrderedCutOver result = giving.get(BOUND.toSeconds(), TimeUnit.SECONDS);
            if (!result.cutOver().done()) {
                wrong.add("its comparison was " + result.verification().verdict() + ": "
                        + result.verification().differences().stream()
                                .limit(3)
                                .map(one -> one.key() + " " + one.findings())
                                .toList());
            }
            return result;
        } catch (ExecutionException e) {
            wrong.add(String.valueOf(e.getCause()));
        } catch (TimeoutException e) {
            wrong.add("it has not ended within " + Words.duration(BOUND) + "; its last step: "
                    + (steps.isEmpty() ? "none" : steps.get(steps.size() - 1)));
        } finally {
            thread.interrupt();
            thread.join(ENDS_WITHIN.toMillis());
        }
        return null;
    }

    /** The writes that wait in the pause must not run when it ends. It must end, because it also holds up the judges' scripts. */
    private void leaveTheSource() throws InterruptedException {
        CopyWriter writer = source.writer();
        if (toldToStopAt.isDone() && !waiter.holdsWithin(writer::hasPolled, ENDS_WITHIN)) {
            judgement.doubt("the source answered no poll of the consumer during the cut-over");
        }
        writer.abandon();
        writer.close();
        for (LocalServer primary : source.side().deployment().primaries()) {
            primary.command("CLIENT", "KILL", "TYPE", "normal");
            primary.command("CLIENT", "UNPAUSE");
        }
    }

    /** Adds whether a copier that was started after the cut-over has refused to copy. It starts while the other judges work. */
    void judgeRestart() throws InterruptedException {
        if (!restarted.isEmpty()) {
            judgement.add(CopyJudge.finding(
                    "restarted copiers that ignored the mark of the cut-over",
                    restarted.size(),
                    expect(restarted, CopierMain.REFUSES_MARK, "the restarted copier")));
        }
    }

    /** What is wrong with the way in which each member ends. */
    private List<String> expect(List<CompletableFuture<Copier.Ending>> endings, int code, String copier)
            throws InterruptedException {
        waiter.holdsWithin(() -> endings.stream().allMatch(CompletableFuture::isDone), ENDS_WITHIN);
        List<String> found = new ArrayList<>();
        for (int member = 0; member < endings.size(); member++) {
            String who = endings.size() == 1 ? copier : copier + " of member " + member;
            Copier.Ending ended = endings.get(member).getNow(null);
            if (ended == null) {
                found.add(who + " has not ended within " + Words.duration(ENDS_WITHIN) + ": "
                        + copiers.get(member).kill());
            } else if (ended.code() != code) {
                found.add(who + " ended with: " + ended.why());
            }
        }
        return found;
    }
}
