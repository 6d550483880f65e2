package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.NameResolver;
import dev.lockstep.topology.internal.Standing;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import io.lettuce.core.api.async.RedisAsyncCommands;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that the primary's address (a DNS name or load balancer) has moved to another server while the old one still replies. After a
 * sign of a failover, it opens test connections for a minute, and checks which server they reach. Reaching another primary than the current
 * one is a "mismatch".
 *
 * <p>A promoted replica's new replication ID descends from its former primary's, whereas a server that restarts empty has an unrelated
 * replication ID. Confined to the topology watcher's thread; never blocks.
 */
final class AddressMoveDetector {

    /* Open connections do not show that an address has moved. There are two signs: the primary has lost a replica, which may have been
     * promoted; or the primary is a new process, perhaps the restarted old primary, while the service has promoted a replica.
     *
     * The address may equally lead to such a restarted server while the client is at the right one. So only a better primary is reported;
     * see isBetter. */

    private static final Logger LOG = LoggerFactory.getLogger(AddressMoveDetector.class);

    private static final long PROBE_WINDOW_NANOS = Duration.ofMinutes(1).toNanos();
    private static final long INITIAL_BACKOFF_NANOS = Duration.ofMillis(250).toNanos();
    private static final int MAX_BACKOFF_EXPONENT = 3;
    private static final int MIN_MISMATCHES_WITHOUT_HISTORY = 3;
    /** The servers are healthy, so test connections are rarer than reconnects in an outage. */
    private static final int DIAL_DELAY_FACTOR = 4;

    /** The run ID and the replication status (role and INFO) of the server that a connection has reached. */
    record ObservedServer(@Nullable String runId, Standing status) {

        int replicaCount() {
            ReplicationInfo info = status.info();
            return info == null ? 0 : info.replicas().size();
        }

        /** The run ID, or else the replication ID; null if it shows neither. */
        @Nullable
        String serverId() {
            return runId != null ? runId : status.replicationId();
        }
    }

    private final ProbeContext context;
    private final Consumer<ObservedServer> onBetterPrimary;

    private @Nullable ObservedServer currentPrimary;
    /** The replication ID of the process that the current primary has replaced. */
    private @Nullable String formerReplicationId;

    private @Nullable String lastWarnedReplicationId;
    /** The replication IDs of primaries that were given up for a better one. Switching back would split the writes between both. */
    private final Set<String> abandonedReplicationIds = new HashSet<>();

    /** Whether the minute of test connections is running. */
    private boolean windowOpen;

    /** Whether the primary has been replaced since the window opened. */
    private boolean replacedInWindow;

    private boolean probeInFlight;
    private long windowStartNanos;
    private long lastProbeNanos;
    private int probeCount;
    private int consecutiveMismatches;

    /** @param onBetterPrimary called with a primary that should replace the current one */
    AddressMoveDetector(ProbeContext context, Consumer<ObservedServer> onBetterPrimary) {
        this.context = context;
        this.onBetterPrimary = onBetterPrimary;
    }

    /**
     * Checks the reachable primary for signs of a move, and opens a test connection if one is due.
     *
     * @param primary the watcher's long-lived polling connection to the primary, with its latest reply
     * @return the time at which to call again; {@code Long.MAX_VALUE} if nothing is scheduled
     */
    long poll(NodeProbe primary, long nowNanos) {
        ObservedServer before = currentPrimary;
        ObservedServer latest = new ObservedServer(primary.runId(), new Standing(Role.PRIMARY, primary.info()));
        currentPrimary = latest;
        String serverId = latest.serverId();
        boolean replaced = before != null && serverId != null && !serverId.equals(before.serverId());
        if (before != null && (replaced || latest.replicaCount() < before.replicaCount())) {
            formerReplicationId = replaced ? before.status.replicationId() : formerReplicationId;
            windowOpen = true;
            replacedInWindow |= replaced;
            LOG.debug(
                    "{} {}; probing for a new primary behind this address",
                    primary.address(),
                    replaced ? "now points to a different server" : "has lost a replica");
            windowStartNanos = nowNanos;
            lastProbeNanos = nowNanos;
            probeCount = 0;
            consecutiveMismatches = 0;
        }
        if (windowOpen && nowNanos - windowStartNanos >= PROBE_WINDOW_NANOS) {
            windowOpen = false;
            replacedInWindow = false;
            LOG.debug("Stopped probing for a new primary behind {}", primary.address());
        }
        if (!windowOpen || probeInFlight) {
            return Long.MAX_VALUE;
        }
        long backoffNanos =
                INITIAL_BACKOFF_NANOS << (consecutiveMismatches > 0 ? 0 : Math.min(probeCount, MAX_BACKOFF_EXPONENT));
        long dueNanos = lastProbeNanos + Math.max(backoffNanos, minProbeIntervalNanos(context));
        if (nowNanos - dueNanos < 0) {
            return dueNanos;
        }
        probe(primary.address(), nowNanos);
        return Long.MAX_VALUE;
    }

