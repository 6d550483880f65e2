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

    /** The age of the snapshot at which a poll is overdue. */
    private static final long OVERDUE_NANOS = GateSnapshot.VALIDITY_NANOS / 2;

    private static final long PROBE_TIMEOUT_NANOS = GateSnapshot.VALIDITY_NANOS - OVERDUE_NANOS;
    private static final long PROBE_INTERVAL_NANOS = PROBE_TIMEOUT_NANOS;
    private static final long TICK_MILLIS = 50;

    /** How long a pool may need to reconnect once the database is back. HikariCP tries every 5 s. */
    private static final long RECOVERY_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** @param outageUntilNanos an earlier probe has failed, so the outage lasts until then, whatever this one finds; else a past time */
    private record Probe(long startNanos, long outageUntilNanos, CompletableFuture<Boolean> reachable) {}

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
        Probe probe = getOrStartProbe(last);
        if (nowNanos - probe.outageUntilNanos < 0) {
            return last; // so only the first probe of an outage keeps readers waiting
        }
        try {
            long remainingNanos = probe.startNanos + PROBE_TIMEOUT_NANOS - nowNanos;
            return probe.reachable.get(remainingNanos, TimeUnit.NANOSECONDS) ? null : last;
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
        if (last != null && nanoClock.getAsLong() - last.queriedAtNanos() > OVERDUE_NANOS) {
            getOrStartProbe(last);
            overdueListeners.forEach(listener -> listener.accept(last));
        }
    }

    /** Returns a probe that began after this snapshot, and is recent or still running. */
    private synchronized Probe getOrStartProbe(GateSnapshot last) {
        long nowNanos = nanoClock.getAsLong();
        Probe previous = lastProbe;
        if (previous == null || previous.startNanos - last.queriedAtNanos() <= 0) {
            return startProbe(nowNanos, last.queriedAtNanos()); // the first since the gate was read: no outage is known
        }
        if (!previous.reachable.isDone() || nowNanos - previous.startNanos < PROBE_INTERVAL_NANOS) {
            return previous;
        }
        boolean wasReachable = previous.reachable.exceptionally(e -> true).join();
        return startProbe(nowNanos, wasReachable ? previous.outageUntilNanos : nowNanos + RECOVERY_NANOS);
    }

    private Probe startProbe(long nowNanos, long outageUntilNanos) {
        Probe probe = new Probe(
                nowNanos,
                outageUntilNanos,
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
