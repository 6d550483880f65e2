package dev.lockstep.drill;

import dev.lockstep.drill.internal.copy.CopyScenario;

/**
 * A drill (fault-injection test) of {@code sync}, which copies one Redis deployment to another. A writer keeps writing to
 * the source, while the copier process is killed repeatedly and faults are injected into both sides. The seed determines the network
 * latency between the copier and each side. At the end the drill requests a cut-over, and independent checks compare source and target.
 *
 * <pre>{@code
 * CopyResult result = new CopyDrill(CopyDrillSettings.random(7)).run();
 * CopyReport.write(result, Path.of("report.html"));
 * }</pre>
 *
 * <p>Each run starts its own servers on 127.0.0.1 and leaves nothing behind. Not thread-safe.
 */
public final class CopyDrill {

    private final CopyDrillSettings settings;

    private DrillListener listener = new DrillListener() {};

    public CopyDrill(CopyDrillSettings settings) {
        this.settings = settings;
    }

    /** Sets the listener that receives the drill's progress. */
    public CopyDrill listener(DrillListener listener) {
        this.listener = listener;
        return this;
    }

    /**
     * Runs the drill. That takes about the configured duration, plus the time that the servers need to start and to recover.
     *
     * @throws InterruptedException if the thread is interrupted; nothing is left running then
     */
    public CopyResult run() throws InterruptedException {
        return CopyScenario.run(settings, listener);
    }
}
