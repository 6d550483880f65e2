package dev.lockstep.client.internal.primary;

import dev.lockstep.client.Failover;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.link.ConnectionFence;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ReachedServer;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.Causes;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the shared link to a shard's primary. It verifies the server against the topology, fences (kills) earlier connections with
 * unanswered writes, fetches the former primary's final replication position, and announces the new primary. Thread-safe.
 */
final class PrimaryOpener {

    /**
     * How long to wait for a former primary's replies. In a planned switchover it pauses writes and then refuses them, which shows that
     * they are safe to retry. A dead primary causes no delay, since it has already been unresponsive for longer than this.
     */
    static final long FORMER_PRIMARY_GRACE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private static final Logger log = LoggerFactory.getLogger(PrimaryOpener.class);
    private static final Backoff RECONNECT_BACKOFF = new Backoff(2, 100, TimeUnit.MILLISECONDS);
    private static final long SHORT_LIVED_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final ShardContext shard;
    private final ConnectionFence fence;
    private final LastPrimary lastPrimary;

    private final Runnable onFenceFailed;

    /** The run ID, or else the history, of the primary that the topology named last. */
    private volatile @Nullable String topologyPrimaryId;

    private volatile long openedAtNanos;
    /** How many links in a row have ended soon after they were opened. */
    private final AtomicInteger shortLivedCount = new AtomicInteger();

    /** How many attempts have failed since the last link, or since the topology last named a primary. */
    private final AtomicInteger failures = new AtomicInteger();

    private volatile String error = "";

    /** @param onFenceFailed runs if an unanswered write may still reach the server */
    PrimaryOpener(ShardContext shard, ConnectionFence fence, LastPrimary lastPrimary, Runnable onFenceFailed) {
        this.shard = shard;
        this.fence = fence;
        this.lastPrimary = lastPrimary;
        this.onFenceFailed = onFenceFailed;
    }

    CompletionStage<NodeLink> open(NodeAddress target, NodeLink.Handler handler) {
        CompletableFuture<NodeAddress> due = new CompletableFuture<>();
        if (shortLivedCount.get() < 2) {
            due.complete(target);
        } else {
            long delayNanos = shard.reconnectDelayNanos(RECONNECT_BACKOFF, shortLivedCount.get());
            shard.scheduler.schedule(delayNanos, () -> due.complete(target));
        }
        return due.thenCompose(address -> shard.opener.open(address, this::verifyServer, handler))
                .thenCompose(this::fenceOldLinks)
                .thenCompose(this::fetchFinalPosition);
    }

    /** Reports what has changed since the last link to the shard's history, its owner and the listeners. */
    void announce(PrimaryLink primary, LastPrimary.Change change, Duration outage, PrimaryLaneOwner owner) {
        error = "";
        NodeLink link = primary.link();
        if (link.address.equals(change.formerPrimary())) {
            shard.events.onRestartDetected(shard.name());
        }
        PositionMark currentMark = primary.acquireMark();
        ReplicationInfo initialInfo = link.initialReplicationInfo;
        change.applyTo(shard.history, initialInfo, currentMark);
        if (initialInfo != null) {
            shard.reportIfUnexpected(link.address, initialInfo, null);
            owner.onPrimaryInfo(change.sameServerInfo(), initialInfo);
        }
        owner.onPrimaryConnected(link, currentMark);
        if (change.formerPrimary() != null) {
            shard.events.onFailover(new Failover(shard.name(), change.formerPrimary(), link.address, outage));
        }
        shard.opener.checkSettings(link);
        primary.handler().requestPosition(link);
    }

    /** @param failure null if the link was opened, and lost at once */
    void onConnectFailed(NodeAddress address, @Nullable Throwable failure) {
        error = failure == null ? "the server closes new connections" : Causes.rootMessage(failure);
        log.debug("Cannot connect to a primary at {}: {}", address, error);
        shard.requestProbe(address, "cannot connect to a primary at this address");
    }

