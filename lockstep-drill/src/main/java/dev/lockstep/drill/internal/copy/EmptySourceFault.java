package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.copy.CopyPlan.PlannedFault;
import dev.lockstep.drill.internal.copy.KeyspaceReader.KeyContent;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * The copy drill's fault in which a primary of the source restarts without any data. The copier process must remove nothing from the target
 * and exit with an error, also after a restart, until the loss is explicitly accepted. The writer pauses meanwhile, so that the target's
 * contents are known.
 */
final class EmptySourceFault {

    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Duration RECHECK_TIMEOUT = Duration.ofSeconds(1);

    /** Kills the copier and starts another one. */
    @FunctionalInterface
    interface CopierRestart {
        void run() throws InterruptedException;
    }

    private final CopySource source;
    private final CopySide target;
    private final Copier copier;
    private final Waiter waiter;
    private final LongSupplier epochMillisClock;
    private final List<CopyResult.Judged> findings = new ArrayList<>();

    EmptySourceFault(CopySource source, CopySide target, Copier copier, Waiter waiter, LongSupplier epochMillisClock) {
        this.source = source;
        this.target = target;
        this.copier = copier;
        this.waiter = waiter;
        this.epochMillisClock = epochMillisClock;
    }

    /** What the target lost, for each time that this fault was injected. */
    List<CopyResult.Judged> findings() {
        return List.copyOf(findings);
    }

    /**
     * Empties the primary and checks the target. Then refills the source, lets the copier accept the loss, and resumes the writes.
     *
     * @throws IllegalStateException if the target does not catch up with the source before the fault
     */
    void inject(LocalServer primary, PlannedFault planned, CopierRestart restartCopier) throws InterruptedException {
        CopyWriter writer = source.writer();
        writer.pause();
        try {
            Map<String, KeyContent> before = KeyspaceReader.readAll(source.side());
            waiter.await(() -> keysLostInTarget(before).isEmpty(), TIMEOUT, "the target matches the source");
            copier.setSourceLossPolicy(Copier.SourceLossPolicy.EXPECTED);
            int refusalsBefore = copier.lossRefusalCount();
            primary.restartEmpty();
            if (planned.alsoKillsCopier()) {
                restartCopier.run();
            }
            // Wait for either outcome: the loss is handled correctly, or the target loses keys. Then determine whether
            // it was handled.
            waiter.tryAwait(
                    () -> isLossHandled(primary, refusalsBefore)
                            || !keysLostInTarget(before).isEmpty(),
                    TIMEOUT);
            boolean handled = waiter.tryAwait(() -> isLossHandled(primary, refusalsBefore), RECHECK_TIMEOUT);
            Thread.sleep(planned.duration());
            findings.add(CopyChecks.emptySourceFinding(before.size(), keysLostInTarget(before), handled));
            source.fill(); // otherwise later faults would find little data
        } finally {
            copier.setSourceLossPolicy(Copier.SourceLossPolicy.ACCEPTED);
            writer.resume();
        }
    }

    private Map<String, String> keysLostInTarget(Map<String, KeyContent> before) {
        Map<String, KeyContent> current = KeyspaceReader.readAll(target);
        return CopyChecks.lostKeys(before, current, epochMillisClock.getAsLong());
    }

    /**
     * Whether the copier has exited because of the loss twice (once more after its restart), or a replica with the data has taken over, as
     * may happen on a busy machine.
     */
    private boolean isLossHandled(LocalServer primary, int refusalsBefore) {
        return copier.lossRefusalCount() >= refusalsBefore + 2
                || (source.side().isReplaced(primary) && copier.state().inStep());
    }
}
