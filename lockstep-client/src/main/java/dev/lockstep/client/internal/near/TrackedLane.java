package dev.lockstep.client.internal.near;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.history.KeyBuckets;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.ReadFloor;
import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.history.TrackingPeriod;
import dev.lockstep.client.internal.link.CallRouter;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.Durations;
import io.lettuce.core.RedisCommandExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains the link to a shard's primary that has {@code CLIENT TRACKING} enabled. Near caches read through it and receive its
 * invalidations. Thread-safe.
 *
 * <p>The link exists while there are a near cache and a primary. It follows the {@link PrimaryLane}, which maintains the connection for
 * ordinary commands. A read that cannot use the link is routed normally, and its value is not cached.
 */
public final class TrackedLane implements TrackingPeriod.Shard {

    private static final Logger log = LoggerFactory.getLogger(TrackedLane.class);
    private static final Backoff RECONNECT_BACKOFF = new Backoff(10, 500, TimeUnit.MILLISECONDS);

    /** The shard that the lane belongs to. */
    public interface Owner extends CallRouter {
        /** Routes a call again that was not answered here. The caller must not hold a lock. */
        void resubmit(Call call);

        /**
         * How many times the cluster slot has changed its owner. A cached value is invalid once this count differs from that at its read.
         */
        int slotMoveCount(int slot);

        /** Whether the shard owns the slot, and the slot has moved exactly this many times. */
        boolean owns(int slot, int slotMoveCount);
    }

    final PrimaryLane primary;
    final Owner owner;
    private final ShardContext shard;
    private final NearCacheRegistry nearCaches;
    /** The same as {@code link}, but null while that is unresponsive or being closed. */
    private volatile @Nullable NodeLink usableLink;

    private volatile @Nullable String lastWarning;

    @GuardedBy("this")
    private @Nullable NodeLink link;

    @GuardedBy("this")
    private @Nullable TrackedLinkHandler handler;

    @GuardedBy("this")
    private boolean opening;

    @GuardedBy("this")
    private boolean closed;

    @GuardedBy("this")
    private int failures;

    public TrackedLane(ShardContext shard, PrimaryLane primary, Owner owner, NearCacheRegistry nearCaches) {
        this.shard = shard;
        this.primary = primary;
        this.owner = owner;
        this.nearCaches = nearCaches;
    }

    @Override
    public @Nullable Lineage lineage() {
        return shard.history.lineage();
    }

    @Override
    public boolean owns(int slot, int slotMoveCount) {
        return owner.owns(slot, slotMoveCount);
    }

    @Override
    public boolean tryAdvanceSession(SessionFloors session, TrackingPeriod.Report report, KeyBuckets bucket) {
        ReadFloor floor = session.forShard(shard.history);
        boolean covered = floor.isCoveredBy(report, bucket);
        Position position = report.position();
        if (covered && position != null) {
            floor.onNearCacheHit(position);
        }
        return covered;
    }

    /**
     * Sends a read. Returns false if there is no usable link, or while keys whose writes a failover has lost are being deleted (repaired).
     */
    public boolean send(Call call) {
        NodeLink target = usableLink;
        if (target == null || shard.history.isRepairing()) {
            return false;
        }
        // An unresolved mark is an earlier reply to this session whose replication position is not known yet.
        if (call.floor(shard.history).unresolvedMark(call.buckets) != null) {
            primary.trackPositionEagerly(); // no cached value can serve this session until its position is known
        }
        return target.send(call);
    }

    /** Opens or closes the link after the primary has changed, or after a near cache has come or gone. */
    public void updateLink() {
        NodeLink obsoleteLink = null;
        TrackedLinkHandler obsoleteHandler = null;
        synchronized (this) {
            NodeAddress target =
                    closed || nearCaches.isEmpty() || !shard.supports(Promise.NEAR_CACHE) ? null : primary.target();
            String serverId = primary.serverId();
            NodeLink currentLink = link;
            if (currentLink != null
                    && (!currentLink.address.equals(target)
                            || (serverId != null && !serverId.equals(currentLink.identity.serverId())))) {
                obsoleteLink = currentLink;
                obsoleteHandler = handler;
                usableLink = null;
            } else if (currentLink == null && target != null && serverId != null && !opening) {
                connect(target);
            }
        }
        if (obsoleteLink != null && obsoleteHandler != null) {
            obsoleteHandler.endTracking();
            obsoleteLink.close();
        }
    }

