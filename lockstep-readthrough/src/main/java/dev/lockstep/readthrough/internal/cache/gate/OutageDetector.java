package dev.lockstep.readthrough.internal.cache.gate;

import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.StaleIfError;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells an outage of the database from other reasons why the gate cannot be read, such as an exhausted pool or a locked table. Thread-safe.
 *
 * <p>A pool takes its whole timeout to fail, for either reason. So once a poll of the gate is overdue, a <em>probe</em> connects past the
 * pool. The verdict is thus ready by the time the gate's snapshot expires.
 */
public final class OutageDetector implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(OutageDetector.class);

    /** The age of the snapshot at which a poll is overdue. Also how long a probe may take, and how often one is repeated. */
    private static final long PATIENCE_NANOS = GateSnapshot.VALIDITY_NANOS / 2;

    private static final long TICK_MILLIS = 50;

    /** How long a pool may need to reconnect once the database is back. HikariCP tries every 5 s. */
    private static final long RECOVERY_NANOS = TimeUnit.SECONDS.toNanos(10);

    /**
     * @param deadlineNanos from when on a missing result counts as unreachable
     * @param recoveryEndNanos until when an outage that an earlier probe has found goes on, even if this one succeeds
     */
    private record Probe(
            long startNanos, long deadlineNanos, long recoveryEndNanos, CompletableFuture<Boolean> reachable) {}

    private final GateSnapshots snapshots;
    private final BooleanSupplier isReachable;
    private final LongSupplier nanoClock;
    private final List<Consumer<GateSnapshot>> overdueListeners = new CopyOnWriteArrayList<>();
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().name("lockstep-outage").daemon().factory());
    private @Nullable Probe lastProbe;

    /** @param isReachable connects to the database, and may block */
    public OutageDetector(GateSnapshots snapshots, BooleanSupplier isReachable, LongSupplier nanoClock) {
        this.snapshots = snapshots;
        this.isReachable = isReachable;
        this.nanoClock = nanoClock;
        timer.scheduleWithFixedDelay(this::tick, TICK_MILLIS, TICK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** The listener gets the last snapshot many times a second while a poll is overdue. It must neither block nor throw. */
    public void whileOverdue(Consumer<GateSnapshot> listener) {
        overdueListeners.add(listener);
    }

    /** The snapshot for a stale read that begins now; null if there is no outage, or it has lasted too long. */
    public @Nullable GateSnapshot snapshotDuringOutage(StaleIfError policy) {
        GateSnapshot last = snapshots.forStaleReads();
        long nowNanos = nanoClock.getAsLong();
        if (last == null || last.isValidAt(nowNanos) || !policy.covers(last, nowNanos) || timer.isShutdown()) {
            return null;
        }
        Probe probe = probeSince(last);
        if (nowNanos - probe.recoveryEndNanos < 0) {
            return last;
        }
        try {
            return probe.reachable.get(probe.deadlineNanos - nowNanos, TimeUnit.NANOSECONDS) ? null : last;
        } catch (TimeoutException e) {
            return last; // a probe that takes too long counts as an outage
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return null;
        } catch (ExecutionException e) {
            return null;
        }
    }

    private void tick() {
        GateSnapshot last = snapshots.forStaleReads();
        if (last != null && nanoClock.getAsLong() - last.queriedAtNanos() > PATIENCE_NANOS) {
            probeSince(last);
            overdueListeners.forEach(listener -> listener.accept(last));
        }
    }

    /** Returns a probe that began after this snapshot, and is recent or still running. */
    private synchronized Probe probeSince(GateSnapshot last) {
        long nowNanos = nanoClock.getAsLong();
        Probe previous = lastProbe != null && lastProbe.startNanos - last.queriedAtNanos() > 0 ? lastProbe : null;
        if (previous != null && (!previous.reachable.isDone() || nowNanos - previous.startNanos < PATIENCE_NANOS)) {
            return previous;
        }
        // An outage lasts at least until a probe succeeds, so only its first probe keeps readers waiting.
        boolean wasUnreachable =
                previous != null && !previous.reachable.exceptionally(e -> true).join();
        long recoveryEndNanos = previous == null ? last.queriedAtNanos() : previous.recoveryEndNanos;
        Probe probe = new Probe(
                nowNanos,
                wasUnreachable ? nowNanos : nowNanos + PATIENCE_NANOS,
                wasUnreachable ? nowNanos + RECOVERY_NANOS : recoveryEndNanos,
                CompletableFuture.supplyAsync(
                        isReachable::getAsBoolean,
                        Thread.ofPlatform().name("lockstep-outage-probe").daemon()::start));
        log.debug("Polling the table lockstep_gate is taking too long; probing the database with a new connection");
        lastProbe = probe;
        return probe;
    }

    @Override
    public void close() {
        timer.shutdownNow();
    }
}
