package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.outlet.EarlyProof;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.TopologyException;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Turns the terms of an order into a cut-over of a running copy.
 *
 * @param proofs makes a live proof that hands its result to a consumer
 */
record OrderedCopy(RunningCopy copy, Function<Consumer<VerifyResult>, Proof> proofs) implements OrderReceiver.Copy {

    @Override
    public OrderedCutOver cutOver(Order.Terms terms, CutOverListener listener) throws InterruptedException {
        AtomicReference<@Nullable VerifyResult> found = new AtomicReference<>();
        Proof live = (Proof) ((EarlyProof) proofs.apply(found::set))
                .inSlots(copy.context().selection().slots());
        Proof late = () -> ((EarlyProof) live).holds(listener::step, copy.context()::now);
        try {
            CutOver end = copy.cutOverByOrder(terms, (EarlyProof) live, terms.comparesPaused() ? late : live, listener);
            return new OrderedCutOver(copy.source().deployment().toString(), end, Objects.requireNonNull(found.get()));
        } catch (TopologyException e) {
            throw new SyncException(
                    "The two could not be compared: " + e.getMessage()
                            + ". The source takes writes again, and the copy is unchanged",
                    e);
        }
    }

    @Override
    public void throwFailure() {
        copy.throwFailure();
    }
}
