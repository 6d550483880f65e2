package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.Waiter;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * The servers and processes of one copy drill.
 *
 * @param waiter counts from the start of the first copier
 */
record CopyRig(
        CopyDrillSettings settings,
        CopyPlan plan,
        CopySource source,
        CopySide target,
        Copiers copiers,
        ListDuplicateMonitor duplicateMonitor,
        CopyTimeline timeline,
        DrillListener listener,
        Waiter waiter,
        LongSupplier wallClockMillis)
        implements DrillRunner.Workload {

    private static final Duration WRITER_CATCH_UP_TIMEOUT = Duration.ofSeconds(10);

    boolean hasSeveralMembers() {
        return settings.members() > 1;
    }

    /** Starts the copiers, and the monitors of the target. The writer runs already. */
    @Override
    public void start() {
        listener.onPhase("copying");
        copiers.all().forEach(Copier::start);
        if (hasSeveralMembers() && !settings.promotes()) {
            duplicateMonitor.start();
        }
        KnownValueMonitor valueMonitor = source.valueMonitor();
        if (valueMonitor != null) {
            valueMonitor.start(target.deployment().primary());
        }
    }

    @Override
    public void stop() throws InterruptedException {
        waiter.tryAwait(() -> !source.writer().isBehind(), WRITER_CATCH_UP_TIMEOUT);
        source.writer().pause();
    }
}
