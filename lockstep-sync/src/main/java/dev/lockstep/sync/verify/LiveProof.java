package dev.lockstep.sync.verify;

import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.sink.EarlyProof;
import dev.lockstep.sync.internal.sink.KeysToCopyAgain;
import dev.lockstep.sync.internal.sink.TouchedKeys;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import java.util.BitSet;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The proof of a short cut-over. Called as a plain {@link Proof}, it compares everything. */
record LiveProof(VerifySettings settings, Consumer<VerifyResult> results) implements Proof, EarlyProof {

    @Override
    public boolean holds() throws InterruptedException {
        return holds(settings);
    }

    @Override
    public boolean holds(Consumer<String> steps, LongSupplier clock) throws InterruptedException {
        ProgressLines progress = new ProgressLines(steps, clock);
        progress.begin();
        return holds(settings.alsoTelling(progress));
    }

    @Override
    public LiveProof inSlots(BitSet slots) {
        return new LiveProof(settings.inSlots(slots), results);
    }

    @Override
    public Deployment sourceLogin() {
        return settings.source();
    }

    @Override
    public Deployment targetLogin() {
        return settings.target();
    }

    private boolean holds(VerifySettings chosen) throws InterruptedException {
        VerifyResult result = VerifyRun.compare(chosen);
        results.accept(result);
        return result.verdict() == VerifyResult.Verdict.EQUAL;
    }

    @Override
    public @Nullable Comparison begin(
            TouchedKeys touched, KeysToCopyAgain copyAgain, ServerAccess access, Consumer<String> steps)
            throws InterruptedException {
        LiveComparison comparison = new LiveComparison(settings, touched, copyAgain, results, steps);
        boolean listening = false;
        try {
            comparison.listen(access.loggingInAs(settings.target()));
            listening = true;
            return comparison;
        } catch (OperatorNeededException e) {
            steps.accept(
                    "The target does not report its changes, so every key is compared after the writes have ended: "
                            + e.getMessage());
            return null;
        } catch (RetryLaterException e) {
            throw new SyncException(
                    "The target could not be asked for its changes: " + e.getMessage()
                            + ". No write was paused, and the copy is unchanged; start the cut-over again",
                    e);
        } finally {
            if (!listening) {
                comparison.close();
            }
        }
    }
}
