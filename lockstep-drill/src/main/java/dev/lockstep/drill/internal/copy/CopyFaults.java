package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.copy.CopyFaultTable.Trait;
import dev.lockstep.drill.internal.copy.CopyPlan.InjectionPhase;
import dev.lockstep.drill.internal.copy.CopyPlan.PlannedFault;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.sync.SyncProgress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Injects the planned faults of a copy drill, each in its phase of the copy, and then waits until the copy is live again. */
final class CopyFaults implements DrillRunner.Faults {

    static final Duration LIVE_TIMEOUT = Duration.ofMinutes(2);

    private final CopyRig rig;
    private final Copiers copiers;
    private final Waiter waiter;
    private final CopyFaultInjector injector;
    private final List<CopyResult.Struck> injectedFaults = new CopyOnWriteArrayList<>();
    private final List<String> liveTimeouts = new CopyOnWriteArrayList<>();

    private @Nullable String failureReason;

    CopyFaults(CopyRig rig) {
        this.rig = rig;
        copiers = rig.copiers();
        waiter = rig.waiter();
        injector = new CopyFaultInjector(rig);
    }

    @Override
    public void inject() throws InterruptedException {
        try {
            runTracks();
            // A copier that lost a connection in the last fault still reports its previous phase, so first wait for its
            // problem to clear.
            waiter.tryAwait(() -> copiers.state().problem().isEmpty(), LIVE_TIMEOUT);
            awaitLive(() -> copiers.state().isLive());
        } catch (IllegalStateException e) {
            failureReason = String.valueOf(e.getMessage());
        }
    }

    /** Runs the plan's tracks (sequences of faults) in parallel. */
    private void runTracks() throws InterruptedException {
        ExecutorService threads = Executors.newCachedThreadPool(
                Thread.ofPlatform().name("drill-faults").daemon().factory());
        try {
            List<Callable<Boolean>> tracks = rig.plan().tracks().stream()
                    .<Callable<Boolean>>map(track -> () -> {
                        runTrack(track);
                        return true;
                    })
                    .toList();
            for (Future<Boolean> track : threads.invokeAll(tracks)) {
                track.get();
            }
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(e.getCause());
        } finally {
            threads.shutdownNow();
            // Wait, or a fault could start a copier after the end.
            threads.awaitTermination(LIVE_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        }
    }

    /**
     * Injects the faults in order, each once the copy has reached the fault's planned phase. A fault that targets a member waits for that
     * member to be live. A server fault waits for any one member, because other tracks may have taken the other members down.
     */
    private void runTrack(List<PlannedFault> track) throws InterruptedException {
        for (PlannedFault planned : track) {
            List<Copier> awaited =
                    planned.has(Trait.TARGETS_MEMBER) ? List.of(copiers.get(planned.selector())) : copiers.all();
            if (planned.phase() == InjectionPhase.FULL_COPY) {
                waiter.tryAwait(
                        () -> hasCopiedFraction(awaited.getFirst().state(), planned.copiedFraction()), LIVE_TIMEOUT);
            } else {
                awaitLive(
                        () -> awaited.stream().anyMatch(copier -> copier.state().isLive()));
                TimeUnit.NANOSECONDS.sleep(planned.delay().toNanos());
            }
            rig.timeline().onFault(planned.fault());
            injectedFaults.add(injector.inject(planned));
        }
    }

    /** Whether the full copy has reached this fraction, or is already complete. */
    private boolean hasCopiedFraction(CopierState state, double fraction) {
        CopyDrillSettings settings = rig.settings();
        // If the sizes of the snapshots are unknown, estimate from the number of keys.
        boolean reached = state.part() >= 0
                ? state.part() >= fraction
                : state.keys() >= fraction * settings.keys() / settings.members();
        return (state.phase() == SyncProgress.Phase.FULL_COPY && reached)
                || state.phase() == SyncProgress.Phase.CATCH_UP
                || state.phase() == SyncProgress.Phase.LIVE;
    }

    private void awaitLive(BooleanSupplier live) throws InterruptedException {
        if (!waiter.tryAwait(live, LIVE_TIMEOUT)) {
            String message = "sync did not reach the live phase within " + Formats.duration(LIVE_TIMEOUT)
                    + "; last state: " + copiers.state().describe();
            liveTimeouts.add(message);
            throw new IllegalStateException(message);
        }
    }

    /** Why the remaining faults could not be injected; empty if all were. */
    Optional<String> failureReason() {
        return Optional.ofNullable(failureReason);
    }

    List<CopyResult.Struck> injectedFaults() {
        return injectedFaults;
    }

    List<String> liveTimeouts() {
        return liveTimeouts;
    }

    CopyFaultInjector injector() {
        return injector;
    }
}
