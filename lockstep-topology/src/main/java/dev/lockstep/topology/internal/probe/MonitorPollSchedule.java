package dev.lockstep.topology.internal.probe;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The low-cost polling schedule of a {@code TopologyMonitor}. All polls are aligned in time. A short cycle only sends them, and then one
 * full cycle evaluates the replies and publishes the topology.
 *
 * <p>In a Redis Cluster it reads one node's slot map per second, in rotation, and all maps after a change. Every map lists every node, so
 * reading all maps every second would have quadratic cost.
 */
public final class MonitorPollSchedule implements PollSchedule {

    private static final long MAP_ROTATION_NANOS = Duration.ofSeconds(1).toNanos();

    /** Rate-limits full refreshes, since maps change constantly during resharding. With 200 nodes, this is one every 10 seconds. */
    private static final long MAP_REFRESH_NANOS_PER_NODE = Duration.ofMillis(50).toNanos();

    private final long heartbeatNanos;
    private final Consumer<NodeReport> reports;
    private final @Nullable DataListener dataListener;

    /** Each takes the current time, sends its probe's poll if that is due, and returns when the probe needs a full cycle. */
    private List<LongUnaryOperator> scheduledPolls = new ArrayList<>();

    private long pollsDueNanos = Long.MAX_VALUE;
    private long fullCycleDueNanos;

    private int rotationIndex;
    private long lastRotationNanos;
    private long lastFullRefreshNanos;
    private boolean mapsOutdated;

    public MonitorPollSchedule(
            Duration heartbeat, Consumer<NodeReport> reports, @Nullable DataListener dataListener, long nowNanos) {
        this.heartbeatNanos = heartbeat.toNanos();
        this.reports = reports;
        this.dataListener = dataListener;
        this.fullCycleDueNanos = nowNanos;
        this.lastRotationNanos = nowNanos;
        this.lastFullRefreshNanos = nowNanos;
    }

    @Override
    public long runCycle(LongUnaryOperator fullCycle, boolean hasEvents, long nowNanos) {
        List<LongUnaryOperator> polls = scheduledPolls;
        scheduledPolls = new ArrayList<>();
        pollsDueNanos = Long.MAX_VALUE;
        if (hasEvents || nowNanos - fullCycleDueNanos >= 0) {
            fullCycleDueNanos = Math.min(fullCycle.applyAsLong(nowNanos), nowNanos + 2 * heartbeatNanos);
        } else {
            polls.forEach(poll -> fullCycleDueNanos = Math.min(fullCycleDueNanos, poll.applyAsLong(nowNanos)));
        }
        return Math.min(fullCycleDueNanos, pollsDueNanos);
    }

    /** Defers the poll to a short cycle. Returns {@code Long.MAX_VALUE}, since sending it needs no full cycle. */
    @Override
    public long schedulePoll(long dueNanos, LongUnaryOperator poll) {
        scheduledPolls.add(poll);
        pollsDueNanos = Math.min(pollsDueNanos, dueNanos);
        return Long.MAX_VALUE;
    }

    @Override
    public long nextPollNanos(long lastPollNanos, long intervalNanos) {
        return lastPollNanos - Math.floorMod(lastPollNanos, intervalNanos) + intervalNanos;
    }

    @Override
    public void requestSlotMaps(Collection<NodeProbe> probes, boolean changed, long nowNanos) {
        selectForMapRefresh(List.copyOf(probes), changed, nowNanos).forEach(NodeProbe::requestSlotMap);
    }

    /** The nodes that report their maps next. */
    <T> List<T> selectForMapRefresh(List<T> nodes, boolean changed, long nowNanos) {
        mapsOutdated |= changed;
        if (mapsOutdated && nowNanos - lastFullRefreshNanos >= MAP_REFRESH_NANOS_PER_NODE * nodes.size()) {
            mapsOutdated = false;
            lastFullRefreshNanos = nowNanos;
            return nodes;
        }
        if (nowNanos - lastRotationNanos >= MAP_ROTATION_NANOS && !nodes.isEmpty()) {
            lastRotationNanos = nowNanos;
            rotationIndex = (rotationIndex + 1) % nodes.size();
            return List.of(nodes.get(rotationIndex));
        }
        return List.of();
    }

    @Override
    public Consumer<NodeReport> reportListener() {
        return reports;
    }

    @Override
    public @Nullable DataListener dataListener() {
        return dataListener;
    }
}
