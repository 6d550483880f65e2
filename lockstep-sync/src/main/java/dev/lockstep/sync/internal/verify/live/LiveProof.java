package dev.lockstep.sync.internal.verify.live;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.proof.IncrementalProof;
import dev.lockstep.sync.internal.transfer.proof.KeyChangeNotifier;
import dev.lockstep.sync.internal.transfer.proof.RepairRequests;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.verify.run.VerifyRun;
import dev.lockstep.sync.internal.verify.run.VerifySettings;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import java.util.BitSet;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Verifies that the target equals the source for a cut-over. {@link #begin} starts a {@link LiveComparison}, which does most of its work
 * before writes are paused. {@link #holds} and {@link #verifyAll} instead compare everything at once, and return whether both sides are
 * equal.
 */
public record LiveProof(VerifySettings settings, Consumer<VerifyResult> results) implements Proof, IncrementalProof {

    @Override
    public boolean holds() throws InterruptedException {
        return compareAll(settings);
    }

    @Override
    public boolean verifyAll(Consumer<String> progressLines, LongSupplier nanoClock) throws InterruptedException {
        ProgressLines progress = new ProgressLines(progressLines, nanoClock);
        progress.resetInterval();
        return compareAll(settings.withAdditionalListener(progress));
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

    private boolean compareAll(VerifySettings chosen) throws InterruptedException {
        VerifyResult result = VerifyRun.compare(chosen, /* monitorsWrites= */ false);
        results.accept(result);
        return result.verdict() == VerifyResult.Verdict.EQUAL;
    }

    /** Returns null if the target refuses change tracking, so that the caller must use {@link #verifyAll}. */
    @Override
    public @Nullable Comparison begin(
            KeyChangeNotifier sourceChanges,
            RepairRequests repairRequests,
            ServerAccess access,
            Consumer<String> progressLines)
            throws InterruptedException {
        LiveComparison comparison = new LiveComparison(settings, sourceChanges, repairRequests, results, progressLines);
        boolean listening = false;
        try {
            comparison.listen(access.withLoginOf(settings.target()));
            listening = true;
            return comparison;
        } catch (OperatorNeededException e) {
            progressLines.accept("Cannot track key changes on the target, so every key is compared after the writes"
                    + " have stopped: " + e.getMessage());
            return null;
        } catch (RetryLaterException e) {
            throw new SyncException(
                    "Cannot enable change tracking on the target: " + e.getMessage()
                            + ". Writes were not paused, and the sync is unaffected; start the cut-over again",
                    e);
        } finally {
            if (!listening) {
                comparison.close();
            }
        }
    }
}
