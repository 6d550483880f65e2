package dev.lockstep.client.internal.replica;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.call.ReplicaRead;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.history.ReplicaFloor;
import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.link.CallRouter;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import io.lettuce.core.protocol.CommandType;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Routes a shard's reads to a replica that is fresh enough, or else to the primary. Also provides the replicas' offsets for durable writes.
 * Thread-safe.
 */
public final class ReplicaRouter {
    /* A session's read needs a replica that has applied all that the session has seen. A replica known to be that far gets the read at
     * once. Any other may have caught up meanwhile, so it gets the read with an INFO, and the reply is discarded if it was behind. A
     * replica() view then retries until a replica has caught up, and a session() view reads from the primary.
     *
     * A replica cannot catch up while its replication link is down, or while it is outside the lineage (a former primary that does not
     * follow the new one yet). The same is assumed if its offset has not moved since a read gave up waiting for it. Reads do not wait for
     * such a replica, and its lane probes it until it advances.
     *
     * If the primary is unavailable, ReadRerouter brings its reads back here. */

    private static final Backoff RETRY_BACKOFF = new Backoff(250, 10_000, TimeUnit.MICROSECONDS);

    /** The shard that the replicas belong to. */
    public interface Owner extends CallRouter {
        /** A replica has reported its position, or has come or gone. */
        void onReplicasChanged();

        /** Finds out whether no other shard owns or imports the read's slot. */
        void checkSlotOwnership(Call read, Consumer<Boolean> onResult);
    }

    final Owner owner;
    private final ShardContext shard;
    private final PrimaryLane primary;
    private final PositionSampler sampler;
    private final ReadRerouter rerouter;

    final ReplicaPreference preference;
    private volatile boolean matchesPreference;
    /** Makes replicas that the client cannot reach ("hidden" replicas) report their offsets to the primary at once. */
    private final ReplicaAckRequester ackRequester;
    /** Merges the topology's replicas with those listed in the primary's INFO. */
    private final ReplicaInventory inventory;

    private final AtomicInteger roundRobin = new AtomicInteger();
    private volatile List<ReplicaLane> lanes = List.of();
    /** The replicas that reads try first; empty if the preference selects none or all. */
    private volatile List<ReplicaLane> preferred = List.of();

    private volatile List<Node> nodes = List.of();

    @GuardedBy("this")
    private final Map<NodeAddress, ReplicaLane> byAddress = new HashMap<>();

    private final long maxReplicaWaitNanos;

    public ReplicaRouter(
            ShardContext shard,
            PrimaryLane primary,
            Owner owner,
            long maxReplicaWaitNanos,
            ReplicaPreference preference) {
        this.primary = primary;
        this.owner = owner;
        this.sampler = new PositionSampler(shard.scheduler, primary);
        this.rerouter = new ReadRerouter(shard.scheduler, primary, this);
        this.preference = preference;
        this.shard = shard;
        this.ackRequester = new ReplicaAckRequester(shard, primary, this::onAcksReceived);
        this.inventory = new ReplicaInventory(shard, ackRequester::requestAcks);
        this.maxReplicaWaitNanos = maxReplicaWaitNanos;
    }

    /** Applies the topology's current replicas. An unreachable replica keeps its lane, but gets no new one. */
    public void update(List<Node> currentNodes) {
        Map<NodeAddress, ReplicaLane> former;
        synchronized (this) {
            former = new HashMap<>(byAddress);
            byAddress.clear();
            for (Node node : currentNodes) {
                ReplicaLane lane = former.remove(node.address());
                if (lane == null && node.reachable() && node.info() != null) {
                    lane = new ReplicaLane(node.address(), shard, this);
                }
                if (lane != null) {
                    byAddress.put(node.address(), lane);
                    lane.update(node);
                }
            }
            lanes = List.copyOf(byAddress.values());
            nodes = List.copyOf(currentNodes);
        }
        inventory.update(currentNodes);
        former.values().forEach(ReplicaLane::close);
        updatePreferred();
    }

