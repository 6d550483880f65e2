package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.internal.copy.CopyFaultTable.Trait;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.Waiter;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The drill of {@code sync}: copiers copy a source that takes writes, while both sides and the copiers themselves have faults. */
public final class CopyScenario implements DrillRunner.Scenario<CopyResult> {

    private final CopyDrillSettings settings;
    private final CopierProgram.Customizer customizer;
    private final Consumer<CopySide> beforeVerification;

    public CopyScenario(CopyDrillSettings settings) {
        this(settings, CopierProgram.Customizer.NONE, _ -> {});
    }

    /** @param beforeVerification lets a test damage the target after the cut-over, before the final checks */
    CopyScenario(
            CopyDrillSettings settings, CopierProgram.Customizer customizer, Consumer<CopySide> beforeVerification) {
        this.settings = settings;
        this.customizer = customizer;
        this.beforeVerification = beforeVerification;
    }

    @Override
    public DrillRunner.Parts<CopyResult> setUp(DrillRunner runner) {
        DrillListener listener = runner.listener();
        CopyPlan plan = CopyPlan.of(settings);
        listener.onPhase("starting servers (source: " + plan.source().id() + ", target: "
                + plan.target().id() + ")");
        Supplier<CopySide> startingTarget = runner.startInBackground(() -> CopySide.start(
                "target",
                plan.target(),
                CopySide.DEFAULT_SHARDS,
                plan.has(Trait.SLOWS_LINKS),
                plan.distances().target(),
                settings.serverBin(),
                plan.has(Trait.ATOMIC_MIGRATION),
                /* restrictions= */ null));
        // The writer starts before the drill's clock is set to zero, so it needs another clock.
        CopySource source = runner.own(new CopySource(plan, settings, new Waiter(System::nanoTime)));
        CopySide target = startingTarget.get();
        CopyTimeline timeline = new CopyTimeline(runner.clock(), listener, source);
        Copiers copiers = runner.own(new Copiers(
                settings.members(),
                customizer,
                () -> source.side().uriForCopier(),
                target.uriForCopier(),
                runner.temporaryFolder(),
                timeline));
        CopyRig rig = new CopyRig(
                settings,
                plan,
                source,
                target,
                copiers,
                runner.own(new ListDuplicateMonitor(target)),
                timeline,
                listener,
                new Waiter(runner.clock()::nowNanos),
                System::currentTimeMillis);

        listener.onPhase("writing " + settings.keys() + " keys");
        source.fill();
        source.writer().start();
        CopyFaults faults = new CopyFaults(rig);
        return new DrillRunner.Parts<>(rig, faults, new CopyCheckers(rig, faults, beforeVerification));
    }
}
