package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves a standalone client back to its seed after a failover.
 *
 * <p>For example, the seed is {@code redis.example}, and the client finds the promoted replica at {@code 10.0.0.2} before DNS is updated.
 * Once the seed leads to that server too, the client must use the seed again, or it would not notice the next DNS change.
 *
 * <p>A {@code NodeProbe} is the polling connection to one address. A promoted replica's replication ID descends from its former primary's.
 * Confined to the topology watcher's thread.
 */
final class SeedReconnector {

    private static final Logger LOG = LoggerFactory.getLogger(SeedReconnector.class);

    private static final long INITIAL_BACKOFF_NANOS = Duration.ofMillis(250).toNanos();
    private static final long MAX_BACKOFF_NANOS = Duration.ofSeconds(30).toNanos();

    private final ProbeContext context;
    private final NodeProbes nodes;
    /** The replication ID of the last primary at a seed. */
    private @Nullable String lastReplicationIdAtSeed;

    private @Nullable String lastWarnedReplicationId;
    private long lastRedialNanos;
    private int failedRedials;

    SeedReconnector(ProbeContext context, NodeProbes nodes) {
        this.context = context;
        this.nodes = nodes;
    }

    /** The seeds without the reader endpoints. */
    private List<NodeAddress> writerSeeds() {
        List<NodeAddress> seeds = context.deployment().seeds();
        return context.firstSeedWrites() ? seeds.subList(0, 1) : seeds;
    }

    /**
     * The seed through which the primary should be reached from now on, or null. A seed that balances over several servers does not
     * qualify.
     */
    @Nullable
    NodeAddress seedToReturnTo(NodeProbe primary) {
        NodeProbe seed = writerSeeds().contains(primary.address()) ? null : findSuitableSeed(primary);
        return seed != null && seed.isSingleServerAddress() ? seed.address() : null;
    }

    private @Nullable NodeProbe findSuitableSeed(NodeProbe primary) {
        for (NodeAddress address : writerSeeds()) {
            NodeProbe seed = nodes.get(address);
            if (seed != null && seed.state().isReachablePrimary() && isSuitable(seed, primary)) {
                return seed;
            }
        }
        return null;
    }

    /**
     * Whether the client may switch to the primary behind this seed. It may if that server has the current primary's replication ID. It
     * also may if that server descends from the seed's former primary, while the current primary has unrelated data.
     */
    private boolean isSuitable(NodeProbe seed, NodeProbe primary) {
        String seedReplicationId = seed.state().replicationId();
        String primaryReplicationId = primary.state().replicationId();
        if (seedReplicationId == null || primaryReplicationId == null) {
            return false;
        }
        HistoryGraph histories = context.histories();
        if (seedReplicationId.equals(primaryReplicationId)
                || (lastReplicationIdAtSeed != null
                        && histories.isDescendant(seedReplicationId, lastReplicationIdAtSeed)
                        && !histories.areRelated(primaryReplicationId, lastReplicationIdAtSeed))) {
            return seed.runId() != null;
        }
        if (!histories.areRelated(seedReplicationId, primaryReplicationId)
                && !seedReplicationId.equals(lastWarnedReplicationId)) {
            lastWarnedReplicationId = seedReplicationId;
            LOG.warn(
                    "The configured address {} points to a primary with an unrelated replication history. Commands"
                            + " still go to {}, which was promoted in a failover. To use the configured address"
                            + " instead, restart this application",
                    seed.address(),
                    primary.address());
        }
        return false;
    }

    /**
     * While the primary is not at a seed, reconnects to the seeds with backoff, since an open connection does not follow a repointed
     * address. Returns the time at which to call again; {@code Long.MAX_VALUE} if nothing is scheduled.
     */
    long poll(NodeProbe primary, long nowNanos) {
        if (writerSeeds().contains(primary.address())) {
            lastReplicationIdAtSeed = primary.state().replicationId();
            lastRedialNanos = nowNanos;
            failedRedials = 0;
            return Long.MAX_VALUE;
        }
        boolean hasSuitableSeed = findSuitableSeed(primary) != null;
        long backoffNanos = hasSuitableSeed
                ? INITIAL_BACKOFF_NANOS
                : Math.min(MAX_BACKOFF_NANOS, INITIAL_BACKOFF_NANOS << Math.min(failedRedials, 10));
        long dueNanos = lastRedialNanos + Math.max(backoffNanos, AddressMoveDetector.minProbeIntervalNanos(context));
        if (nowNanos - dueNanos < 0) {
            return dueNanos;
        }
        lastRedialNanos = nowNanos;
        failedRedials += hasSuitableSeed ? 0 : 1;
        // Marking a seed as moved makes its probe reconnect.
        writerSeeds().forEach(seed -> nodes.onAddressMoved(seed, nowNanos));
        return nowNanos;
    }
}
