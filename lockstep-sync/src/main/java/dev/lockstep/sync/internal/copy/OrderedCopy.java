package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.EarlyProof;
import dev.lockstep.sync.internal.preflight.CutOverChecks;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.TopologyException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Turns the terms of an order into a cut-over of a running copy.
 *
 * @param proofs makes a live proof that hands its result to a consumer
 */
record OrderedCopy(RunningCopy copy, Function<Consumer<VerifyResult>, Proof> proofs) implements OrderReceiver.Copy {

    @Override
    public OrderedCutOver cutOver(Order.Terms terms, CutOverListener listener, OrderReceiver.Leader leader)
            throws InterruptedException {
        CopyContext context = copy.context();
        AtomicReference<@Nullable VerifyResult> found = new AtomicReference<>();
        EarlyProof live = ((EarlyProof) proofs.apply(found::set))
                .inSlots(context.selection().slots());
        Proof proof = terms.comparesPaused() ? () -> live.holds(listener::step, context::now) : (Proof) live;
        OtherMembers others = new OtherMembers(context, listener::step);
        HandOver handOver = new HandOver(copy.keeper(), context, source());
        try {
            CutOver end;
            if (context.options().member.index() == 0) {
                Order.Terms settled = settle(terms, live, listener);
                end = copy.end(
                        new CutOverRun(copy, handOver, others, settled, stopOf(settled), proof, listener), handOver);
            } else {
                end = copy.end(
                        new MemberCutOver(copy, handOver, stopOf(terms), proof, listener::step, leader, found::get),
                        handOver);
            }
            List<VerifyResult> results = new ArrayList<>(others.results());
            Optional.ofNullable(found.get()).ifPresent(own -> results.add(0, own));
            return new OrderedCutOver(source(), end, sum(results));
        } catch (TopologyException e) {
            throw new SyncException(
                    "The two could not be compared: " + e.getMessage()
                            + ". The source takes writes again, and the copy is unchanged",
                    e);
        }
    }

    private String source() {
        return copy.source().deployment().toString();
    }

    private static WriteStop stopOf(Order.Terms settled) {
        return settled.mayPause() ? WriteStop.PAUSE : WriteStop.ASK;
    }

    /** Checks that the cut-over can succeed. The terms that it returns allow a pause only if there will be one. */
    private Order.Terms settle(Order.Terms terms, EarlyProof live, CutOverListener listener)
            throws InterruptedException {
        CopyContext context = copy.context();
        boolean pauses;
        try {
            CutOverChecks checks = new CutOverChecks(copy.source(), context.target(), context.options());
            pauses = terms.mayPause() && !context.options().writesStopped && checks.canPause();
            checks.require(pauses);
            checks.requireComparison(live.sourceLogin(), live.targetLogin());
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
        if (!pauses) {
            listener.step("The source " + (terms.mayPause() ? "cannot pause writes" : "will not be paused")
                    + ", so you will be told when to stop the writers. Keep them running until then.");
        }
        return new Order.Terms(terms.hold(), pauses, terms.comparesPaused(), terms.quiet());
    }

    /** The results of several shares as one. */
    static VerifyResult sum(List<VerifyResult> shares) {
        if (shares.isEmpty()) {
            throw new IllegalStateException("A cut-over has ended without a comparison");
        }
        return new VerifyResult(
                total(shares, VerifyResult::keys),
                total(shares, VerifyResult::differing),
                total(shares, VerifyResult::unsettled),
                all(shares, VerifyResult::differences),
                all(shares, VerifyResult::unsettledKeys),
                all(shares, VerifyResult::functions),
                all(shares, VerifyResult::doubts),
                shares.stream()
                        .map(VerifyResult::elapsed)
                        .max(Comparator.naturalOrder())
                        .orElse(Duration.ZERO));
    }

    private static long total(List<VerifyResult> shares, ToLongFunction<VerifyResult> count) {
        return shares.stream().mapToLong(count).sum();
    }

    private static <T> List<T> all(List<VerifyResult> shares, Function<VerifyResult, List<T>> items) {
        return shares.stream().flatMap(share -> items.apply(share).stream()).toList();
    }

    @Override
    public void throwFailure() {
        copy.throwFailure();
    }
}