    /** Why the last attempt to connect failed; empty if it has not. */
    String error() {
        return error;
    }

    long nextRetryDelayNanos() {
        return shard.reconnectDelayNanos(RECONNECT_BACKOFF, failures.getAndIncrement());
    }

    /**
     * Counts short-lived links, which delay the next connect. An endpoint without replication info passes every handshake, even if it is a
     * replica and refuses the first write, so the client would otherwise reconnect in a tight loop.
     */
    void onLinkLost(NodeLink link) {
        failures.set(0);
        if (link.initialReplicationInfo == null && shard.scheduler.nowNanos() - openedAtNanos < SHORT_LIVED_NANOS) {
            shortLivedCount.incrementAndGet();
        } else {
            shortLivedCount.set(0);
        }
    }

    private @Nullable String verifyServer(ReachedServer server) {
        openedAtNanos = shard.scheduler.nowNanos();
        return shard.verifyServer(server, /* asPrimary= */ true) ? lastPrimary.assignServerId(server) : null;
    }

    /** Records the topology's primary. Returns whether it is new, and differs from the link's server. */
    boolean updateTopologyPrimary(Node node, @Nullable NodeLink link) {
        failures.set(0);
        Position position = node.position();
        String previousId = topologyPrimaryId;
        // A server is identified by its run ID, or else by its replication ID.
        String newId = node.runId() != null || position == null ? node.runId() : position.replicationId();
        topologyPrimaryId = newId;
        String connectedId =
                link == null ? null : link.identity.runId() != null ? link.identity.runId() : replicationId();
        return newId != null && !newId.equals(previousId) && !newId.equals(connectedId);
    }

    /** Returns whether an additional connection has reached the link's server, and reports the result to the topology watcher. */
    boolean verifySameServer(NodeLink link, ReachedServer server) {
        boolean same = server.isPrimary() && server.matches(link.identity.runId(), replicationId());
        // A former primary is not reported, or the topology would switch back to it.
        if (same || !isFormerPrimary(server)) {
            shard.reportConnection(server, same);
        }
        return same;
    }

    /** Whether the server claims to be a primary, although its replication ID is the current primary's or an ancestor of it. */
    private boolean isFormerPrimary(ReachedServer server) {
        ReplicationInfo info = server.standing().info();
        return info != null && server.isPrimary() && shard.history.fate(info.position()) != HistoryGraph.Fate.UNKNOWN;
    }

    private @Nullable String replicationId() {
        Lineage lineage = shard.history.lineage();
        return lineage == null ? null : lineage.replicationId();
    }

    /** Waits until none of this client's unanswered writes can reach the process any more. */
    private CompletableFuture<NodeLink> fenceOldLinks(NodeLink newLink) {
        return fence.killOldConnections(newLink)
                .thenApply(allKilled -> {
                    if (!allKilled) {
                        onFenceFailed.run();
                    }
                    return newLink;
                })
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        newLink.close();
                    }
                });
    }

    /**
     * Asks the former primary for its last position on a new connection, if the old link ended before that was known. Sentinel closes
     * all connections of a primary that it demotes. Without the position, the last writes would count as lost.
     */
    private CompletableFuture<NodeLink> fetchFinalPosition(NodeLink newLink) {
        NodeAddress formerPrimary = lastPrimary.addressIfFinalPositionUnknown();
        if (formerPrimary == null || formerPrimary.equals(newLink.address) || !shard.isReachable(formerPrimary)) {
            return CompletableFuture.completedFuture(newLink);
        }
        CompletableFuture<NodeLink> done = new CompletableFuture<>();
        shard.opener.connect(formerPrimary).whenComplete((handshake, _) -> {
            if (handshake != null) {
                handshake.connection().drop();
                lastPrimary.recordFinalPosition(handshake.reachedServer(), done::isDone);
            }
            done.complete(newLink);
        });
        shard.scheduler.schedule(FORMER_PRIMARY_GRACE_NANOS, () -> done.complete(newLink));
        return done;
    }
}