    @GuardedBy("this")
    private void connect(NodeAddress target) {
        opening = true;
        TrackedLinkHandler newHandler = new TrackedLinkHandler(this, shard, nearCaches);
        shard.opener
                .openTracked(target, primary::verifyServer, newHandler, newHandler::onInvalidation)
                .whenComplete((newLink, failure) -> onOpened(newHandler, newLink, failure));
    }

    private void onOpened(TrackedLinkHandler newHandler, @Nullable NodeLink newLink, @Nullable Throwable failure) {
        boolean connected;
        synchronized (this) {
            opening = false;
            connected = newLink != null && !newLink.isDead();
            if (newLink != null && connected) {
                link = newLink;
                handler = newHandler;
                usableLink = newLink;
                failures = 0;
            } else {
                retryLater();
            }
        }
        if (newLink != null && connected) {
            lastWarning = null;
            updateLink(); // the primary may have changed meanwhile
            runHeartbeat(newLink, newHandler);
            return;
        }
        if (newLink != null) {
            newLink.close();
        } else if (failure != null && Causes.find(failure, RedisCommandExecutionException.class) != null) {
            warn(Causes.rootMessage(failure));
        } else {
            log.debug(
                    "Cannot open the near cache connection to the primary of shard {}: {}",
                    shard.name(),
                    String.valueOf(failure));
        }
    }

    @GuardedBy("this")
    private void retryLater() {
        shard.scheduler.schedule(shard.reconnectDelayNanos(RECONNECT_BACKOFF, failures++), this::updateLink);
    }

    /** Polls the primary periodically while the link lives. Cached values are served only while these heartbeats are answered. */
    private void runHeartbeat(NodeLink target, TrackedLinkHandler linkHandler) {
        if (!target.isDead()) {
            linkHandler.requestHeartbeat(target);
            shard.scheduler.schedule(nearCaches.heartbeatNanos(), () -> runHeartbeat(target, linkHandler));
        }
    }

    /** Warns of a problem that the servers' operator can fix. Does not repeat the last warning. */
    void warn(String reason) {
        if (!reason.equals(lastWarning)) {
            lastWarning = reason;
            log.warn("Near caching is suspended for shard {}: {}", shard.name(), reason);
        }
    }

    /** Closes a link that cannot serve near caches. */
    void closeUnusable(NodeLink source, String reason) {
        log.debug("Closing the near cache connection to {}: {}", source, reason);
        source.close();
    }

    void onUnresponsive(NodeLink source, long durationNanos) {
        boolean wasUsable;
        synchronized (this) {
            wasUsable = usableLink == source;
            if (wasUsable) {
                usableLink = null;
            }
        }
        if (wasUsable) {
            shard.requestProbe(source.address, "no response for " + Durations.format(durationNanos));
        }
        // The server answers on other connections, so this one is probably half-open.
        if (durationNanos > ShardContext.HALF_OPEN_AFTER_NANOS && shard.isReachable(source.address)) {
            source.close();
        }
    }

    synchronized void onResponsive(NodeLink source) {
        if (link == source && !source.isDead()) {
            usableLink = source;
        }
    }

    void onLinkLost(NodeLink source, TrackedLinkHandler linkHandler) {
        linkHandler.endTracking();
        synchronized (this) {
            if (link != source) {
                return;
            }
            usableLink = null;
            link = null;
            handler = null;
            retryLater();
        }
    }

    /** Routes the read normally. Its value is not cached, since no invalidation would come for it. */
    void resubmitUncached(Call call) {
        if (!call.isDone()) {
            call.replicaRead().setCacheFill(null);
            owner.resubmit(call);
        }
    }

    public void close() {
        synchronized (this) {
            closed = true;
        }
        updateLink();
    }
}
