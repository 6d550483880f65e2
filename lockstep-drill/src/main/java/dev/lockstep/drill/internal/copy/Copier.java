package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.sync.SyncProgress;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStreamWriter;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Supervises a <em>copier</em>: a child JVM that runs {@code sync}, which copies one Redis deployment to another. It is a separate process
 * so that a drill (a fault-injection test) can kill or freeze it.
 *
 * <p>The copier reads its settings from stdin, and prints its progress as lines that this class parses into a {@code CopierState}. If it
 * exits by itself, it is restarted. Thread-safe.
 */
final class Copier implements AutoCloseable {

    private static final long RESTART_DELAY_MILLIS = 300;
    private static final int MAX_EXITS = 200;

    /**
     * Sends SIGSTOP to process $1, prints a line to confirm that, and sends SIGCONT when the script's stdin closes. Stdin also closes if
     * the drill is killed; the copier then resumes, finds its own stdin closed, and exits.
     */
    private static final String FREEZE_SCRIPT =
            "trap '' INT TERM HUP PIPE; kill -s STOP $1 || exit; echo; read -r line; kill -s CONT $1";

    /**
     * A copier that ended without being killed.
     *
     * @param code its exit code, as {@link CopierMain} names them
     * @param lastOutput its last line of output
     */
    record Exit(int code, String lastOutput) {

        boolean hadStartedCopying() {
            return code != CopierMain.EXIT_CANNOT_START;
        }
    }

    /** What the supervisor does when a copier refuses to continue, and exits, because its source has lost its data. */
    enum SourceLossPolicy {
        /** Reports it like any other exit. */
        UNEXPECTED,
        /** Starts the same copier again, which must refuse again. */
        EXPECTED,
        /** Starts the next copier with the option that accepts the loss. */
        ACCEPTED
    }

    private final List<String> commandLine;
    private final Supplier<List<String>> stdinLines;
    private final Runnable onStateReported;
    private final Consumer<Exit> onExit;
    private final List<String> keyByKeyReports = new CopyOnWriteArrayList<>();
    /** The future exits of the processes that {@link #supersede} replaced while they were still alive. */
    private final Map<Process, CompletableFuture<Exit>> supersededExits = new ConcurrentHashMap<>();

    private @Nullable Process process;
    private @Nullable Process frozenProcess;
    private long fullCopies;
    /** Non-null once {@link #startFinalRun} has disabled restarts. */
    private @Nullable CompletableFuture<Exit> finalExit;

    private boolean shouldRun;
    private int exitCount;
    private SourceLossPolicy sourceLossPolicy = SourceLossPolicy.UNEXPECTED;
    private int lossRefusalCount;
    private boolean replacesTarget;
    private volatile CopierState state = CopierState.NONE;