    static long minProbeIntervalNanos(ProbeContext context) {
        // Based on the reconnect delay after one attempt while calls are waiting.
        return DIAL_DELAY_FACTOR * context.schedule().dialDelayNanos(1, true);
    }

    private void probe(NodeAddress address, long nowNanos) {
        probeInFlight = true;
        lastProbeNanos = nowNanos;
        probeCount++;
        // Force a fresh DNS lookup.
        NameResolver.invalidate(address, nowNanos);
        var _ = context.queryOnNewConnection(address, AddressMoveDetector::identify)
                .whenComplete((observed, _) -> context.executor().execute(() -> onProbeResult(observed)));
    }

    private static CompletableFuture<ObservedServer> identify(RedisAsyncCommands<String, String> commands) {
        return AdminConnection.dispatchForText(commands, "INFO", "server")
                .thenCombine(
                        AdminConnection.dispatchForText(commands, "INFO", "replication"),
                        (server, replication) ->
                                new ObservedServer(new InfoText(server).field("run_id"), Standing.of(replication)));
    }

    /** Checks the server that another connection reached against the current primary. */
    void checkOtherConnection(NodeAddress address, ReplicationInfo info) {
        ObservedServer current = currentPrimary;
        String replicationId = info.position().replicationId();
        if (current == null || info.role() != Role.PRIMARY || replicationId.equals(current.status.replicationId())) {
            return;
        }
        if (!replicationId.equals(lastWarnedReplicationId)) {
            lastWarnedReplicationId = replicationId;
            LOG.warn(
                    "{} routes to two primaries with different data (replication IDs {}"
                            + " and {}), so clients may write to different primaries. Remove the"
                            + " wrong primary from the load balancer, or make it a replica",
                    address,
                    current.status.replicationId(),
                    replicationId);
        }
        ObservedServer observed = new ObservedServer(null, new Standing(Role.PRIMARY, info));
        if (isBetter(observed, current)) {
            switchPrimary(current, observed);
        }
    }

    private void switchPrimary(ObservedServer current, ObservedServer observed) {
        LOG.debug(
                "New connections reach a different primary; switching to server ID {} (was {})",
                observed.serverId(),
                current.serverId());
        String replicationId = current.status.replicationId();
        if (replicationId != null) {
            abandonedReplicationIds.add(replicationId);
        }
        onBetterPrimary.accept(observed);
    }

    private void onProbeResult(@Nullable ObservedServer observed) {
        probeInFlight = false;
        ObservedServer current = currentPrimary;
        if (observed == null || current == null || observed.status.role() != Role.PRIMARY) {
            return;
        }
        String serverId = observed.serverId();
        consecutiveMismatches = serverId == null || serverId.equals(current.serverId()) ? 0 : consecutiveMismatches + 1;
        if (consecutiveMismatches > 0 && isBetter(observed, current)) {
            consecutiveMismatches = 0;
            switchPrimary(current, observed);
        } else if (observed.status.info() != null) {
            // Mismatches accumulate only for servers that report no replication ID.
            consecutiveMismatches = 0;
        }
    }

    /**
     * Whether the observed primary should replace the current primary. It should if it descends from the current primary. It should not if
     * it is an ancestor, or was abandoned earlier. Otherwise it should if it has more replicas, or has the former primary's data while the
     * current primary does not. But a replica that has just been promoted is not left for an unrelated replication ID: that is likely the
     * restarted former primary, which other replicas may still follow.
     *
     * <p>If neither server reports a replication ID, several consecutive mismatches decide.
     */
    private boolean isBetter(ObservedServer observed, ObservedServer current) {
        ReplicationInfo info = observed.status.info();
        String currentReplicationId = current.status.replicationId();
        if (info == null || currentReplicationId == null) {
            return info == null
                    && currentReplicationId == null
                    && consecutiveMismatches >= MIN_MISMATCHES_WITHOUT_HISTORY;
        }
        HistoryGraph histories = context.histories();
        histories.learn(info);
        String replicationId = info.position().replicationId();
        String former = formerReplicationId;
        boolean hasFormerData = former != null
                && (replicationId.equals(former) || histories.isDescendant(replicationId, former))
                && !histories.areRelated(currentReplicationId, former);
        if (replacedInWindow
                && former != null
                && histories.isDescendant(currentReplicationId, former)
                && !histories.areRelated(replicationId, former)) {
            return false;
        }
        return histories.isDescendant(replicationId, currentReplicationId)
                || (!histories.isDescendant(currentReplicationId, replicationId)
                        && !abandonedReplicationIds.contains(replicationId)
                        && (hasFormerData || observed.replicaCount() > current.replicaCount()));
    }
}
