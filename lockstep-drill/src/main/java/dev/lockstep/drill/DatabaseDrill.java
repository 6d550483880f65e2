package dev.lockstep.drill;

import dev.lockstep.drill.internal.database.DatabaseScenario;

/**
 * A drill (fault-injection test) of database caches, in which the database, the Redis servers and the application's
 * processes fail. Four caches run at once: two of Lockstep's, and two conventional ones for comparison. The drill checks whether each cache
 * stayed consistent with the database, and whether writers recovered after the faults. The recovery time is only measured.
 *
 * <pre>{@code
 * DatabaseResult result = new DatabaseDrill(DatabaseDrillSettings.random(DrillSettings.Topology.SENTINEL, 7)).run();
 * DatabaseReport.write(result, Path.of("report.html"));
 * }</pre>
 *
 * <p>Each run starts its own servers on 127.0.0.1 and two JVMs with this one's class path, and leaves nothing behind. Not thread-safe.
 */
public final class DatabaseDrill {

    private final DatabaseDrillSettings settings;

    private DrillListener listener = new DrillListener() {};

    public DatabaseDrill(DatabaseDrillSettings settings) {
        this.settings = settings;
    }

    /** Sets the listener that receives the drill's progress. */
    public DatabaseDrill listener(DrillListener listener) {
        this.listener = listener;
        return this;
    }

    /**
     * Runs the drill. That takes about the configured duration, plus the time that the servers need to start and to recover.
     *
     * @throws InterruptedException if the thread is interrupted; nothing is left running then
     */
    public DatabaseResult run() throws InterruptedException {
        return DatabaseScenario.run(settings, listener);
    }
}
