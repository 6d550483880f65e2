package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.DataListener;
import dev.lockstep.topology.NodeReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The pace of a {@code TopologyMonitor}. All polls fall on the same moments. One short turn sends them, and one whole turn takes their
 * answers.
 *
 * <p>The nodes of a Redis Cluster report their slot maps one after the other, and all of them after a change. Every map lists every
 * node, so reading each map once a second would cost the square of the cluster's size.
 */
public final class MonitorPace implements Pace {

    private static final long TURN = Duration.ofSeconds(1).toNanos();

    /** While slots move, the maps change all the time. A cluster of 200 nodes is then read every 10 seconds. */
    private static final long REST_PER_NODE = Duration.ofMillis(50).toNanos();

    private final long heartbeat;
    private final Consumer<NodeReport> reports;
    private final @Nullable DataListener data;

    private List<LongUnaryOperator> resting = new ArrayList<>();
    private long pollsDue = Long.MAX_VALUE;
    private long wholeDue;

    private int next;
    private long turnAt;
    private long roundAt;
    private boolean outdated;

    public MonitorPace(Duration heartbeat, Consumer<NodeReport> reports, @Nullable DataListener data, long now) {
        this.heartbeat = heartbeat.toNanos();
        this.reports = reports;
        this.data = data;
        this.wholeDue = now;
        this.turnAt = now;
        this.roundAt = now;
    }

    @Override
    public long turn(LongUnaryOperator whole, boolean news, long now) {
        List<LongUnaryOperator> rested = resting;
        resting = new ArrayList<>();
        pollsDue = Long.MAX_VALUE;
        if (news || now - wholeDue >= 0) {
            wholeDue = Math.min(whole.applyAsLong(now), now + 2 * heartbeat);
        } else {
            rested.forEach(duty -> wholeDue = Math.min(wholeDue, duty.applyAsLong(now)));
        }
        return Math.min(wholeDue, pollsDue);
    }

    @Override
    public long rest(long until, LongUnaryOperator duty) {
        resting.add(duty);
        pollsDue = Math.min(pollsDue, until);
        return Long.MAX_VALUE;
    }

    @Override
    public long nextPoll(long last, long interval) {
        return last - Math.floorMod(last, interval) + interval;
    }

    @Override
    public void wantMaps(Collection<NodeProbe> probes, boolean changed, long now) {
        choose(List.copyOf(probes), changed, now).forEach(NodeProbe::wantMap);
    }

    /** The nodes that report their maps next. */
    <T> List<T> choose(List<T> nodes, boolean changed, long now) {
        outdated |= changed;
        if (outdated && now - roundAt >= REST_PER_NODE * nodes.size()) {
            outdated = false;
            roundAt = now;
            return nodes;
        }
        if (now - turnAt >= TURN && !nodes.isEmpty()) {
            turnAt = now;
            next = (next + 1) % nodes.size();
            return List.of(nodes.get(next));
        }
        return List.of();
    }

    @Override
    public Consumer<NodeReport> reports() {
        return reports;
    }

    @Override
    public @Nullable DataListener dataListener() {
        return data;
    }
}