    synchronized void updatePreferred() {
        List<ReplicaLane> selected = preference.select(lanes);
        matchesPreference = !selected.isEmpty();
        preferred = selected.size() == lanes.size() ? List.of() : selected;
    }

    public List<NodeAddress> connectedAddresses() {
        return lanes.stream()
                .filter(ReplicaLane::isUsable)
                .map(lane -> lane.address)
                .toList();
    }

    public boolean matchesPreference() {
        return matchesPreference;
    }

    /** Measures what the preference depends on. To be called once a second. */
    public void measure() {
        lanes.forEach(ReplicaLane::measure);
    }

    /** Records the replicas listed in the primary's INFO. Returns whether their statuses have changed. */
    public boolean onPrimaryInfo(ReplicationInfo info) {
        return info.role() == Role.PRIMARY && inventory.onPrimaryInfo(info);
    }

    private void onAcksReceived(@Nullable ReplicationInfo info) {
        Lineage lineage = shard.history.lineage();
        if (info != null
                && lineage != null
                && lineage.replicationId().equals(info.position().replicationId())) {
            onPrimaryInfo(info);
        }
        owner.onReplicasChanged();
    }

    /** Called when another durable write is about to wait. */
    public void resetPollBackoff() {
        lanes.forEach(ReplicaLane::resetBackoff);
        if (inventory.hasHiddenReplicas()) {
            ackRequester.resetBackoff();
        }
    }

    /** The primary's lane has a new link, so that the replicas can advance again. */
    public void resumePolling() {
        lanes.forEach(ReplicaLane::resumePolling);
    }

    boolean hasPrimary() {
        return primary.serverId() != null;
    }

    /** Whether the shard has had a replica since this client started. */
    public boolean everHadReplicas() {
        return inventory.everHadReplicas();
    }

    public synchronized boolean hasNode(NodeAddress node) {
        return byAddress.containsKey(node);
    }

    /**
     * One replica and its replication progress.
     *
     * @param promotable whether the replica may be promoted, and so counts for durability
     * @param appliedOffset the offset that it is known to have reached in the current lineage; -1 if unknown, and while the topology's
     *     primary differs from the connected one
     * @param problem what is wrong with the replica, for exception messages; empty if nothing is known
     * @param refresh polls the offset; does nothing without a usable connection
     * @param hidden whether the offset comes from the primary's INFO rather than from the replica. Refreshing it is expensive
     */
    public record ReplicaStatus(
            NodeAddress address,
            boolean promotable,
            long appliedOffset,
            String problem,
            Runnable refresh,
            boolean hidden) {}

    /** All replicas of the shard, including those that are down. */
    public List<ReplicaStatus> statuses() {
        List<ReplicaLane> currentLanes = lanes;
        List<Node> currentNodes = nodes;
        Lineage lineage = shard.history.agreedLineage();
        return inventory.statuses(currentNodes, lineage, node -> {
            ReplicaLane nodeLane = null;
            for (ReplicaLane lane : currentLanes) {
                nodeLane = lane.address.equals(node.address()) ? lane : nodeLane;
            }
            String problem = node.problem();
            long appliedOffset = nodeLane == null || lineage == null ? -1 : nodeLane.appliedOffset(node, lineage);
            return new ReplicaStatus(
                    node.address(),
                    node.promotable(),
                    appliedOffset,
                    problem != null ? problem : nodeLane == null ? "" : nodeLane.lagReason(),
                    nodeLane == null ? () -> {} : nodeLane::pollOffset,
                    false);
        });
    }

    /** Whether the call is a read that its view allows a replica to answer. */
    public boolean accepts(Call call) {
        if (!call.policy.readsReplicas() || shard.history.lacksReplicationInfo()) {
            return false;
        }
        if (call.traits.access() == CommandTraits.Access.READ) {
            return !shard.isCluster || call.slot >= 0;
        }

        return call.traits.hasReplicaFallback(call.command.getType());
    }

    /**
     * Whether a replica's reply could conceal that one of the keys has migrated to another shard. That applies to multi-key commands in a
     * cluster, except MGET, whose reply has a nil for each missing key.
     */
    boolean mayConcealMigratedKeys(Call call) {
        return shard.isCluster && !call.traits.singleKey() && call.command.getType() != CommandType.MGET;
    }