    /**
     * Creates the supervisor, without starting a process.
     *
     * @param mainClass the program, which gets a heap of 256 MB
     * @param stdinLines the lines that the next process reads
     * @param onStateReported runs for every new state, on the thread that reads the copier's output
     * @param onExit receives every exit that was not a kill, except for an expected refusal of a data loss
     */
    Copier(Class<?> mainClass, Supplier<List<String>> stdinLines, Runnable onStateReported, Consumer<Exit> onExit) {
        this.commandLine = List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx256m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "--enable-native-access=ALL-UNNAMED", // as in the manifest of the command's jar
                "-cp",
                System.getProperty("java.class.path"),
                mainClass.getName());
        this.stdinLines = stdinLines;
        this.onStateReported = onStateReported;
        this.onExit = onExit;
    }

    synchronized void setSourceLossPolicy(SourceLossPolicy policy) {
        sourceLossPolicy = policy;
    }

    /** Lets later copiers overwrite the keys of another source, as an operator must after a change of the source. */
    synchronized void allowReplacingTarget() {
        replacesTarget = true;
    }

    /** How many copiers have exited, as expected, because the source had lost its data. */
    synchronized int lossRefusalCount() {
        return lossRefusalCount;
    }

    /** The messages in which the copiers reported that they copy key by key instead of by PSYNC. */
    List<String> keyByKeyReports() {
        return List.copyOf(keyByKeyReports);
    }

    /** Starts a copier unless one is running. */
    synchronized void start() {
        shouldRun = true;
        if (process != null) {
            return;
        }
        try {
            Process child =
                    new ProcessBuilder(commandLine).redirectErrorStream(true).start();
            process = child;
            Writer writer = new OutputStreamWriter(child.getOutputStream(), StandardCharsets.UTF_8);
            // The last two lines say whether to accept a data loss at the source, and to replace the target.
            writer.write(String.join("\n", stdinLines.get()) + "\n" + (sourceLossPolicy == SourceLossPolicy.ACCEPTED)
                    + "\n" + replacesTarget + "\n");
            writer.flush(); // stays open, because the copier ends when its input does
            Daemons.start("drill-copier", () -> readOutput(child));
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot start the sync process: " + e.getMessage(), e);
        }
    }

    /** Starts a copier unless one is running, and disables restarts. Its exit is reported only through the returned future. */
    synchronized CompletableFuture<Exit> startFinalRun() {
        start();
        shouldRun = false;
        finalExit = new CompletableFuture<>();
        return finalExit;
    }

    private void readOutput(Process child) {
        String lastOutput = "no output";
        try (BufferedReader lines =
                new BufferedReader(new InputStreamReader(child.getInputStream(), StandardCharsets.UTF_8))) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                CopierState newState = CopierState.parse(line);
                if (line.startsWith(CopierMain.KEY_BY_KEY_PREFIX)) {
                    keyByKeyReports.add(line.substring(CopierMain.KEY_BY_KEY_PREFIX.length()));
                } else if (newState == null) {
                    lastOutput = line;
                } else if (updateState(child, newState)) {
                    onStateReported.run();
                }
            }
        } catch (IOException e) {
            // expected when the copier is killed
        }
        onProcessExited(child, lastOutput);
    }

    /** Returns false if the state is that of a former process, or was printed before a freeze. */
    @SuppressWarnings("ReferenceEquality")
    private synchronized boolean updateState(Process child, CopierState newState) {
        if (process != child || frozenProcess == child) {
            return false;
        }
        if (newState.phase() == SyncProgress.Phase.FULL_COPY && state.phase() != SyncProgress.Phase.FULL_COPY) {
            fullCopies++;
        }
        state = newState;
        return true;
    }

    /** How many full copies were begun or resumed. */
    synchronized long fullCopies() {
        return fullCopies;
    }

    /**
     * Reports an exit to its one recipient: the future of a superseded process, the future of the final run, the count of expected
     * refusals, or else {@code onExit}. Restarts the current copier if it should still run.
     */
    @SuppressWarnings("ReferenceEquality")
    private synchronized void onProcessExited(Process child, String lastOutput) {
        CompletableFuture<Exit> supersededExit = supersededExits.remove(child);
        if (process != child && supersededExit == null) {
            return; // kill() has already detached this process
        }
        int code = child.onExit().join().exitValue();
        Exit exit = new Exit(code, lastOutput + " (exit code " + code + ")");
        if (supersededExit != null) {
            supersededExit.complete(exit);
            return;
        }
        process = null;
        state = CopierState.NONE;
        if (finalExit != null) {
            finalExit.complete(exit);
        } else if (sourceLossPolicy != SourceLossPolicy.UNEXPECTED && code == CopierMain.EXIT_SOURCE_LOST_DATA) {
            lossRefusalCount++;
        } else {
            onExit.accept(exit);
        }
        if (shouldRun && ++exitCount < MAX_EXITS) {
            Daemons.start("drill-copier", this::restartAfterDelay);
        }
    }

    private void restartAfterDelay() {
        try {
            Thread.sleep(RESTART_DELAY_MILLIS);
        } catch (InterruptedException e) {
            return;
        }
        synchronized (this) {
            if (shouldRun) {
                start();
            }
        }
    }

    /** Kills the copier with SIGKILL, waits until it is dead, and returns its last reported state. */
    CopierState kill() {
        CopierState lastState = state;
        Process child;
        synchronized (this) {
            child = process;
            process = null;
            shouldRun = false;
            state = CopierState.NONE;
        }
        if (child != null) {
            child.destroyForcibly();
            child.onExit().join();
        }
        return lastState;
    }

    /**
     * Stops the copier with SIGSTOP, and returns the action that resumes it.
     *
     * @throws IllegalStateException if none is running
     */
    Runnable freeze() {
        Process child;
        synchronized (this) {
            child = process;
            frozenProcess = child;
            state = CopierState.NONE;
        }
        try {
            Process shell = child == null
                    ? null
                    : new ProcessBuilder("sh", "-c", FREEZE_SCRIPT, "drill-freeze", "" + child.pid()).start();
            if (shell == null || shell.getInputStream().read() < 0) {
                throw new IllegalStateException("Cannot pause the sync process: it has already exited");
            }
            return () -> thaw(shell);
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot pause the sync process: " + e.getMessage(), e);
        }
    }

    private void thaw(Process shell) {
        try {
            shell.getOutputStream().close();
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot resume the sync process: " + e.getMessage(), e);
        }
        shell.onExit().join();
        synchronized (this) {
            frozenProcess = null;
        }
    }

    /** Starts another copier while the current one still exists. The current one's exit is reported only through the returned future. */
    synchronized CompletableFuture<Exit> supersede() {
        CompletableFuture<Exit> exit = new CompletableFuture<>();
        supersededExits.put(Objects.requireNonNull(process), exit);
        process = null;
        start();
        return exit;
    }

    /** The last state that the copier reported. */
    CopierState state() {
        return state;
    }

    @Override
    public void close() {
        kill();
        supersededExits
                .keySet()
                .forEach(former -> former.destroyForcibly().onExit().join());
    }
}
