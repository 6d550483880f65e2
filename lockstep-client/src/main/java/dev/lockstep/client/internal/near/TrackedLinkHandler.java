package dev.lockstep.client.internal.near;

import dev.lockstep.client.internal.call.CacheFillRequest;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.history.TrackingPeriod;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the {@code CLIENT TRACKING} link through which near caches read from a primary. It appends a {@code PTTL} to each read, and an
 * {@code INFO replication} to each batch ({@code PING} if the endpoint reports no replication ID). That last reply, the report, releases
 * the batch's replies and renews the lease: the time for which cached values may be served.
 *
 * <p>Confined to the link's event loop, except for {@link #requestHeartbeat} and {@link #endTracking}.
 */
final class TrackedLinkHandler implements NodeLink.Handler {

    private static final Logger log = LoggerFactory.getLogger(TrackedLinkHandler.class);

    /** PTTL's reply for a key that does not expire. */
    private static final long TTL_NO_EXPIRY = -1;
    /** PTTL's reply for a key that does not exist. */
    private static final long TTL_NO_KEY = -2;

    private static final long TTL_UNKNOWN = -3;

    private final TrackedLane lane;

    private final ShardContext shard;
    private final NearCacheRegistry nearCaches;
    /** Records the reports, and invalidates all cached values when an invalidation may have been missed. */
    private final TrackingState tracking;

    private final ArrayDeque<Batch> batches = new ArrayDeque<>();
    private final SlotTrimDetector slotTrims = new SlotTrimDetector();
    private volatile boolean heartbeatDue;
    private boolean clusterDown;
    private boolean clusterInfoRefused;

    /** Reads that were written together. Takes the reply to the INFO that follows them. */
    private final class Batch implements Attempt.Callback {

        /** The span of unbroken invalidation delivery in which the batch was sent. Its values are valid only while that lasts. */
        final TrackingPeriod period = tracking.period();

        final List<Read> reads = new ArrayList<>();

        @Override
        public void onReply(Attempt report) {
            NodeLink link = report.link;
            batches.remove(this);
            ReplicationInfo info = link.initialReplicationInfo == null ? null : report.replicationInfo();
            if (link.initialReplicationInfo == null) {
                completeBatch(this, tracking.onPong(report.sentAtNanos), link);
            } else if (info == null) {
                lane.closeUnusable(link, "the server does not report its replication offset: " + report.error());
                reads.forEach(Read::resubmitUncached);
            } else {
                onReplicationInfo(this, info, report.sentAtNanos, link);
            }
        }
    }

    /** One read. Takes the reply to the PTTL that follows it. */
    private final class Read implements Attempt.Callback {

        final Attempt attempt;
        final Call call;
        final long requestedAtNanos;
        final int slotMoveCount;
        private boolean replyReceived;
        /** Whether the call has been completed or resubmitted, so that this handler is done with it. */
        private boolean handedOff;

        private long ttlMillis = TTL_UNKNOWN;

        Read(Attempt attempt, Call call, long requestedAtNanos) {
            this.attempt = attempt;
            this.call = call;
            this.requestedAtNanos = requestedAtNanos;
            this.slotMoveCount = lane.owner.slotMoveCount(call.slot);
        }

        /** The reply to the PTTL has arrived, after the reply to the read. */
        @Override
        public void onReply(Attempt ttl) {
            @Nullable Object millis = ttl.getOutput().get();
            replyReceived = true;
            String error = ttl.error();
            if (error != null && error.startsWith("NOPERM")) {
                lane.warn(ttl.link.address + " rejected PTTL (" + error + "). Grant the user +pttl");
            } else if (millis instanceof Long number) {
                ttlMillis = number;
            }
        }

        /**
         * Whether the cache may keep the value. In a Redis Cluster it may not keep the absence of a key: while the slot moves, the key
         * may be created on the importing node, which sends no invalidation here.
         */
        boolean isCacheable() {
            boolean exists = ttlMillis >= TTL_NO_EXPIRY;
            boolean cacheableAbsence = ttlMillis == TTL_NO_KEY && attempt.mayIndicateMissingKey() && !shard.isCluster;
            return attempt.error() == null && (exists || cacheableAbsence);
        }

        /** Sends the call again as a plain read. */
        void resubmitUncached() {
            if (!handedOff) {
                handedOff = true;
                lane.resubmitUncached(call);
            }
        }
    }

    TrackedLinkHandler(TrackedLane lane, ShardContext shard, NearCacheRegistry nearCaches) {
        this.lane = lane;
        this.shard = shard;
        this.nearCaches = nearCaches;
        this.tracking = new TrackingState(lane, nearCaches.reportSequence());
    }

    /** Asks the primary for its position, unless an INFO is in flight already. */
    void requestHeartbeat(NodeLink link) {
        if (link.initialReplicationInfo != null) { // without a replication ID, leases are never renewed
            heartbeatDue = true;
            link.scheduleDrain();
        }
    }

    /** Invalidates all values that were read on this link, now and later. */
    void endTracking() {
        if (tracking.end()) {
            nearCaches.onShardInvalidated();
        }
    }

    /** Takes an invalidation message; null stands for all keys. */
    void onInvalidation(@Nullable List<ByteBuffer> keys) {
        try {
            if (keys != null) {
                keys.forEach(nearCaches::onKeyInvalidated);
                return;
            }
        } catch (RuntimeException e) { // a bug, but it must not cause a stale read
            log.error("Cannot invalidate a near cache entry; clearing the near cache to prevent stale reads", e);
        }
        tracking.invalidateAll();
        nearCaches.onShardInvalidated();
    }

