package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.internal.faults.CallCount;
import dev.lockstep.drill.internal.faults.DrillRunner;
import java.util.List;

/**
 * The clients of a drill with their workload threads, connected and ready to start. Lists have the client under test first. Used by one
 * thread.
 */
interface ClientApplication extends DrillRunner.Resource {

    List<Key> keys();

    /**
     * Starts the workload threads.
     *
     * @param originNanos the {@link System#nanoTime} at which the drill's clock is zero
     */
    void start(long originNanos);

    /** Call this regularly while the calls go on. */
    default void tick() {}

    /** The calls of each client until now. */
    List<CallCount> counts();

    /**
     * Makes no more calls, and waits for those in flight. The clients stay connected, and may still report losses.
     *
     * @throws IllegalStateException if a call does not end, or a thread had ended too soon
     */
    void finish() throws InterruptedException;

    /** The calls and reports of each client. Call this only after {@link #finish}. */
    List<ClientRecord> records() throws InterruptedException;
}
