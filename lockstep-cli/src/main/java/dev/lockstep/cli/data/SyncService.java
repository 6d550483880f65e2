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

/** What runs beside a copy: its HTTP server, and its comparisons. The command's thread calls it, and the server's threads read it. */
final class SyncService implements AutoCloseable {
    private static final SyncProgress NOT_BEGUN = new SyncProgress(Duration.ZERO, List.of());

    private final SyncSpeed speed;
    private final Member member;
    private volatile @Nullable Sync sync;
    private volatile @Nullable RepeatedComparison comparison;
    private @Nullable CopyServer server;

    SyncService(SyncSpeed speed, Member member) {
        this.speed = speed;
        this.member = member;
    }

    /** Starts the server, which says "connecting" until there is a copy to {@link #follow}. */
    URI listen(Access access) {
        server = new CopyServer(access, this::state, this::bindMeters);
        return server.uri();
    }

    void follow(Sync started) {
        sync = started;
    }

    void compare(Verify verify, Duration every) {
        RepeatedComparison repeated = new RepeatedComparison(verify, every, this::progress);
        comparison = repeated;
        repeated.start();
    }

    /** Ends the comparisons. The last result is still served. */
    void stopComparing() {
        RepeatedComparison repeated = comparison;
        if (repeated != null) {
            repeated.close();
        }
    }

    private SyncProgress progress() {
        Sync running = sync;
        return running == null ? NOT_BEGUN : running.progress();
    }

    private CopyState state() {
        RepeatedComparison repeated = comparison;
        return speed.state(progress(), repeated == null ? null : repeated.last());
    }

    private void bindMeters(MeterRegistry registry) {
        Sync running = sync;
        if (running != null) {
            SyncMeters.of(running).bindTo(registry);
            if (!member.isOnly()) {
                Gauge.builder("lockstep.sync.members", member::count)
                        .description("How many members the copy has; the label says which one this is")
                        .tag("member", Integer.toString(member.index()))
                        .register(registry);
            }
        }
        RepeatedComparison repeated = comparison;
        if (repeated != null) {
            repeated.bindTo(registry);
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