    @Override
    public void beforeWrite(List<Attempt> attempts, NodeLink link, long nowNanos) {
        if (attempts.isEmpty() && !(heartbeatDue && batches.isEmpty())) {
            return;
        }
        // Each report renews the lease, so none may pass a slot migration whose invalidations are still to come.
        boolean checksCluster = (heartbeatDue || slotTrims.trimsGradually()) && shard.isCluster && !clusterInfoRefused;
        heartbeatDue = false;
        Batch batch = new Batch();
        List<Attempt> expanded = new ArrayList<>(2 * attempts.size() + 1);
        for (Attempt attempt : attempts) {
            expanded.add(attempt);
            if (attempt.call != null) {
                Read read = new Read(attempt, attempt.call, nowNanos);
                batch.reads.add(read);
                expanded.add(new Attempt(
                        InternalCommands.number(
                                CommandType.PTTL, read.call.request.arguments().getFirst()),
                        link,
                        read));
            }
        }
        if (checksCluster) {
            expanded.add(new Attempt(InternalCommands.text(CommandType.CLUSTER, "INFO"), link, this::onClusterInfo));
        }
        expanded.add(
                link.initialReplicationInfo == null
                        ? new Attempt(InternalCommands.text(CommandType.PING), link, batch)
                        : Attempt.info(link, batch));
        attempts.clear();
        attempts.addAll(expanded);
        batches.add(batch);
    }

    /** A primary that is cut off from its cluster still answers INFO, while its successor takes writes. */
    private void onClusterInfo(Attempt reply) {
        clusterInfoRefused = ErrorReplies.isUnsupportedOrDenied(reply.error());
        InfoText info = new InfoText(String.valueOf(reply.getOutput().get()));
        clusterDown = !clusterInfoRefused && !"ok".equals(info.field("cluster_state"));
        if (slotTrims.update(info)) {
            onInvalidation(null);
        }
        if (clusterInfoRefused) {
            log.info(
                    "{} rejects CLUSTER INFO, so near caches may serve stale values if that node is partitioned from"
                            + " its cluster. Grant the user +cluster|info",
                    reply.link.address);
        }
    }

    /** Reroutes the read if the node has redirected it, or is not a primary. */
    @Override
    public void onCallReply(Attempt attempt, Call call, NodeLink link) {
        String error = attempt.error();
        clusterDown |= shard.isCluster && !clusterInfoRefused && error != null && error.startsWith("CLUSTERDOWN");
        if (Redirect.isNotPrimaryError(error)
                || link.isProxyError(error)
                || shard.parseRedirect(error, link.address) != null) {
            for (Batch batch : batches) {
                batch.reads.stream().filter(read -> read.attempt == attempt).forEach(Read::resubmitUncached);
            }
        }
    }

    private void onReplicationInfo(Batch batch, ReplicationInfo info, long requestedAtNanos, NodeLink link) {
        shard.reportIfUnexpected(link.address, info, Role.PRIMARY);
        if (info.role() == Role.PRIMARY && (clusterDown || lane.primary.isIsolated())) {
            // This primary may have been replaced behind a network partition. A null report reroutes the reads.
            completeBatch(batch, null, link); // without renewing the lease
            return;
        }
        boolean fromCurrentPrimary = completeBatch(batch, tracking.onReplicationInfo(info, requestedAtNanos), link);
        if (info.role() != Role.PRIMARY) {
            lane.closeUnusable(link, "the server reports that it is a replica");
        } else if (!fromCurrentPrimary) {
            lane.primary.requestPosition(); // the shared connection may not have seen a new replication ID yet
        }
    }

    /** Delivers the replies and returns true if they come from the current primary. Otherwise reroutes the reads. */
    private boolean completeBatch(Batch batch, TrackingPeriod.@Nullable Report report, NodeLink link) {
        boolean fromCurrentPrimary = report != null && lane.primary.isOpenTo(link.identity.serverId());
        for (Read read : batch.reads) {
            if (report == null || !fromCurrentPrimary) {
                read.resubmitUncached();
            } else if (read.replyReceived && !read.handedOff) {
                read.handedOff = true;
                deliver(batch, read, report);
            }
        }
        return fromCurrentPrimary;
    }

    private void deliver(Batch batch, Read read, TrackingPeriod.Report report) {
        Call call = read.call;
        CacheFillRequest fill = call.replicaRead().cacheFill();
        read.attempt.observedPosition = report.position();
        if (fill != null && read.isCacheable()) {
            fill.grant(
                    call,
                    call.floor(shard.history),
                    batch.period,
                    read.slotMoveCount,
                    read.requestedAtNanos,
                    read.ttlMillis,
                    report.position() != null);
        }
        shard.counters.primaryReads.increment();
        lane.owner.completeCall(read.attempt, call);
    }

    @Override
    public void onUnresponsive(NodeLink link, long durationNanos) {
        link.abandonAll();
        resubmitAll();
        lane.onUnresponsive(link, durationNanos);
    }

    private void resubmitAll() {
        List<Batch> pending = List.copyOf(batches);
        batches.clear();
        pending.forEach(batch -> batch.reads.forEach(Read::resubmitUncached));
    }

    @Override
    public void onResponsive(NodeLink link) {
        lane.onResponsive(link);
    }

    @Override
    public void onLinkLost(NodeLink link, List<Attempt> pending) {
        lane.onLinkLost(link, this);
        Set<Attempt> unsent = new LinkedHashSet<>(pending);
        batches.forEach(batch -> batch.reads.forEach(read -> unsent.remove(read.attempt)));
        resubmitAll();
        for (Attempt attempt : unsent) {
            if (attempt.call != null) {
                lane.resubmitUncached(attempt.call);
            }
        }
    }
}
