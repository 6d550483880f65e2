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
 * Runs a copier in its own process, so that the drill can kill it. If it ends by itself, this class starts another one, as a
 * supervisor would. Thread-safe.
 */
final class Copier implements AutoCloseable {

    private static final long PAUSE_MILLIS = 300;
    private static final int MOST_ENDINGS = 200;

    /** Its input also ends if the drill is killed. The copier then wakes, and finds that its own input has ended. */
    private static final String FREEZE =
            "trap '' INT TERM HUP PIPE; kill -s STOP $1 || exit; echo; read -r line; kill -s CONT $1";

    /**
     * A copier that ended without being killed.
     *
     * @param code its exit code, as {@link CopierMain} names them
     * @param why its last line of output
     */
    record Ending(int code, String why) {

        /** Whether it had begun to copy. */
        boolean begun() {
            return code != CopierMain.CANNOT_BEGIN;
        }
    }

    /** What the supervisor does when a copier ends because its source has lost its data. */
    enum Loss {
        /** Reports it like any other ending. */
        UNEXPECTED,
        /** Starts the same copier again, which must refuse again. */
        EXPECTED,
        /** Starts the next copier with the option that accepts the loss. */
        ACCEPTED
    }

    private final List<String> program;
    private final Supplier<List<String>> input;
    private final Runnable reported;
    private final Consumer<Ending> endings;
    private final List<String> keyByKeyReports = new CopyOnWriteArrayList<>();
    private final Map<Process, CompletableFuture<Ending>> superseded = new ConcurrentHashMap<>();
    private @Nullable Process process;
    private @Nullable Process frozen;
    private long fullCopies;
    private @Nullable CompletableFuture<Ending> lastEnding;
    private boolean wanted;
    private int ended;
    private Loss loss = Loss.UNEXPECTED;
    private int refusals;
    private volatile CopierState state = CopierState.NONE;

    /**
     * @param main the program, which gets a heap of 256 MB
     * @param input the lines that the next process reads
     * @param reported runs for every new state, on the thread that reads the copier's output
     * @param endings receives every copier that ends by itself, except at an expected loss
     */
    Copier(Class<?> main, Supplier<List<String>> input, Runnable reported, Consumer<Ending> endings) {
        this.program = List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx256m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                main.getName());
        this.input = input;
        this.reported = reported;
        this.endings = endings;
    }

    synchronized void loss(Loss next) {
        loss = next;
    }

    /** How many copiers have ended at an expected loss. */
    synchronized int refusals() {
        return refusals;
    }

    /** What all copiers have said about copying key by key. */
    List<String> keyByKeyReports() {
        return List.copyOf(keyByKeyReports);
    }

    /** Starts a copier unless one is running. */
    synchronized void start() {
        wanted = true;
        if (process != null) {
            return;
        }
        try {
            Process next = new ProcessBuilder(program).redirectErrorStream(true).start();
            process = next;
            Writer writer = new OutputStreamWriter(next.getOutputStream(), StandardCharsets.UTF_8);
            writer.write(String.join("\n", input.get()) + "\n" + (loss == Loss.ACCEPTED) + "\n");
            writer.flush(); // stays open, because the copier ends when its input does
            Daemons.start("drill-copier", () -> read(next));
        } catch (IOException e) {
            throw new UncheckedIOException("The copier cannot be started", e);
        }
    }

    /** Starts a copier unless one is running, and no other after it. Only the result learns how it ends. */
    synchronized CompletableFuture<Ending> last() {
        start();
        wanted = false;
        lastEnding = new CompletableFuture<>();
        return lastEnding;
    }

    private void read(Process one) {
        String last = "it said nothing";
        try (BufferedReader lines =
                new BufferedReader(new InputStreamReader(one.getInputStream(), StandardCharsets.UTF_8))) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                CopierState now = CopierState.parse(line);
                if (line.startsWith(CopierMain.KEY_BY_KEY)) {
                    keyByKeyReports.add(line.substring(CopierMain.KEY_BY_KEY.length()));
                } else if (now == null) {
                    last = line;
                } else if (take(one, now)) {
                    reported.run();
                }
            }
        } catch (IOException e) {
            // expected when the copier is killed
        }
        hasEnded(one, last);
    }

    /** Returns false if the state is that of a former process, or was printed before a freeze. */
    private synchronized boolean take(Process one, CopierState now) {
        if (process != one || frozen == one) {
            return false;
        }
        if (now.phase() == SyncProgress.Phase.FULL_COPY && state.phase() != SyncProgress.Phase.FULL_COPY) {
            fullCopies++;
        }
        state = now;
        return true;
    }

    /** How many full copies were begun or resumed. */
    synchronized long fullCopies() {
        return fullCopies;
    }

    private synchronized void hasEnded(Process one, String last) {
        CompletableFuture<Ending> ofFormer = superseded.remove(one);
        if (process != one && ofFormer == null) {
            return; // killed
        }
        int code = one.onExit().join().exitValue();
        Ending ending = new Ending(code, last + " (exit code " + code + ")");
        if (ofFormer != null) {
            ofFormer.complete(ending);
            return;
        }
        process = null;
        state = CopierState.NONE;
        if (lastEnding != null) {
            lastEnding.complete(ending);
        } else if (loss != Loss.UNEXPECTED && code == CopierMain.REFUSES_LOSS) {
            refusals++;
        } else {
            endings.accept(ending);
        }
        if (wanted && ++ended < MOST_ENDINGS) {
            Daemons.start("drill-copier", this::startAgain);
        }
    }

    private void startAgain() {
        try {
            Thread.sleep(PAUSE_MILLIS);
        } catch (InterruptedException e) {
            return;
        }
        synchronized (this) {
            if (wanted) {
                start();
            }
        }
    }

    /** Kills the copier with SIGKILL, waits until it is dead, and returns its last reported state. */
    CopierState kill() {
        CopierState before = state;
        Process struck;
        synchronized (this) {
            struck = process;
            process = null;
            wanted = false;
            state = CopierState.NONE;
        }
        if (struck != null) {
            struck.destroyForcibly();
            struck.onExit().join();
        }
        return before;
    }

    /**
     * Stops the copier with SIGSTOP, and returns what lets it go on.
     *
     * @throws IllegalStateException if none is running
     */
    Runnable freeze() {
        Process struck;
        synchronized (this) {
            struck = process;
            frozen = struck;
            state = CopierState.NONE;
        }
        try {
            Process shell = struck == null
                    ? null
                    : new ProcessBuilder("sh", "-c", FREEZE, "drill-freeze", "" + struck.pid()).start();
            if (shell == null || shell.getInputStream().read() < 0) {
                throw new IllegalStateException("the copier had ended before it could be frozen");
            }
            return () -> thaw(shell);
        } catch (IOException e) {
            throw new UncheckedIOException("The copier cannot be frozen", e);
        }
    }

    private void thaw(Process shell) {
        try {
            shell.getOutputStream().close();
        } catch (IOException e) {
            throw new UncheckedIOException("The copier cannot be thawed", e);
        }
        shell.onExit().join();
        synchronized (this) {
            frozen = null;
        }
    }

    /** Starts another copier beside the present one. Only the result learns how the present one ends. */
    synchronized CompletableFuture<Ending> supersede() {
        CompletableFuture<Ending> ending = new CompletableFuture<>();
        superseded.put(Objects.requireNonNull(process), ending);
        process = null;
        start();
        return ending;
    }

    /** The last state that the copier reported. */
    CopierState state() {
        return state;
    }

    @Override
    public void close() {
        kill();
        superseded.keySet().forEach(former -> former.destroyForcibly().onExit().join());
    }
}
