package dev.lockstep.client.internal.replica;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.ReplicaEvent;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ReachedServer;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.Durations;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.protocol.CommandType;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains the link to one replica, sends reads on it, and tracks its replication position. A position is valid only within the lineage:
 * the primary's replication ID and its ancestors. Thread-safe.
 */
final class ReplicaLane {

    private static final Logger log = LoggerFactory.getLogger(ReplicaLane.class);
    private static final Backoff RECONNECT_BACKOFF = new Backoff(10, 500, TimeUnit.MILLISECONDS);
    private static final int IMMEDIATE_POLLS = 3;
    private static final Backoff POLL_BACKOFF = new Backoff(100, 10_000, TimeUnit.MICROSECONDS);
    private static final long NO_PRIMARY_POLL_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long PROBE_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
    private static final long FOREIGN_PROBE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);
    /** About a second of probes, in which the client may yet learn how a server's history relates to its own. */
    private static final int REPORTS_UNTIL_FOREIGN = 100;

    final NodeAddress address;

    private final ShardContext shard;
    /** Chooses among the shard's replicas for each read. */
    private final ReplicaRouter router;
    /** The same as {@code link}, but null while that is unresponsive or being closed. */
    private volatile @Nullable NodeLink usableLink;

    private volatile @Nullable ReplicaLinkHandler handler;
    private volatile boolean lastReplyStale;
    private volatile @Nullable Position stalledPosition;
    private volatile long probedAtNanos;
    private final AtomicBoolean pollPending = new AtomicBoolean();
    private volatile @Nullable Position lastPosition;
    private volatile int pollsWithoutProgress;
    /** Consecutive reports of an unrelated history, up to {@link #REPORTS_UNTIL_FOREIGN}. */
    private volatile int unrelatedReports;

    private volatile @Nullable String zone;
    private volatile long roundTripNanos = Long.MAX_VALUE;

    @GuardedBy("this")
    private @Nullable NodeLink link;

    @GuardedBy("this")
    private boolean opening;

    @GuardedBy("this")
    private boolean active = true;

    @GuardedBy("this")
    private int failures;

    ReplicaLane(NodeAddress address, ShardContext shard, ReplicaRouter router) {
        this.address = address;
        this.shard = shard;
        this.router = router;
        this.probedAtNanos = shard.scheduler.nowNanos();
    }

    boolean isUsable() {
        return usableLink != null;
    }

    /** Whether the replica is known to have reached the required position. If that is null, any position of the lineage will do. */
    boolean isFresh(@Nullable Position required, Lineage lineage) {
        ReplicationInfo info = latestInfo();
        return info != null && lineage.satisfies(info.position(), required);
    }

    /**
     * Whether a lagging replica is worth trying or waiting for: it is connected to its primary, in the lineage, and not stalled. Otherwise
     * requests its position again, to notice when that changes.
     */
    boolean mayCatchUp(Lineage lineage) {
        ReplicationInfo info = latestInfo();
        if (info == null) {
            return false;
        }
        if (info.linkUp()
                && lineage.contains(info.position())
                && !info.position().equals(stalledPosition)) {
            return true;
        }
        probe(isForeign() ? FOREIGN_PROBE_INTERVAL_NANOS : PROBE_INTERVAL_NANOS);
        return false;
    }

    /** Whether the server keeps reporting an unrelated history, and is not about to replace it by a resynchronization. */
    boolean isForeign() {
        return unrelatedReports == REPORTS_UNTIL_FOREIGN && staysInUnrelatedHistory();
    }

    private boolean staysInUnrelatedHistory() {
        ReplicationInfo info = latestInfo();
        return info != null && (info.role() == Role.PRIMARY || info.linkUp()) && isUnrelated(info);
    }

    private boolean isUnrelated(ReplicationInfo info) {
        Lineage lineage = shard.history.lineage();
        return lineage != null && lineage.fate(info.position()) == HistoryGraph.Fate.UNKNOWN;
    }

    boolean wasLastReplyStale() {
        return lastReplyStale;
    }

    void recordFreshness(boolean fresh) {
        lastReplyStale = !fresh;
    }

    /** Called when a read has waited too long. Later reads do not wait for this replica until its position changes. */
    void markStalled() {
        ReplicationInfo info = latestInfo();
        stalledPosition = info == null ? null : info.position();
    }

    private @Nullable ReplicationInfo latestInfo() {
        ReplicaLinkHandler currentHandler = handler;
        return usableLink == null || currentHandler == null ? null : currentHandler.latestInfo();
    }

    /**
     * The node's last reported offset; -1 if it is unknown or cannot be trusted.
     *
     * <p>The position must be in the lineage, and the link's server must be a replica with the node's run ID. Otherwise one server could
     * count twice, or the primary could confirm its own write. Without sentinels or a cluster, the node must also be reachable, since only
     * then can the topology detect two addresses of one process.
     */
    long appliedOffset(Node node, Lineage lineage) {
        NodeLink currentLink = usableLink;
        ReplicationInfo info = latestInfo();
        boolean trusted = currentLink != null
                && (node.reachable() || !shard.isStandalone())
                && info != null
                && info.role() == Role.REPLICA
                && Objects.equals(currentLink.identity.runId(), node.runId());
        return trusted && info != null && lineage.contains(info.position())
                ? info.position().offset()
                : -1;
    }

    /** Detects a foreign server: a provider's internal address may belong to another server in the user's network. */
    boolean hasUnrelatedData() {
        ReplicationInfo info = latestInfo();
        return shard.isStandalone() && info != null && isUnrelated(info);
    }

    /** Why the replica does not catch up, for the message of an exception; empty if no reason is known. */
    String lagReason() {
        ReplicationInfo info = latestInfo();
        if (info == null) {
            return "it is not responding";
        }
        return info.linkUp() ? "" : "its link to the primary is down";
    }

    /** Polls the replica's position to confirm writes. Sends one INFO at a time, and backs off while nothing changes. */
    void pollOffset() {
        NodeLink currentLink = usableLink;
        ReplicaLinkHandler currentHandler = handler;
        if (currentLink == null || currentHandler == null || !pollPending.compareAndSet(false, true)) {
            return;
        }
        int backoffExponent = pollsWithoutProgress - IMMEDIATE_POLLS;
        if (backoffExponent < 0) {
            currentHandler.probe(currentLink);
        } else {
            long delayNanos =
                    router.hasPrimary() ? shard.pollDelayNanos(POLL_BACKOFF, backoffExponent) : NO_PRIMARY_POLL_NANOS;
            shard.scheduler.schedule(delayNanos, () -> currentHandler.probe(currentLink));
        }
    }

    /** Resets the backoff for a new write, unless a poll is already pending, which the write then shares. */
    void resetBackoff() {
        if (!pollPending.get()) {
            pollsWithoutProgress = 0;
        }
    }

    /** Ends a long pause of {@link #pollOffset}. */
    void resumePolling() {
        pollsWithoutProgress = 0;
        pollPending.set(false);
    }

    /** Takes the position that the replica has reported; null if it refused the INFO. */
    void onPosition(@Nullable Position position) {
        pollsWithoutProgress = position == null || position.equals(lastPosition) ? pollsWithoutProgress + 1 : 0;
        lastPosition = position;
        unrelatedReports = staysInUnrelatedHistory() ? Math.min(unrelatedReports + 1, REPORTS_UNTIL_FOREIGN) : 0;
        pollPending.set(false);
        // Lets the shard confirm the writes that wait for this replica.
        router.owner.onReplicasChanged();
    }

    /**
     * Requests the position for a read that is queued for lack of a primary. That may last for a whole failover, so this backs off while
     * the replica does not advance.
     */
    void probeForHeldRead() {
        probe(Math.max(PROBE_INTERVAL_NANOS, shard.pollDelayNanos(POLL_BACKOFF, pollsWithoutProgress)));
    }

    /** Asks for the availability zone, and times the round trip, if the preference depends on either. */
    void measure() {
        NodeLink currentLink = usableLink;
        if (currentLink != null && router.preference.needsMeasurements()) {
            currentLink.send(InternalCommands.text(CommandType.INFO, "server"), reply -> {
                @Nullable Object text = reply.getOutput().get();
                zone = text == null ? null : new InfoText(text.toString()).field("availability_zone");
                // Pauses can only make a sample too high. So a lower sample is adopted at once, and a higher one at
                // most doubles the estimate.
                long sampleNanos = shard.scheduler.nowNanos() - reply.sentAtNanos;
                long previousNanos = roundTripNanos;
                roundTripNanos =
                        sampleNanos <= previousNanos ? sampleNanos : Math.min(sampleNanos, 2 * previousNanos + 1);
                router.updatePreferred();
            });
        }
    }

    /** Null if the server names none, or was not asked. */
    @Nullable
    String zone() {
        return zone;
    }

    /** {@link Long#MAX_VALUE} if the replica does not answer, or was not measured. */
    long roundTripNanos() {
        return isUsable() ? roundTripNanos : Long.MAX_VALUE;
    }

    private void probe(long minIntervalNanos) {
        NodeLink currentLink = usableLink;
        ReplicaLinkHandler currentHandler = handler;
        long nowNanos = shard.scheduler.nowNanos();
        if (currentLink != null && currentHandler != null && nowNanos - probedAtNanos > minIntervalNanos) {
            probedAtNanos = nowNanos; // two threads may both probe, which does no harm
            currentHandler.probe(currentLink);
        }
    }

    /** Sends a read; false if the lane has no usable link. */
    boolean send(Call call) {
        NodeLink currentLink = usableLink;
        return currentLink != null && currentLink.send(call);
    }

    /** Applies the node's current state from the topology. Its address may lead to another process than before. */
    void update(Node node) {
        NodeLink currentLink;
        synchronized (this) {
            currentLink = link;
        }
        if (currentLink != null && node.runId() != null && !node.runId().equals(currentLink.identity.runId())) {
            currentLink.closeGracefully();
        }
        connect();
    }

    /** Returns the server's ID if it reports a replication position and is the node that the topology expects; null otherwise. */
    private @Nullable String verifyServer(ReachedServer server) {
        boolean expected = server.standing().info() != null && shard.verifyServer(server, false);
        return expected ? Objects.requireNonNullElse(server.runId(), address.toString()) : null;
    }

    /** Opens the link, unless it is open or being opened. While the node is unreachable, only the topology watcher tries to connect. */
    private synchronized void connect() {
        if (!active || opening || link != null || !shard.isReachable(address)) {
            return;
        }
        opening = true;
        ReplicaLinkHandler newHandler = new ReplicaLinkHandler(this, router, shard);
        shard.opener
                .openForReads(address, this::verifyServer, newHandler)
                .whenComplete((newLink, failure) -> onOpened(newHandler, newLink, failure));
    }

    private void onOpened(ReplicaLinkHandler newHandler, @Nullable NodeLink newLink, @Nullable Throwable failure) {
        boolean up;
        synchronized (this) {
            opening = false;
            up = newLink != null && active && !newLink.isDead();
            if (newLink != null && up) {
                newHandler.setLatestInfo(Objects.requireNonNull(newLink.initialReplicationInfo));
                link = newLink;
                handler = newHandler;
                usableLink = newLink;
                failures = 0;
            } else if (active) {
                shard.scheduler.schedule(shard.reconnectDelayNanos(RECONNECT_BACKOFF, failures++), this::connect);
            }
        }
        if (newLink != null && up) {
            shard.reportIfUnexpected(address, Objects.requireNonNull(newLink.initialReplicationInfo), Role.REPLICA);
            shard.opener.checkSettings(newLink);
            onAvailable(newLink);
        } else {
            log.debug("Cannot connect to replica {}: {}", address, String.valueOf(failure));
            if (newLink != null) {
                newLink.close();
            }
        }
    }

    /** Closes the link to a replica that serves no reads now, because it loads its data or has lost its primary. */
    void closeUnusable(NodeLink source, String reason) {
        log.debug("Cannot read from replica {}: {}", address, reason);
        source.close();
    }

    void onUnresponsive(NodeLink source, long durationNanos) {
        if (markUnusable(source)) {
            shard.requestProbe(address, "no response for " + Durations.format(durationNanos));
            publishAvailability(source, false);
        }
        // The server answers on other connections, so this one is probably half-open.
        if (durationNanos > ShardContext.HALF_OPEN_AFTER_NANOS && shard.isReachable(address)) {
            source.close();
        }
    }

    private synchronized boolean markUnusable(NodeLink source) {
        boolean wasUsable = usableLink == source;
        if (wasUsable) {
            usableLink = null;
            pollPending.set(false); // the INFO in flight may never be answered
        }
        return wasUsable;
    }

    void onResponsive(NodeLink source) {
        boolean recovered;
        synchronized (this) {
            recovered = link == source && active && usableLink == null && !source.isDead();
            if (recovered) {
                usableLink = source;
            }
        }
        if (recovered) {
            onAvailable(source);
        }
    }

    private void onAvailable(NodeLink source) {
        router.owner.onReplicasChanged();
        publishAvailability(source, true);
        measure();
    }

    /** Notifies the listeners, unless the link was opened while the server still claimed to be a primary. */
    private void publishAvailability(NodeLink source, boolean up) {
        if (!source.reachedServer.isPrimary()) {
            shard.events.onReplicaChanged(new ReplicaEvent(shard.name(), address), up);
        }
    }

    void onLinkLost(NodeLink source) {
        boolean wasUsable = markUnusable(source);
        synchronized (this) {
            if (link == source) {
                link = null;
                handler = null;
                connect();
            }
        }
        if (wasUsable) {
            shard.requestProbe(address, "connection lost");
            publishAvailability(source, false);
        }
    }

    void close() {
        NodeLink last;
        synchronized (this) {
            active = false;
            last = link;
            usableLink = null;
        }
        if (last != null) {
            last.closeGracefully();
        }
    }
}
