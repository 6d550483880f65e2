package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.Pod;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.SyncProgress;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** One member of a copy, as a series of pods that run {@code sync}. A pod that ends by itself is replaced. Thread-safe. */
final class Copier implements AutoCloseable {

    private static final Duration RESTART_DELAY = Duration.ofMillis(300);
    private static final int MAX_EXITS = 200;
    private static final String[] JVM_OPTIONS = {"-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"};

    /** What happens when a copier refuses to continue, and exits, because its source has lost its data. */
    enum SourceLossPolicy {
        /** Reports it like any other exit. */
        UNEXPECTED,
        /** Starts the same copier again, which must refuse again. */
        EXPECTED,
        /** Starts the next copier with the option that accepts the loss. */
        ACCEPTED
    }

    private enum Mode {
        STOPPED,
        /** An exit is reported, and another pod starts. */
        RESTARTING,
        /** An exit only completes the future of {@link #startFinalRun}. */
        FINAL_RUN
    }

    /** The life of one pod. */
    private static final class Run {
        final Pod<CopierProgram, Void> pod;
        final CompletableFuture<CopierExit> exit = new CompletableFuture<>();

        /** Guarded by the copier. */
        boolean isFrozen;

        Run(Pod<CopierProgram, Void> pod) {
            this.pod = pod;
        }
    }

    private final int number;
    private final Supplier<CopierProgram.Job> nextJob;
    private final Runnable onStateReported;
    private final Consumer<CopierExit> onExit;
    private final List<String> keyByKeyReports = new CopyOnWriteArrayList<>();
    private final List<Run> supersededRuns = new CopyOnWriteArrayList<>();

    private @Nullable Run current;
    private Mode mode = Mode.STOPPED;
    private SourceLossPolicy sourceLossPolicy = SourceLossPolicy.UNEXPECTED;
    private Existing existing = Existing.FAIL;
    private long fullCopies;
    private int exitCount;
    private int lossRefusalCount;
    private volatile CopierState state = CopierState.NONE;

    /**
     * Starts no process yet.
     *
     * @param number of its pods, from 1
     * @param onStateReported runs for every new state, on the thread that reads the pod's output
     * @param onExit receives every exit that was not a kill, except for an expected refusal of a data loss
     */
    Copier(int number, Supplier<CopierProgram.Job> nextJob, Runnable onStateReported, Consumer<CopierExit> onExit) {
        this.number = number;
        this.nextJob = nextJob;
        this.onStateReported = onStateReported;
        this.onExit = onExit;
    }

    synchronized void setSourceLossPolicy(SourceLossPolicy policy) {
        sourceLossPolicy = policy;
    }

    /** Lets later copiers overwrite the keys of another source, as an operator must after a change of the source. */
    synchronized void allowReplacingTarget() {
        existing = Existing.REPLACE;
    }

    /** How many copiers have exited, as expected, because the source had lost its data. */
    synchronized int lossRefusalCount() {
        return lossRefusalCount;
    }

    /** The messages in which the copiers reported that they copy key by key instead of by PSYNC. */
    List<String> keyByKeyReports() {
        return List.copyOf(keyByKeyReports);
    }

    /** How many full copies were begun or resumed. */
    synchronized long fullCopies() {
        return fullCopies;
    }

    /** The last state that the copier reported. */
    CopierState state() {
        return state;
    }

    /** Starts a copier unless one is running. */
    synchronized void start() {
        mode = Mode.RESTARTING;
        var _ = ensureRunning();
    }

    /** Starts a copier unless one is running, and disables restarts. Its exit is reported only through the returned future. */
    synchronized CompletableFuture<CopierExit> startFinalRun() {
        mode = Mode.FINAL_RUN;
        return ensureRunning().exit;
    }