    /** Whether the primary is up, and the read is of a kind that replicas answer only while it is down. */
    private boolean isForPrimary(Call call) {
        return (call.traits.access() != CommandTraits.Access.READ || mayConcealMigratedKeys(call)) && !isPrimaryDown();
    }

    boolean isPrimaryOpen() {
        return primary.openAddress() != null;
    }

    /** Whether neither the lane nor the topology's probes reach the primary. */
    private boolean isPrimaryDown() {
        NodeAddress target = primary.target();
        return !isPrimaryOpen() && (target == null || !shard.isReachablePrimary(target));
    }

    /**
     * Routes a read that {@code accepts} has allowed. Its freshness level is ANY (any replica will do), BOUNDED (the replica may lag by a
     * given time) or SESSION (the replica must have all that the session has seen).
     */
    public void submit(Call call) {
        Freshness freshness = call.policy.freshness();
        if (freshness.prefersPrimary() && isPrimaryOpen()) {
            // If the primary dies before it has reported a reply's position, no replica may serve that key.
            primary.trackPositionEagerly();
            readFromPrimary(call);
        } else if (isForPrimary(call)) {
            submitToPrimary(call);
        } else if (freshness.level() == Freshness.Level.ANY) {
            sendToAnyReplica(call);
        } else if (freshness.level() == Freshness.Level.BOUNDED) {
            routeBoundedRead(call);
        } else {
            routeConsistentRead(call);
        }
    }

    private void routeConsistentRead(Call call) {
        PositionMark unresolved = resolveRequiredPosition(call);
        if (unresolved == null) {
            sendToFreshReplica(call);
        } else if (!unresolved.isResolved()) {
            awaitMarkOrUsePrimary(call, unresolved);
        } else if (resolveRequiredPosition(call) == null) { // the position has arrived just now
            sendToFreshReplica(call);
        } else {
            readFromPrimary(call); // the primary has not reported this position, and never will
        }
    }

    /**
     * Sets the position that a replica needs for the read. That is the higher of the position for its consistency level and the shard's
     * replica floor, which covers slot imports and the last repair.
     *
     * @return null on success; otherwise the mark that must be resolved first, or {@code PositionMark.UNKNOWN} if there is no mark to wait
     *     for
     */
    private @Nullable PositionMark resolveRequiredPosition(Call call) {
        Position required;
        boolean bounded = call.policy.freshness().level() == Freshness.Level.BOUNDED;
        if (bounded) {
            required = positionForStalenessBound(call);
            if (required == null) {
                return PositionMark.UNKNOWN;
            }
        } else {
            SessionFloors floors = call.policy.floors();
            PositionMark unresolved = floors.unresolvedMark(call.buckets, shard.history);
            if (unresolved != null) {
                return unresolved;
            }
            required = floors.requiredPosition(call.buckets, shard.history);
        }
        if (shard.history.isRepairing()) {
            return PositionMark.UNKNOWN;
        }
        // Only these reads must see writes of other clients, which may have used the slot in another shard.
        PositionMark replicaFloor = replicaFloor(
                call, /* includeEpochChange= */ bounded || call.policy.floors().hasImportedToken());
        if (replicaFloor != null && replicaFloor.position() == null) {
            return replicaFloor;
        }
        call.replicaRead()
                .setRequiredPosition(
                        replicaFloor == null ? required : shard.history.max(required, replicaFloor.position()));
        return null;
    }

    /**
     * The replica floor for the read. If the floor of all slots depends on a primary that may not answer, only the read's slot counts.
     *
     * @param includeEpochChange see {@link ReplicaFloor#forSlot}
     */
    @Nullable
    PositionMark replicaFloor(Call call, boolean includeEpochChange) {
        ReplicaFloor floor = shard.history.replicaFloor;
        PositionMark allSlots = floor.forAllSlots();
        boolean attainable = allSlots == null || (allSlots.position() != null && isPrimaryOpen());
        return attainable || call.slot < 0 || call.buckets.isAll()
                ? allSlots
                : floor.forSlot(call.slot, includeEpochChange);
    }

