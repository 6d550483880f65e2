package dev.lockstep.drill;

import dev.lockstep.drill.internal.client.ClientScenario;
import dev.lockstep.drill.internal.faults.GuardScript;

/**
 * A fault-injection test of the client. It runs Lockstep and a control (plain Lettuce, for comparison) together on real
 * servers, injects faults, and ends with a verdict.
 *
 * <pre>{@code
 * DrillResult result = new Drill(DrillSettings.story(DrillSettings.Topology.CLUSTER)).run();
 * Report.write(result, Path.of("report.html"));
 * }</pre>
 *
 * <p>Each run starts its own servers on 127.0.0.1 and leaves nothing behind. It never freezes the calling JVM: if the schedule has
 * {@link FaultKind#PAUSE_APP}, the clients run in a child JVM with the caller's class path. Not thread-safe.
 */
public final class Drill {

    private final DrillSettings settings;

    private DrillListener listener = new DrillListener() {};

    /** Creates a drill of Lockstep, with plain Lettuce as the control. */
    public Drill(DrillSettings settings) {
        if (settings.faults().contains(FaultKind.GUARDED_EMPTY_PRIMARY)) {
            GuardScript.findCli(settings.serverBin()); // fails before any server starts
        }
        this.settings = settings;
    }

    /** Sets the listener that receives the drill's progress. */
    public Drill listener(DrillListener listener) {
        this.listener = listener;
        return this;
    }

    /**
     * Runs the drill. That takes about the configured duration, plus the time that the servers need to start and to recover.
     *
     * @throws InterruptedException if the thread is interrupted; nothing is left running then
     */
    public DrillResult run() throws InterruptedException {
        return ClientScenario.run(settings, listener);
    }
}
