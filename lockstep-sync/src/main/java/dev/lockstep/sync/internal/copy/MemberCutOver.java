package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.CutOverDecision.Step;
import dev.lockstep.sync.internal.copy.SourcePause.PausedAt;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.verify.VerifyResult;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A member's part in a cut-over that member 0 leads: it does what each {@link Call} asks for. Confined to one thread. */
final class MemberCutOver implements Ending {

    private static final long POLL_MILLIS = 2;

    private final RunningCopy copy;
    private final CopyContext context;
    private final ShareComparison share;
    private final HandOver handOver;
    private final WriteStop stop;
    private final Consumer<String> steps;
    private final OrderReceiver.Leader leader;
    private final Supplier<@Nullable VerifyResult> found;

    /** @param found what the comparison has reported last */
    MemberCutOver(
            RunningCopy copy,
            HandOver handOver,
            WriteStop stop,
            Proof proof,
            Consumer<String> steps,
            OrderReceiver.Leader leader,
            Supplier<@Nullable VerifyResult> found) {
        this.copy = copy;
        this.context = copy.context();
        this.share = new ShareComparison(copy, stop, proof, steps);
        this.steps = steps;
        this.handOver = handOver;
        this.stop = stop;
        this.leader = leader;
        this.found = found;
    }

    /** Returns only if the cut-over is done. Member 0 ends any other by withdrawing its order, which interrupts this thread. */
    @Override
    public CutOver run() throws InterruptedException {
        copy.awaitInStep(steps);
        CutOver end = null;
        while (end == null) {
            if (getReady()) {
                end = answerCalls();
            }
        }
        return end;
    }

    /** Returns false if the comparison must begin again. */
    private boolean getReady() throws InterruptedException {
        boolean isEarly = share.compareEarly();
        handOver.connect();
        Step next = isEarly ? share.narrow() : Step.PAUSE;
        if (next == Step.REPORT_UNEQUAL) {
            leader.answer(new Call.Answer(0, found.get()));
            Thread.sleep(Long.MAX_VALUE);
        }
        return next != Step.COMPARE_EARLY;
    }

    /** Null if the comparison must begin again. */
    private @Nullable CutOver answerCalls() throws InterruptedException {
        long answered = 0;
        leader.answer(new Call.Answer(0, null));
        long keepUpAt = context.now();
        while (true) {
            Call call = leader.latestCall();
            if (call.kind() == Call.Kind.STOP) {
                return stopCopy(call, answered);
            }
            String lostTrack = share.lostTrack();
            if (lostTrack != null && call.kind() == Call.Kind.COMPARE && stop == WriteStop.PAUSE) {
                throw new SyncException("The comparison is void, because " + lostTrack + ". Give the order again");
            }
            if (lostTrack != null) {
                leader.answer(null);
                share.afterEarlyComparison(true, lostTrack);
                return null;
            }
            if (call.number() > answered && compare(call)) {
                answered = call.number();
                leader.answer(new Call.Answer(answered, found.get()));
            } else if ((answered == 0 || stop != WriteStop.PAUSE) && context.now() - keepUpAt >= 0) {
                share.keepUp();
                keepUpAt = context.now() + OtherMembers.KEEP_UP_EVERY.toNanos();
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    /** Returns false if there is no verdict: a later call has come, or the comparison is void. */
    private boolean compare(Call call) throws InterruptedException {
        List<PausedAt> positions = share.underOwnNames(call.positions());
        CutOverDecision.afterPause(share.baseline(), positions);
        share.askForTheRest();
        if (!reach(call, positions)) {
            return false;
        }
        handOver.awaitReplicas();
        try {
            share.holds();
        } catch (SyncException e) {
            if (share.lostTrack() == null) {
                throw e;
            }
        }
        if (share.lostTrack() != null) {
            return false;
        }
        CutOverDecision.afterComparison(true, null, share.isHindered());
        share.report();
        return true;
    }

    /** Returns false if a later call has come. */
    private boolean reach(Call call, List<PausedAt> positions) throws InterruptedException {
        long since = context.now();
        while (leader.latestCall().number() == call.number()) {
            copy.throwFailure();
            Step next = CutOverDecision.whileApplying(
                    Step.APPLY_THE_REST,
                    share.lacking(positions),
                    stop == WriteStop.PAUSE,
                    Duration.ofNanos(context.now() - since));
            if (next != Step.APPLY_THE_REST) {
                return true;
            }
            Thread.sleep(POLL_MILLIS);
        }
        return false;
    }

    private CutOver stopCopy(Call call, long answered) throws InterruptedException {
        List<PausedAt> positions = share.underOwnNames(call.positions());
        reach(call, positions);
        if (answered != call.number() - 1 || share.lostTrack() != null) {
            throw new SyncException("A failure has made the comparison void. Give the order again");
        }
        MovedAddress.requireNone(copy.source(), "source");
        MovedAddress.requireNone(context.target(), "target");
        copy.stopCopier();
        copy.throwFailure();
        CutOverDecision.afterEndOfCopy(stop, share.lacking(positions), null, share.isHindered());
        handOver.requireNothingLost(share.shardNumbers(positions));
        copy.expectEndOfLease();
        leader.answer(new Call.Answer(call.number(), found.get()));
        while (leader.latestCall().kind() != Call.Kind.DONE) {
            Thread.sleep(POLL_MILLIS);
        }
        return Objects.requireNonNull(leader.latestCall().end());
    }

    @Override
    public void close() {
        try (handOver) {
            share.close();
        }
    }
}