    /** A position that includes every write older than the read's staleness bound; null if no sample of the primary is recent enough. */
    private @Nullable Position positionForStalenessBound(Call call) {
        return shard.history
                .samples()
                .positionAsOf(
                        call.invokedAtNanos - call.policy.freshness().bound().toNanos());
    }

    /** Whether a replica is known to be fresh enough for the read. Probes those that are not. */
    boolean hasFreshReplica(Call call) {
        if (call.followsPendingWrite() || isForPrimary(call)) {
            return false;
        }
        if (call.policy.freshness().level() == Freshness.Level.ANY) {
            return lanes.stream().anyMatch(lane -> lane.isUsable() && !lane.hasUnrelatedData());
        }
        Lineage lineage = shard.history.lineageForReads();
        if (lineage == null || resolveRequiredPosition(call) != null) {
            return false;
        }
        boolean found =
                lanes.stream().anyMatch(lane -> lane.isFresh(call.replicaRead().requiredPosition(), lineage));
        if (!found) {
            lanes.forEach(ReplicaLane::probeForHeldRead);
        }
        return found;
    }

    /** Called on the event loop of the primary's connection when that is unresponsive or lost. */
    public void onPrimaryUnavailable(NodeLink link) {
        rerouter.rerouteSent(link);
        rerouter.scheduleHeldCheck();
    }

    void reroute(Call call) {
        call.replicaRead().onReroute();
        call.markUnsent();
        if (owner.hasSlotMoved(call)) {
            owner.forwardToSlotOwner(call);
        } else {
            submit(call);
        }
    }

    private void awaitMarkOrUsePrimary(Call call, PositionMark mark) {
        // Makes the primary's connection send INFO without delay, which resolves the mark.
        primary.trackPositionEagerly();
        if (call.policy.waitForReplica() && isPrimaryOpen()) {
            mark.whenResolved(() -> {
                if (mark.position() == null) {
                    readFromPrimary(call);
                } else {
                    submit(call);
                }
            });
        } else {
            readFromPrimary(call);
        }
    }

    private void routeBoundedRead(Call call) {
        sampler.onBoundedRead(call.policy.freshness().bound().toNanos());
        if (positionForStalenessBound(call) != null) {
            routeConsistentRead(call);
        } else if (call.policy.waitForReplica() && isPrimaryOpen()) {
            shard.history.samples().afterNextSample(() -> {
                if (!call.isDone()) {
                    routeBoundedRead(call);
                }
            });
        } else {
            readFromPrimary(call); // the INFO after this read gives the next read a sample
        }
    }

    /**
     * Sends the read to the first of these that exists: a suitable preferred replica, a replica known to be fresh, a replica that may have
     * caught up, any connected replica (on the first try only), and the primary.
     */
    private void sendToFreshReplica(Call call) {
        List<ReplicaLane> currentLanes = lanes;
        Lineage lineage = shard.history.lineageForReads();
        Position required = call.replicaRead().requiredPosition();
        int failedAttempts = call.replicaRead().failedAttempts();
        if (lineage != null
                && trySendToPreferred(call, lane -> lane.isFresh(required, lineage) || lane.mayCatchUp(lineage))) {
            return;
        }
        int start = currentLanes.isEmpty() ? 0 : Math.floorMod(roundRobin.getAndIncrement(), currentLanes.size());
        // A read that does not wait gets one try at a replica of unknown freshness, plus one if there are preferred
        // replicas.
        boolean mayTryReplica = call.policy.waitForReplica() || failedAttempts <= (preferred.isEmpty() ? 0 : 1);
        ReplicaLane candidate = null;
        ReplicaLane lastResort = null;
        for (int i = 0; i < currentLanes.size() && lineage != null; i++) {
            ReplicaLane lane = currentLanes.get((start + i) % currentLanes.size());
            if (lane.isFresh(required, lineage) && lane.send(call)) {
                return;
            }
            if (failedAttempts == 0 && lane.isUsable() && !lane.isForeign()) {
                lastResort = lane;
            }
            // A read that waits tries each replica in turn. A read that does not wait avoids a replica whose last
            // reply was stale.
            if (lane.mayCatchUp(lineage)
                    && (candidate == null
                            || (!call.policy.waitForReplica()
                                    && candidate.wasLastReplyStale()
                                    && !lane.wasLastReplyStale()))) {
                candidate = lane;
            }
        }
        if (candidate == null) {
            candidate = lastResort; // it may have recovered since its last report, so try it once
        }
        if (candidate == null) {
            fallBackToPrimary(call);
        } else if (!mayTryReplica) {
            readFromPrimary(call);
        } else if (!candidate.send(call)) {
            retry(call);
        }
    }

