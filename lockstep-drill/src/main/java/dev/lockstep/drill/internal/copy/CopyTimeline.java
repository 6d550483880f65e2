package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyFault;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.internal.faults.DrillClock;
import dev.lockstep.sync.SyncProgress;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/** Records what the copiers report, and how they end, and tells the drill's listener. Thread-safe. */
final class CopyTimeline {

    private static final long SAMPLE_INTERVAL_NANOS = 100_000_000;
    private static final long PROGRESS_INTERVAL_NANOS = 1_000_000_000;

    private final DrillClock clock;
    private final DrillListener listener;
    private final CopySource source;
    private final List<CopyResult.Kill> kills = new ArrayList<>();
    private final List<CopyResult.Sample> samples = new ArrayList<>();
    private final List<String> startFailures = new ArrayList<>();
    private final List<String> unexpectedExits = new ArrayList<>();

    private long lastProgressNanos;
    private long writesAtLastProgress;
    private SyncProgress.Phase lastPhase = SyncProgress.Phase.CONNECTING;

    CopyTimeline(DrillClock clock, DrillListener listener, CopySource source) {
        this.clock = clock;
        this.listener = listener;
        this.source = source;
    }

    synchronized void onFault(CopyFault fault) {
        listener.onFault(clock.nowNanos(), fault.what());
    }

    synchronized void onCopierExited(CopierExit exit) {
        if (exit.hadStartedCopying()) {
            unexpectedExits.add(exit.lastOutput());
        } else {
            startFailures.add(exit.lastOutput());
        }
        listener.onFault(clock.nowNanos(), "sync process exited unexpectedly: " + exit.lastOutput());
    }

    /** Records the kill, and that nothing is copied until the next copier reports its state. */
    synchronized void onCopierKilled(CopierState lastState) {
        long nowNanos = clock.nowNanos();
        kills.add(new CopyResult.Kill(nowNanos, lastState.phase()));
        lastPhase = SyncProgress.Phase.CONNECTING;
        samples.add(new CopyResult.Sample(nowNanos, lastPhase, 0, 0, source.acknowledgedCount()));
    }

    /** @param states supplies the merged state of all copiers; read under the lock, so that the samples stay in order */
    synchronized void onStateReported(Supplier<CopierState> states) {
        long nowNanos = clock.nowNanos();
        CopierState state = states.get();
        boolean phaseChanged = state.phase() != lastPhase;
        lastPhase = state.phase();
        long writes = source.acknowledgedCount();
        if (phaseChanged || samples.isEmpty() || nowNanos - samples.getLast().atNanos() > SAMPLE_INTERVAL_NANOS) {
            samples.add(new CopyResult.Sample(nowNanos, state.phase(), state.lagBytes(), state.lagMillis(), writes));
        }
        if (nowNanos - lastProgressNanos > PROGRESS_INTERVAL_NANOS) {
            String description = state.describe();
            listener.onCopy(
                    nowNanos,
                    description,
                    (writes - writesAtLastProgress) * PROGRESS_INTERVAL_NANOS / (nowNanos - lastProgressNanos));
            lastProgressNanos = nowNanos;
            writesAtLastProgress = writes;
        }
    }

    synchronized List<CopyResult.Kill> kills() {
        return List.copyOf(kills);
    }

    synchronized List<CopyResult.Sample> samples() {
        return List.copyOf(samples);
    }

    synchronized List<String> startFailures() {
        return List.copyOf(startFailures);
    }

    synchronized List<String> unexpectedExits() {
        return List.copyOf(unexpectedExits);
    }
}
