package dev.lockstep.cli.data;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.SyncMeters;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.watch.Access;
import dev.lockstep.watch.CopyServer;
import dev.lockstep.watch.CopyState;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The background services of {@code sync}: its HTTP server and its periodic comparisons. The command's thread controls it, and the server's
 * threads read it. A member is one of several processes that share a copy.
 */
final class SyncService implements AutoCloseable {
    private static final SyncProgress NOT_STARTED = new SyncProgress(Duration.ZERO, List.of());

    private final SyncRateTracker rates;
    private final Member member;
    private volatile @Nullable Sync sync;
    private volatile @Nullable PeriodicComparison comparison;
    private @Nullable CopyServer server;

    SyncService(SyncRateTracker rates, Member member) {
        this.rates = rates;
        this.member = member;
    }

    /** Starts the server, which says "connecting" until there is a copy to {@link #attach}. */
    URI listen(Access access) {
        server = new CopyServer(access, this::state, this::bindMeters);
        return server.uri();
    }

    void attach(Sync started) {
        sync = started;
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
        return running == null ? NOT_STARTED : running.progress();
    }

    private CopyState state() {
        PeriodicComparison periodic = comparison;
        return rates.state(progress(), periodic == null ? null : periodic.lastResult());
    }

    private void bindMeters(MeterRegistry registry) {
        Sync running = sync;
        if (running != null) {
            SyncMeters.of(running).bindTo(registry);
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
