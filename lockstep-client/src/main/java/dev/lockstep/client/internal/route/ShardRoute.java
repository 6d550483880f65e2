package dev.lockstep.client.internal.route;

import dev.lockstep.client.OnRollback;
import dev.lockstep.client.StaleReadException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.call.ReplicaRead;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.durable.GroupCommit;
import dev.lockstep.client.internal.durable.LostWriteTracker;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.history.ReadFloor;
import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.history.ShardHistory;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.near.TrackedLane;
import dev.lockstep.client.internal.primary.BlockingLane;
import dev.lockstep.client.internal.primary.IdlePool;
import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.primary.PrimaryLaneOwner;
import dev.lockstep.client.internal.replica.ReplicaRouter;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import io.lettuce.core.protocol.CommandType;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Routes calls within one shard, and connects the shard's components. Thread-safe.
 *
 * <p>{@link #submit} chooses a lane: primary, replica, blocking, or tracked for near caches. {@link #completeCall} raises the session's
 * read floor, journals writes, and waits for replicas if required.
 */
public final class ShardRoute implements CallDestination, PrimaryLaneOwner, ReplicaRouter.Owner, TrackedLane.Owner {

    /** Proxies close idle connections, often after 30 s, and load balancers drop them silently. */
    private static final int TICKS_PER_KEEP_ALIVE = 10;

    private static final Logger log = LoggerFactory.getLogger(ShardRoute.class);

    /** The destination of a call that follows an ASK redirect: the shard is importing the slot, and has the key already. */
    record Importing(ShardRoute shard) implements CallDestination {

        @Override
        public void submit(Call call) {
            call.setDestination(this);
            shard.primary.submit(call);
        }

        @Override
        public String waitReason() {
            return shard.waitReason();
        }

        @Override
        public boolean isImporting() {
            return true;
        }
    }

    public final ShardContext context;
    public final ShardHistory history;

    public final PrimaryLane primary;
    final TrackedLane tracked;
    public final BlockingLane blocking;
    /** Delays the replies of durable writes until enough replicas have them. */
    public final GroupCommit groupCommit;
    /** Journals writes to detect their loss in a failover, and repairs a loss by deleting the keys if the policy says so. */
    public final LostWriteTracker lostWrites;

    public final IdlePool<ExclusiveLink> idleExclusives = new IdlePool<>(ExclusiveLink::close);

    /** All dedicated connections (as for transactions) to the primary, whether borrowed or idle. */
    final Set<ExclusiveLink> exclusives = new CopyOnWriteArraySet<>();

    /** Whether the topology gives the shard any slot. */
    volatile boolean ownsSlots;

    /**
     * The shard's last known cluster configuration epoch. When it changes, the shard may have imported slots, so its replicas must catch up
     * before they answer reads.
     */
    volatile long configEpoch;

    private final Router router;
    private final RouteContext shared;
    /** Checks with the other shards that a key missing on a replica has not migrated. */
    private final SlotOwnershipCheck ownership;

    final ReplicaRouter replicas;

    /** The servers that a REPLICAOF has reached. The log names each once. */
    private final Set<NodeAddress> roleChanged = ConcurrentHashMap.newKeySet();

    private int ticks;

    ShardRoute(String name, Router router, RouteContext shared) {
        Limits limits = shared.limits();
        this.context = new ShardContext(name, shared.environment(), shared.opener());
        this.router = router;
        this.shared = shared;
        this.ownership = new SlotOwnershipCheck(this, router::shards, shared.environment());
        this.history = context.history;
        this.primary = new PrimaryLane(context, this, limits);
        this.replicas = new ReplicaRouter(
                context, primary, this, limits.maxReplicaWait().toNanos(), shared.replicaPreference());
        this.tracked = new TrackedLane(context, primary, this, shared.nearCaches());
        this.blocking = new BlockingLane(context, primary, this);
        this.groupCommit = new GroupCommit(history, replicas::statuses, context.counters);
        this.lostWrites = new LostWriteTracker(context, primary, replicas, this::hasNode, limits.maxJournalBytes());
    }

    /** A shard for a call that any shard can execute: the same for the same hash, while its primary is connected. Null if there is none. */
    static @Nullable ShardRoute anyOf(List<ShardRoute> shards, int hash) {
        if (shards.isEmpty()) {
            return null;
        }
        int start = Math.floorMod(hash, shards.size());
        for (int i = 0; i < shards.size(); i++) {
            ShardRoute shard = shards.get((start + i) % shards.size());
            if (shard.primary.openAddress() != null) {
                return shard;
            }
        }
        return shards.get(start);
    }

    public String name() {
        return history.name();
    }

    @Override
    public void submit(Call call) {
        CommandTraits traits = call.traits;
        call.setDestination(this);
        if (traits.access() == CommandTraits.Access.SCAN) {
            // A cursor is valid only on the server process that issued it.
            shared.scanCursors().bindToServer(call, name());
        } else if (call.command.getType() == CommandType.SCRIPT) {
            // SCRIPT LOAD is not replicated, so the client remembers the script and loads it into each new primary.
            shared.scripts().recordIfLoad(call);
        }
        if (traits.blocks(call.request)) {
            blocking.submit(call); // later calls may overtake it
        } else if (!call.policy.readsReplicas()) {
            primary.submit(call);
        } else if (traits.isRead()) {
            submitRead(call);
        } else {
            call.countAsPendingWrite();
            primary.submit(call);
        }
    }

    private void submitRead(Call call) {
        ReadFloor floor = call.floor(history);
        // A position from another session's token is validated against the primary when the session first reads here.
        if (floor.hasUncheckedToken() && primary.openAddress() != null) {
            floor.checkToken(primary::currentMarkWithoutLock);
        }
        // A read must not overtake its own thread's unanswered write, and so follows it to the primary. A near cache's
        // read (cacheFill) prefers the CLIENT TRACKING connection.
        if (call.followsPendingWrite()) {
            replicas.submitToPrimary(call);
        } else if (call.replicaRead().cacheFill() != null && tracked.send(call)) {
            return;
        } else if (replicas.accepts(call)) {
            replicas.submit(call);
        } else {
            primary.submit(call);
        }
    }

    /** Submits the calls of one caller in order. Plain calls to the primary go to its link together. */
    void submitAll(List<Call> calls) {
        int from = 0;
        for (int i = 0; i < calls.size(); i++) {
            Call call = calls.get(i);
            if (isPlain(call)) {
                call.setDestination(this);
            } else {
                sendTogether(calls.subList(from, i));
                submit(call);
                from = i + 1;
            }
        }
        sendTogether(calls.subList(from, calls.size()));
    }

    private void sendTogether(List<Call> calls) {
        if (!calls.isEmpty()) {
            primary.submitAll(calls);
        }
    }

    private static boolean isPlain(Call call) {
        CommandTraits traits = call.traits;
        return !call.policy.readsReplicas()
                && traits.access() != CommandTraits.Access.SCAN
                && call.command.getType() != CommandType.SCRIPT
                && !traits.blocks(call.request);
    }

    @Override
    public void completeCall(Attempt attempt, Call call) {
        ReadFloor floor = call.floor(history);
        // A reply from the primary lane has a mark. A reply from a replica or the tracked lane has an observed
        // position.
        PositionMark mark = attempt.mark;
        Position observedPosition = attempt.observedPosition;
        if (mark != null && call.isReplicaRead()) {
            countFallback(call.replicaRead().fallback());
        }
        if (mark != null) {
            floor.raise(call.buckets, mark);
        } else if (observedPosition != null) {
            floor.raise(call.buckets, observedPosition);
        }
        if (call.policy.onRollback() == OnRollback.FAIL && call.traits.isRead() && failIfRolledBack(call, floor)) {
            return;
        }
        String error = attempt.replyError();
        boolean succeeded = error == null;
        if (succeeded && call.traits.access() == CommandTraits.Access.SCAN) {
            attempt.beforeDelivery =
                    () -> shared.scanCursors().recordCursor(call, name(), attempt.link.identity.serverId());
        } else if (succeeded && call.traits.access() == CommandTraits.Access.ROLE_CHANGE) {
            warnOfRoleChange(call, attempt.link.address);
        } else if (call.mayHaveWritten(error)) {
            recordWrite(call, attempt::mayIndicateMissingKey, mark);
        }
        if (succeeded && call.isDurable() && call.isWrite()) {
            replicas.resetPollBackoff();
            groupCommit.awaitConfirmation(call, mark, attempt::deliver, context.scheduler.nowNanos());
        } else {
            attempt.deliver();
        }
    }

    /** Records a write in its session, and journals it unless it is a SETNX or the like that left an existing key unchanged. */
    public void recordWrite(Call call, BooleanSupplier replyIsNilOrZero, @Nullable PositionMark mark) {
        if (!call.wasSkippedAsKeyExists(replyIsNilOrZero)) {
            lostWrites.recordWrite(call, mark);
        }
        call.policy.floors().recordWrite(call.buckets, mark, history);
    }

    private void countFallback(ReplicaRead.Fallback fallback) {
        if (fallback != ReplicaRead.Fallback.NONE) {
            context.counters.primaryReads.increment();
        }
        if (fallback == ReplicaRead.Fallback.NO_REPLICA) {
            context.counters.fallbacksToPrimary.increment();
        }
    }

    /** Fails the read if its session has an unreported rollback in this shard, or in an unknown one. Returns whether it had one. */
    private boolean failIfRolledBack(Call read, ReadFloor floor) {
        SessionFloors session = read.policy.floors();
        boolean inThisShard = floor.getAndClearRollback();
        if (!inThisShard && !session.getAndClearUnknownShardRollback()) {
            return false;
        }
        boolean thrown = read.fail(
                new StaleReadException(
                        "A failover of " + (inThisShard ? "shard " + name() : "a shard")
                                + " rolled back writes that this session had seen, or its token is from another deployment. The"
                                + " session continues with the data of the current primary: re-read any values that you depend on"));
        if (!thrown) { // the read had timed out, so the next one must report the rollback
            if (inThisShard) {
                floor.flagRollback();
            } else {
                session.flagUnknownShardRollback();
            }
        }
        return true;
    }

    /** Logs which server a REPLICAOF reached, since neither the caller nor the reply names it. */
    private void warnOfRoleChange(Call call, NodeAddress server) {
        if (roleChanged.add(server)) {
            log.warn(
                    "{} was executed on {}, the primary of shard {}. If this changes the server's role, your next"
                            + " command may be routed to a different server. To change the primary safely, use"
                            + " Lockstep.switchover() instead",
                    call.name(),
                    server,
                    name());
        }
    }

    @Override
    public void onRedirect(Call call, Redirect redirect) {
        context.counters.callsRetried.increment();
        if (redirect.kind() == Redirect.Kind.ASK) {
            history.migratedKeys.add(call.slot, call.buckets, context.scheduler.nowNanos());
            history.replicaFloor.onAskRedirect(call.slot);
        }
        router.onRedirect(call, redirect, this);
    }

    @Override
    public boolean hasSlotMoved(Call call) {
        return router.hasMoved(call, this);
    }

    @Override
    public void forwardToSlotOwner(Call call) {
        if (!call.isDone()) {
            call.markUnsent();
            router.forward(call);
        }
    }

    @Override
    public void resubmit(Call call) {
        call.markUnsent();
        context.counters.callsRetried.increment();
        router.submit(call);
    }

    @Override
    public int slotMoveCount(int slot) {
        return router.slotMoveCount(slot);
    }

    @Override
    public boolean owns(int slot, int slotMoveCount) {
        return slot < 0 || (router.slotMoveCount(slot) == slotMoveCount && router.destination(slot) == this);
    }

    @Override
    public String waitReason() {
        return primary.waitReason();
    }

    /** Makes the replicas confirm soon, for a durable write that another connection has made. */
    public void expediteConfirmation() {
        primary.trackPositionEagerly();
        replicas.resetPollBackoff();
    }

    public void requestPrimaryProbe(String reason) {
        NodeAddress node = primary.target();
        if (node != null) {
            context.requestProbe(node, reason);
        }
    }

    @Override
    public boolean hasNode(NodeAddress node) {
        return replicas.hasNode(node) || node.equals(primary.target());
    }

    @Override
    public void checkSlotOwnership(Call read, Consumer<Boolean> onResult) {
        ownership.submit(read.slot, onResult);
    }

    @Override
    public void onPrimaryUnavailable(NodeLink link) {
        replicas.onPrimaryUnavailable(link);
    }

    /**
     * The shard serves one more slot, whose keys its replicas may still lack.
     *
     * @param initial whether the client knows of no earlier owner
     */
    void onSlotImported(int slot, boolean initial) {
        // A client that has just started has seen no key elsewhere, so its reads need not wait for its first link.
        if (!initial || history.lineage() != null) {
            history.replicaFloor.onSlotImported(slot, primary.currentMark());
        }
    }

    /** Applies the shard's current state from the topology. */
    void update(Shard shard) {
        ownsSlots = !context.isCluster || !shard.slots().isEmpty();
        Node node = shard.primary();
        history.setTopologyPrimary(node); // first, so that a new primary's replicas confirm no write of the old one
        if (node != null) {
            primary.setPrimary(node);
            pingIfFailingProbes();
        } else {
            primary.requestPosition(); // a link that only reads would not notice a demotion for a while
        }
        if (context.isCluster && shard.epoch() != configEpoch) {
            if (history.lineageForReads() != null) {
                history.replicaFloor.onEpochChanged(primary.currentMark());
            }
            configEpoch = shard.epoch();
        }
        if (history.lineageForReads() == null && (node == null || !node.reachable())) {
            adoptMostAdvancedReplica(shard);
        }
        ReplicationInfo primaryInfo = node == null ? null : node.info();
        if (primaryInfo != null) {
            replicas.onPrimaryInfo(primaryInfo);
        }
        // While the watcher searches for the primary at this address, do not connect to it as a replica. Behind a
        // round-robin load balancer, those connections could take every turn that leads to the primary.
        NodeAddress excludedAddress = node == null && context.isStandalone() ? primary.target() : null;
        replicas.update(shard.replicas().stream()
                .filter(replica -> !replica.address().equals(excludedAddress))
                .toList());
        tracked.updateLink();
        onReplicasChanged();
    }

    /**
     * Lets a client that starts without a primary read from replicas, by adopting the replication ID of the one with the highest offset.
     * Waits until all nodes have been probed. Skips replicas without a backlog, which have never synchronized and may be
     * empty.
     */
    private void adoptMostAdvancedReplica(Shard shard) {
        if (shard.nodes().allMatch(Node::wasProbed)) {
            shard.replicas().stream()
                    .filter(Node::reachable)
                    .map(Node::info)
                    .filter(Objects::nonNull)
                    .filter(info -> info.role() == Role.REPLICA && info.backlogActive())
                    .max(Comparator.comparingLong(info -> info.position().offset()))
                    .ifPresent(history::adoptProvisionalLineage);
        }
    }

    @Override
    public void onPrimaryInfo(@Nullable ReplicationInfo previous, ReplicationInfo info) {
        history.onPrimaryInfo(previous, info, newLineage -> {
            groupCommit.onLineageChanged();
            lostWrites.onLineageChanged(newLineage);
        });
        if (replicas.onPrimaryInfo(info)) {
            onReplicasChanged();
        }
    }

    @Override
    public void onPrimaryConnected(NodeLink link, PositionMark currentMark) {
        lostWrites.onPrimaryConnected(currentMark);
        // True means that the new primary may lack keys of the slot that was imported last.
        if (history.onPrimaryConnected(link.address, currentMark)) {
            router.reportImportLoss(this);
        }
        if (context.isCluster) {
            history.replicaFloor.coverInitialSlots(currentMark);
        }
        String serverId = link.identity.serverId();
        blocking.onPrimaryConnected(serverId);
        exclusives.forEach(exclusive -> exclusive.onPrimaryConnected(serverId));
        tracked.updateLink();
        shared.onNewPrimary().run();
        replicas.resumePolling();
        onReplicasChanged();
        shared.scripts().loadInto(link);
    }

    @Override
    public CompletableFuture<?> whenResubscribed() {
        return shared.whenResubscribed().apply(this);
    }

    @Override
    public boolean sendRepairs(NodeLink link) {
        return lostWrites.sendRepairs(link);
    }

    @Override
    public void onReplicasChanged() {
        groupCommit.confirmWrites();
        lostWrites.trimJournal();
    }

    /** Whether the primary is connected but does not answer the topology watcher. It may only be refusing new connections. */
    boolean isConnectedButFailingProbes() {
        NodeAddress address = primary.openAddress();
        return address != null && context.isUnreachable(address);
    }

    private void pingIfFailingProbes() {
        if (isConnectedButFailingProbes()) {
            primary.ping();
        }
    }

    /** One thread must call this method once a second. */
    public void tick() {
        replicas.measure();
        history.forgetEndedSessions();
        blocking.evictIdle();
        history.migratedKeys.evictExpired(context.scheduler.nowNanos());
        idleExclusives.evictExpired(context.scheduler.nowNanos());
        pingIfFailingProbes();
        exclusives.forEach(ExclusiveLink::checkDelivery);
        if (++ticks % TICKS_PER_KEEP_ALIVE == 0) {
            primary.ping();
            exclusives.forEach(ExclusiveLink::keepAlive);
        }
    }

    void removeCompleted() {
        primary.removeCompleted();
        groupCommit.removeCompleted();
    }

    /** @param shardRemoved whether only this shard has left the deployment. Its calls then go to the present owners of their slots */
    void close(boolean shardRemoved) {
        blocking.close(shardRemoved);
        idleExclusives.close();
        tracked.close();
        replicas.close();
        primary.close(shardRemoved);
        if (shardRemoved) {
            lostWrites.close();
            history.onShardRemoved();
        }
    }
}
