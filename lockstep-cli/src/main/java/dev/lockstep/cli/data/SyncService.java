package dev.lockstep.cli.data;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncMeters;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.watch.Access;
import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.StatusServer;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The background services of {@code sync}: its HTTP server and its periodic comparisons. The command's thread controls it, and the server's
 * threads read it.
 */
final class SyncService implements AutoCloseable {
    private static final SyncProgress NOT_STARTED = new SyncProgress(Duration.ZERO, List.of());

    private static final Duration RETRY_INTERVAL = Duration.ofSeconds(30);

    private final SyncRateTracker rates;
    private final Member member;
    private volatile @Nullable Sync sync;

    /** Why the copy waits for an operator; null if it does not. */
    private volatile @Nullable Message stopReason;

    private volatile @Nullable PeriodicComparison comparison;
    private @Nullable StatusServer server;

    SyncService(SyncRateTracker rates, Member member) {
        this.rates = rates;
        this.member = member;
    }

    /** Starts the server, which says "connecting" until there is a copy to {@link #attach}. */
    URI listen(Access access) {
        server = StatusServer.ofCopy(access, this::state, this::bindMeters);
        return server.uri();
    }

    void attach(Sync started) {
        sync = started;
        stopReason = null;
    }

    /** Whether a restart cannot be expected to cure this failure. */
    static boolean needsOperator(RuntimeException failure) {
        return switch (failure) {
            case SyncException e ->
                !e.serverWasNotReady() && !Thread.currentThread().isInterrupted();
            case TopologyException e -> e.kind() == TopologyException.Kind.AMBIGUOUS;
            default -> false;
        };
    }

    /**
     * Reports the copy as hindered, and returns when a refused start should be tried again. A copy that has failed later waits for a
     * restart, since each attempt could cost the source a snapshot.
     *
     * @param overwrites whether the start may replace the target's keys. It is not tried again, since they may be in use by then
     */
    void awaitOperator(RuntimeException failure, boolean overwrites, SyncLog log) throws InterruptedException {
        boolean needsRestart = sync != null || overwrites;
        Message reason = Message.from(failure);
        boolean isNew = !reason.equals(stopReason);
        stopReason = reason;
        if (isNew) {
            // Separately, since the reason may end with an option to copy.
            log.error(reason.toString());
            log.error("Nothing is being copied. This process stays up and not ready"
                    + (needsRestart
                            ? " until you restart it"
                            : ", and tries again every " + RETRY_INTERVAL.toSeconds() + " s"));
        }
        sync = null;
        Thread.sleep(needsRestart ? Long.MAX_VALUE : RETRY_INTERVAL.toMillis());
    }

    void startComparing(Verify verify, Duration interval) {
        PeriodicComparison periodic = new PeriodicComparison(verify, interval, this::progress);
        comparison = periodic;
        periodic.start();
    }

    /** Ends the comparisons. The last result is still served. */
    void stopComparing() {
        PeriodicComparison periodic = comparison;
        if (periodic != null) {
            periodic.close();
        }
    }

    private SyncProgress progress() {
        Sync running = sync;
        Message reason = stopReason;
        if (reason != null) {
            return new SyncProgress(
                    Duration.ZERO,
                    List.of(new SyncProgress.Lane(
                            "",
                            SyncProgress.Phase.CONNECTING,
                            0,
                            -1,
                            0,
                            0,
                            0,
                            0,
                            0,
                            reason.toString(),
                            false,
                            reason,
                            false)));
        }
        return running == null ? NOT_STARTED : running.progress();
    }

    private CopyState state() {
        PeriodicComparison periodic = comparison;
        return rates.state(progress(), periodic == null ? null : periodic.lastResult());
    }

    private void bindMeters(MeterRegistry registry) {
        Sync running = sync;
        if (running != null || stopReason != null) {
            SyncMeters.of(this::progress).bindTo(registry);
            if (!member.isOnly()) {
                Gauge.builder("lockstep.sync.members", member::count)
                        .description(
                                "Number of processes that share this sync; the member label identifies this process")
                        .tag("member", Integer.toString(member.index()))
                        .register(registry);
            }
        }
        PeriodicComparison periodic = comparison;
        if (periodic != null) {
            periodic.bindTo(registry);
        }
    }

    @Override
    public void close() {
        stopComparing();
        if (server != null) {
            server.close();
        }
    }
}