    private Run ensureRunning() {
        if (current != null) {
            return current;
        }
        Run run = new Run(new Pod<>(number, CopierProgram.class, JVM_OPTIONS));
        current = run;
        run.pod.onEvent(event -> onEvent(run, (CopierProgram.Event) event));
        // The task is serialized, so it must not capture this object.
        CopierProgram.Job job = nextJob.get();
        boolean acceptsLoss = sourceLossPolicy == SourceLossPolicy.ACCEPTED;
        Existing existingKeys = existing;
        CompletableFuture<CopierExit> reply = run.pod.submit(program -> program.copy(job, acceptsLoss, existingKeys));
        Daemons.start("drill-copier", () -> supervise(run, reply));
        return run;
    }

    private void onEvent(Run run, CopierProgram.Event event) {
        switch (event) {
            case CopierProgram.KeyByKey(String description) -> keyByKeyReports.add(description);
            case CopierState newState -> {
                if (updateState(run, newState)) {
                    onStateReported.run();
                }
            }
        }
    }

    /** Returns false if the state is that of a former pod, or was sent before a freeze. */
    private synchronized boolean updateState(Run run, CopierState newState) {
        if (!run.equals(current) || run.isFrozen) {
            return false;
        }
        if (newState.phase() == SyncProgress.Phase.FULL_COPY && state.phase() != SyncProgress.Phase.FULL_COPY) {
            fullCopies++;
        }
        state = newState;
        return true;
    }

    /** Waits for the end of the run, and starts the next one if it is due. */
    private void supervise(Run run, CompletableFuture<CopierExit> reply) {
        CopierExit exit;
        try {
            exit = Waiter.join(reply);
        } catch (IllegalStateException crash) {
            exit = new CopierExit(CopierExit.Cause.FAILED, String.valueOf(crash.getMessage()));
        }
        run.pod.close();
        if (report(run, exit)) {
            Waiter.sleep(RESTART_DELAY);
            restartUnlessStopped();
        }
    }

    /** Returns whether another pod should start. */
    private synchronized boolean report(Run run, CopierExit exit) {
        boolean wasCurrent = run.equals(current); // else it was killed or superseded
        if (wasCurrent) {
            current = null;
            state = CopierState.NONE;
        }
        run.exit.complete(exit);
        if (!wasCurrent || mode != Mode.RESTARTING) {
            return false;
        }
        if (sourceLossPolicy != SourceLossPolicy.UNEXPECTED && exit.cause() == CopierExit.Cause.SOURCE_LOST_DATA) {
            lossRefusalCount++;
        } else {
            onExit.accept(exit);
        }
        return ++exitCount < MAX_EXITS;
    }

    private synchronized void restartUnlessStopped() {
        if (mode == Mode.RESTARTING) {
            start();
        }
    }

    /** Kills the copier with SIGKILL, waits until it is dead, and returns its last reported state. */
    CopierState kill() {
        CopierState lastState = state;
        Run run;
        synchronized (this) {
            run = current;
            current = null;
            mode = Mode.STOPPED;
            state = CopierState.NONE;
        }
        if (run != null) {
            run.pod.close();
        }
        return lastState;
    }

    /**
     * Stops the copier with SIGSTOP, and returns the action that resumes it.
     *
     * @throws IllegalStateException if none is running
     */
    synchronized Runnable freeze() {
        Run run = current;
        if (run == null) {
            throw new IllegalStateException("Cannot pause the sync process: it has already exited");
        }
        run.isFrozen = true;
        state = CopierState.NONE;
        try {
            run.pod.process().pause();
        } catch (LocalRedisException e) {
            throw new IllegalStateException("Cannot pause the sync process: " + e.getMessage(), e);
        }
        return () -> thaw(run);
    }

    private synchronized void thaw(Run run) {
        run.isFrozen = false;
        try {
            run.pod.process().resume();
        } catch (LocalRedisException _) {
            // It had sent its exit just before the freeze, and has been killed since.
        }
    }

    /** Starts another copier while the current one still exists. The current one's exit is reported only through the returned future. */
    synchronized CompletableFuture<CopierExit> supersede() {
        Run former = Objects.requireNonNull(current);
        supersededRuns.add(former);
        current = null;
        start();
        return former.exit;
    }

    @Override
    public void close() {
        kill();
        supersededRuns.forEach(former -> former.pod.close());
    }
}