    /** Gives the read's first try to a preferred replica; false if none takes it. */
    private boolean trySendToPreferred(Call call, Predicate<ReplicaLane> isSuitable) {
        return call.replicaRead().failedAttempts() == 0 && trySendRoundRobin(preferred, call, isSuitable);
    }

    private boolean trySendRoundRobin(List<ReplicaLane> candidates, Call call, Predicate<ReplicaLane> isSuitable) {
        int start = candidates.size() < 2 ? 0 : Math.floorMod(roundRobin.getAndIncrement(), candidates.size());
        for (int i = 0; i < candidates.size(); i++) {
            ReplicaLane lane = candidates.get((start + i) % candidates.size());
            if (isSuitable.test(lane) && lane.send(call)) {
                return true;
            }
        }
        return false;
    }

    /** Looks for another node, after a replica has failed to answer the read. */
    void retry(Call call) {
        if (call.isDone()) {
            return;
        }
        call.markUnsent();
        call.replicaRead().onAttemptFailed();
        int failedAttempts = call.replicaRead().failedAttempts();
        if (call.policy.freshness().level() == Freshness.Level.ANY) {
            sendToAnyReplica(call);
        } else if (!call.policy.waitForReplica() || failedAttempts < lanes.size()) {
            submit(call);
        } else if (shard.scheduler.nowNanos() - call.invokedAtNanos > maxReplicaWaitNanos) {
            onReplicaWaitExpired(call);
        } else {
            shard.scheduler.schedule(RETRY_BACKOFF.delayNanos(failedAttempts - lanes.size()), () -> submit(call));
        }
    }

    /** No replica has reached the read's position in time. Later reads need not wait for the same replicas. */
    private void onReplicaWaitExpired(Call call) {
        Lineage lineage = shard.history.lineageForReads();
        for (ReplicaLane lane : lanes) {
            if (lineage != null && !lane.isFresh(call.replicaRead().requiredPosition(), lineage)) {
                lane.markStalled();
            }
        }
        fallBackToPrimary(call);
    }

    private void sendToAnyReplica(Call call) {
        Predicate<ReplicaLane> belongsToShard = lane -> !lane.hasUnrelatedData();
        if (!trySendToPreferred(call, belongsToShard) && !trySendRoundRobin(lanes, call, belongsToShard)) {
            fallBackToPrimary(call);
        }
    }

    private void fallBackToPrimary(Call call) {
        readFromPrimary(call, ReplicaRead.Fallback.NO_REPLICA);
    }

    void readFromPrimary(Call call) {
        readFromPrimary(call, ReplicaRead.Fallback.BY_POLICY);
    }

    private void readFromPrimary(Call call, ReplicaRead.Fallback reason) {
        if (owner.hasSlotMoved(call)) {
            owner.forwardToSlotOwner(call);
        } else if (!call.isDone()) {
            call.replicaRead().onFallback(reason);
            submitToPrimary(call);
        }
    }

    /** Sends the read to the primary. A replica may still answer it while the primary is unavailable. */
    public void submitToPrimary(Call call) {
        primary.submit(call);
        if (!isPrimaryOpen()) {
            rerouter.scheduleHeldCheck();
        }
    }

    public void close() {
        List<ReplicaLane> all;
        synchronized (this) {
            all = List.copyOf(byAddress.values());
            byAddress.clear();
            lanes = List.of();
        }
        all.forEach(ReplicaLane::close);
        ackRequester.close();
    }
}
