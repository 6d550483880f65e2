package dev.lockstep.cli.shared;

import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import org.jline.utils.Signals;

/**
 * Turns Ctrl-C, TERM or a closed terminal into an interrupt of the thread that runs the command.
 *
 * <p>The command then cleans up as its stack unwinds, and chooses its own exit code. A third signal ends the JVM at once. Local servers are
 * still stopped after that, by their watchdog processes.
 */
public final class StopSignal {
    private static final String[] SIGNALS = {"INT", "TERM", "HUP"};
    private static final int SIGNALS_UNTIL_HALT = 3;

    private StopSignal() {}

    /** Runs the task, and returns its exit code, or {@code whenStopped} if a signal stopped it. */
    public static int run(ExitCode whenStopped, Callable<ExitCode> task) throws Exception {
        return run(whenStopped, task, () -> {});
    }

    /** @param afterStop runs after a signal has stopped the task, whatever exception the task then threw */
    public static int run(ExitCode whenStopped, Callable<ExitCode> task, Runnable afterStop) throws Exception {
        Thread runner = Thread.currentThread();
        AtomicInteger received = new AtomicInteger();
        for (String signal : SIGNALS) {
            Signals.register(signal, () -> {
                if (received.incrementAndGet() == SIGNALS_UNTIL_HALT) {
                    Runtime.getRuntime().halt(ExitCode.INTERRUPTED.code());
                }
                runner.interrupt();
            });
        }
        try {
            return task.call().code();
        } catch (Exception e) {
            if (received.get() == 0) {
                throw e;
            }
            afterStop.run();
            return whenStopped.code();
        } finally {
            for (String signal : SIGNALS) {
                Signals.registerDefault(signal);
            }
        }
    }
}
