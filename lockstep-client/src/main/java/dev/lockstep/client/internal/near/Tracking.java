package dev.lockstep.client.internal.near;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.TrackingPeriod;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * What is known of one connection on which a primary tells of changes: its present period, and why there is another one.
 *
 * <p>Called in the order in which things arrive on the connection; only {@link #end} may come from elsewhere.
 */
public final class Tracking {

    private final TrackingPeriod.Shard shard;
    private final AtomicLong reports;
    private volatile TrackingPeriod period;

    @GuardedBy("this")
    private boolean ended;

    /** @param reports how many were made, on all connections together */
    public Tracking(TrackingPeriod.Shard shard, AtomicLong reports) {
        this.shard = shard;
        this.reports = reports;
        this.period = new TrackingPeriod(shard);
    }

    /** In which what is now asked for will be worth something. */
    public TrackingPeriod period() {
        return period;
    }

    /** Everything may have changed. What was asked for before is not worth keeping either. */
    public synchronized void everythingChanged() {
        period.end();
        if (!ended) {
            period = new TrackingPeriod(shard);
        }
    }

    /**
     * The node told where it stands.
     *
     * @param askedAt when it was asked
     * @return its report if it is the primary that calls are sent to, so that what it answered before counts; else null
     */
    public TrackingPeriod.@Nullable Report reported(ReplicationInfo info, long askedAt) {
        TrackingPeriod.Report before = period.latest();
        boolean primary = info.role() == Role.PRIMARY;
        String history = info.position().history();
        if (!primary || (before != null && !before.position().history().equals(history))) {
            everythingChanged();
        }
        Lineage lineage = shard.lineage();
        if (!primary || lineage == null || !lineage.history().equals(history)) {
            return null;
        }
        Position position = new Position(lineage.history(), info.position().offset()); // the same text, to compare fast
        TrackingPeriod.Report report =
                new TrackingPeriod.Report(position, info.backlogActive(), lineage, askedAt, reports.incrementAndGet());
        return period.renew(report) ? report : null;
    }

    /** Nothing more is believed that comes over the connection; false if that was so before. */
    public synchronized boolean end() {
        boolean first = !ended;
        ended = true;
        period.end();
        return first;
    }
}
