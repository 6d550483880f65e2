package dev.lockstep.drill;

import dev.lockstep.drill.internal.client.ClientScenario;
import dev.lockstep.drill.internal.copy.CopyScenario;
import dev.lockstep.drill.internal.database.DatabaseScenario;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.GuardScript;

/**
 * One drill, ready to run.
 *
 * <pre>{@code
 * DrillResult result = Drill.of(DrillSettings.story(DrillSettings.Topology.CLUSTER)).run();
 * Report.write(result, Path.of("report.html"));
 * }</pre>
 *
 * <p>Each run starts its own servers on 127.0.0.1 and leaves nothing behind. It never freezes or kills the calling JVM, but starts child
 * JVMs with the caller's class path. Not thread-safe.
 *
 * @param <R> the result
 */
public final class Drill<R> {

    private final DrillRunner.Scenario<R> scenario;
    private DrillListener listener = new DrillListener() {};

    private Drill(DrillRunner.Scenario<R> scenario) {
        this.scenario = scenario;
    }

    /** Tests whether the client keeps its guarantees, with plain Lettuce as the control. */
    public static Drill<DrillResult> of(DrillSettings settings) {
        if (settings.faults().contains(FaultKind.GUARDED_EMPTY_PRIMARY)) {
            GuardScript.findCli(settings.serverBin()); // fails before any server starts
        }
        return new Drill<>(ClientScenario.of(settings));
    }

    /** Tests whether the target of {@code sync} equals its source after a cut-over, although the copier was killed repeatedly. */
    public static Drill<CopyResult> of(CopyDrillSettings settings) {
        return new Drill<>(new CopyScenario(settings));
    }

    /** Tests whether database caches stay consistent, and whether their writers recover. The time of the recovery is only measured. */
    public static Drill<DatabaseResult> of(DatabaseDrillSettings settings) {
        return new Drill<>(new DatabaseScenario(settings));
    }

    public Drill<R> listener(DrillListener listener) {
        this.listener = listener;
        return this;
    }

    /**
     * Runs the drill. That takes about the configured duration, plus the time that the servers need to start and to recover.
     *
     * @throws InterruptedException if the thread is interrupted; nothing is left running then
     */
    public R run() throws InterruptedException {
        return DrillRunner.run(scenario, listener);
    }
}
