package dev.lockstep.client.internal.primary;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.HeldCallLimits;
import dev.lockstep.client.internal.call.HeldCallQueue;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.link.ConnectionFence;
import dev.lockstep.client.internal.link.LinkIdentity;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ReachedServer;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.LaneDecision.Action;
import dev.lockstep.client.internal.primary.LaneDecision.Event;
import dev.lockstep.client.internal.primary.LaneDecision.State;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends calls in order to a shard's primary over one shared link, and holds them while it has no usable link.
 *
 * <pre>
 * State         Waits for                                   New calls                 Normally then
 * ABSENT        the topology's primary, or the next try     held                      CONNECTING
 * CONNECTING    a link                                      held                      PREPARING; ABSENT on failure
 * PREPARING     the report of lost writes                   held                      REPAIRING or ISOLATED
 * REPAIRING     the deletion of their keys                  held                      OPEN
 * OPEN                                                      sent                      one of the next three, or REPAIRING
 * SILENT        a reply that is overdue                     held                      OPEN
 * BACKEND_DOWN  a proxy's backend                           sent if they avoid it     OPEN
 * ISOLATED      sentinels or replicas to see the primary    held                      REPAIRING
 * RETIRING      the end of a link that it has given up      held                      CONNECTING
 * REMOVED       nothing: the shard has left the deployment  forwarded to other shards
 * CLOSED        nothing: the client is closed               failed
 * </pre>
 *
 * A demotion, another primary or seconds of silence lead to RETIRING, and {@link #close} to the last two. {@link LaneDecision} has every
 * transition. A <em>mark</em> is a placeholder for a replication position, which the next INFO resolves.
 *
 * <p><b>Threads.</b> Callers submit, the topology's thread sets the primary, the link's event loop reports replies and loss, and the timer
 * retries. All changes happen under the lane's lock, which callers never take.
 *
 * <p><b>When the link is lost,</b> the lane is CONNECTING again. Unanswered calls that were never written or are safe to repeat go ahead of
 * the held calls; the others fail with an unknown outcome. If a write was unanswered, the next link to that server first fences (kills) the
 * old connection, so that the write cannot run late. A write that could undo another client's is repeated only on another server.
 */
public final class PrimaryLane {

    private static final Logger log = LoggerFactory.getLogger(PrimaryLane.class);

    /** How long calls wait after a proxy has reported an unavailable backend. */
    private static final long PROXY_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** The primary that the topology named last, and whether {@code holdWhenIsolated} forbids its use. */
    private record Target(@Nullable NodeAddress address, boolean isolated) {}

    private final ShardContext shard;
    private final PrimaryLaneOwner owner;
    private final PrimaryOpener opener;
    private final HeldCallQueue heldCalls;
    private final ProxyRefusals proxyRefusals = new ProxyRefusals();
    private final ConnectionFence fence = new ConnectionFence();
    private final LastPrimary lastPrimary = new LastPrimary();

    private volatile State state = State.ABSENT;
    private volatile Target target = new Target(null, false);

    /** The link, from PREPARING until it is lost. */
    private volatile @Nullable PrimaryLink current;

    /** The same link while the lane is OPEN, and null otherwise. Set after the held calls are sent, so that none is overtaken. */
    private volatile @Nullable PrimaryLink open;

    /** Calls that the link's server has refused without executing them. They are retried before all other calls. */
    @GuardedBy("this")
    private final List<Call> refusedCalls = new ArrayList<>();

    /** The number of the latest attempt to connect. */
    @GuardedBy("this")
    private int connectCount;

    /** That number for the last link that was lost. */
    private volatile int lostLinkNumber;

    @GuardedBy("this")
    private int slotDrainCount;

    @GuardedBy("this")
    private long holdingSinceNanos;

    public PrimaryLane(ShardContext shard, PrimaryLaneOwner owner, Limits limits) {
        this.shard = shard;
        this.owner = owner;
        this.opener = new PrimaryOpener(shard, fence, lastPrimary, this::failRepeatedWrites);
        this.heldCalls = new HeldCallQueue(new HeldCallLimits(limits), this::tryBypass);
        this.holdingSinceNanos = shard.scheduler.nowNanos();
    }

    /** Changes the state as {@link LaneDecision} says, and carries out its action. Nothing else sets the state. */
    private synchronized Action transition(Event event) {
        LaneDecision decision = LaneDecision.of(state, event);
        if (state == State.OPEN && decision.next() != State.OPEN) {
            open = null;
            heldCalls.hold();
            holdingSinceNanos = shard.scheduler.nowNanos();
        }
        state = decision.next();
        switch (decision.action()) {
            case CONNECT -> connect();
            case RETRY_LATER -> shard.scheduler.schedule(opener.nextRetryDelayNanos(), this::retry);
            case REPAIR -> {
                if (owner.sendRepairs(requireCurrent().link())) {
                    transition(Event.REPAIRED);
                }
            }
            case RELEASE -> {
                PrimaryLink primary = requireCurrent();
                fence.killOldConnections(primary.link());
                proxyRefusals.release();
                heldCalls.addFirst(refusedCalls);
                refusedCalls.clear();
                heldCalls.release(primary::send);
                open = primary;
            }
            case SUSPECT ->
                shard.requestProbe(requireCurrent().link().address, "no response within the socket timeout");
            case RETIRE -> requireCurrent().retire();
            case DROP -> {
                NodeLink link = requireCurrent().link();
                log.info("{} has not responded for several seconds; closing this connection", link);
                link.closeGracefully();
            }
            case PREPARE, NOTHING -> {} // prepare() follows later, since listeners must not run under the lock
        }
        return decision.action();
    }

    /** Ignores the events of a link that the lane does not use. */
    private synchronized void transition(Event event, NodeLink source) {
        if (source == currentLink()) {
            transition(event);
        }
    }

    private PrimaryLink requireCurrent() {
        return Objects.requireNonNull(current);
    }

    private @Nullable NodeLink currentLink() {
        PrimaryLink primary = current;
        return primary == null ? null : primary.link();
    }

    private @Nullable NodeLink openLink() {
        PrimaryLink primary = open;
        return primary == null ? null : primary.link();
    }

    /** Sends the call, or holds it until there is a primary. */
    public void submit(Call call) {
        HeldCallQueue.Outcome outcome = heldCalls.submit(call);
        if (outcome instanceof HeldCallQueue.Outcome.Rejected rejected) {
            refuse(call, "there is no primary, and " + rejected.reason());
        } else if (outcome == HeldCallQueue.Outcome.Accepted.HELD) {
            if (state == State.BACKEND_DOWN || state == State.OPEN) { // it may yet bypass the queue, or be released
                shard.scheduler.schedule(0, () -> bypassOrCount(call));
            } else {
                countHeld(call);
            }
        }
    }

    private void countHeld(Call call) {
        if (!call.isReplicaRead() || !call.replicaRead().wasRerouted()) {
            shard.counters.callsHeld.increment();
        }
    }

    /** Sends the calls of one caller, together if possible. None of them may continue a scan. */
    public void submitAll(List<Call> calls) {
        NodeLink link = openLink();
        if (link == null || !link.sendAll(calls)) {
            calls.forEach(this::submit);
        }
    }

    private synchronized void bypassOrCount(Call call) {
        heldCalls.takeArrivals();
        if (call.isHeld()) {
            countHeld(call);
        }
    }

    /** Sends the call ahead of the held ones if it avoids a proxy's unavailable backend. */
    private boolean tryBypass(Call call) {
        return state == State.BACKEND_DOWN
                && proxyRefusals.tryBypass(call)
                && requireCurrent().send(call);
    }

    /** Fails the call on the timer thread, since the application's callbacks must not run under a lock. */
    private void refuse(Call call, String reason) {
        shard.scheduler.schedule(0, () -> call.refuse(reason));
    }

    /** Removes the matching held calls, in order. Null while there is a link, whose earlier calls may still need a retry. */
    public synchronized @Nullable List<Call> removeHeldIfDisconnected(Predicate<Call> filter) {
        return current == null ? heldCalls.remove(filter) : null;
    }

    /** Removes the matching held calls. Only for calls that may be reordered. */
    public synchronized List<Call> removeHeld(Predicate<Call> filter) {
        return heldCalls.remove(filter);
    }

    /** Forgets held calls that have ended, so that they no longer count against the limits. */
    public synchronized void removeCompleted() {
        heldCalls.removeDone();
    }

    public synchronized void setPrimary(Node node) {
        boolean changed = opener.updateTopologyPrimary(node, currentLink())
                || !node.address().equals(target.address);
        target = new Target(node.address(), shard.isBlockedByIsolation(node.address()));
        transition(changed ? Event.OTHER_PRIMARY : Event.SAME_PRIMARY);
        transition(target.isolated ? Event.PRIMARY_ISOLATED : Event.PRIMARY_NOT_ISOLATED);
        if (lastPrimary.wasDemoted(node.info())) {
            requestPosition(); // so that an idle link notices the demotion before its next write
        }
    }

    /** While no primary is reachable, only the topology watcher tries to connect. It calls {@link #setPrimary} when it finds one. */
    private synchronized void retry() {
        NodeAddress address = target.address;
        if (address != null && shard.isReachablePrimary(address)) {
            transition(Event.RETRY_DUE);
        }
    }

    @GuardedBy("this")
    private void connect() {
        NodeAddress address = Objects.requireNonNull(target.address);
        int number = ++connectCount;
        PrimaryLinkHandler handler = new PrimaryLinkHandler(this, shard, owner, number);
        opener.open(address, handler).whenComplete((link, failure) -> {
            PrimaryLink opened = link == null ? null : new PrimaryLink(link, handler, shard);
            Action action = adopt(number, opened);
            if (action == Action.PREPARE && Thread.holdsLock(this)) { // the link was ready before connect() returned
                shard.scheduler.schedule(0, () -> prepare(Objects.requireNonNull(opened)));
            } else if (action == Action.PREPARE) {
                prepare(Objects.requireNonNull(opened));
            } else if (link != null) {
                link.close();
            }
            if (action == Action.RETRY_LATER) {
                opener.onConnectFailed(address, failure);
            }
        });
    }

    /** Ends an attempt to connect. If the action is PREPARE, the link has become the current one. */
    private synchronized Action adopt(int number, @Nullable PrimaryLink opened) {
        if (number != connectCount) {
            return Action.NOTHING; // the topology has named another primary meanwhile
        }
        Action action = transition(opened == null || opened.link().isDead() ? Event.CONNECT_FAILED : Event.CONNECTED);
        if (action == Action.PREPARE) {
            current = opened;
        }
        return action;
    }

    /** Reports rollbacks and lost writes before the link serves any call. */
    private void prepare(PrimaryLink primary) {
        try {
            LastPrimary.Change change;
            Duration outage;
            synchronized (this) {
                change = lastPrimary.changeTo(primary.link());
                outage = Duration.ofNanos(shard.scheduler.nowNanos() - holdingSinceNanos);
            }
            opener.announce(primary, change, outage, owner);
            // Held messages would reach no subscriber if they went first.
            CompletableFuture<?> ready =
                    holdsAny(Call::isPublish) ? owner.whenResubscribed() : CompletableFuture.completedFuture(null);
            ready.thenRun(() -> onPrepared(primary)).exceptionally(e -> onPrepareFailed(primary, e));
        } catch (Throwable e) {
            onPrepareFailed(primary, e);
        }
    }

    private synchronized boolean holdsAny(Predicate<Call> filter) {
        return heldCalls.stream().anyMatch(filter);
    }

    private synchronized void onPrepared(PrimaryLink primary) {
        transition(target.isolated ? Event.PREPARED_ISOLATED : Event.PREPARED, primary.link());
    }

    /** A bug, but it must not leave the lane without a primary for ever. */
    private static @Nullable Void onPrepareFailed(PrimaryLink primary, Throwable failure) {
        log.error("Cannot start using the new primary {}; reconnecting", primary.link(), failure);
        primary.link().close();
        return null;
    }

    /** Fails the held retries of writes, because the connection that carried their first attempt could not be fenced. */
    private void failRepeatedWrites() {
        String when = "before its connection was lost. Lockstep cannot retry it safely, because the server does not"
                + " allow closing the old connection with CLIENT KILL";
        removeHeld(call -> call.retries().maybeApplied()).forEach(call -> call.abort(when, ""));
    }

    public void onRepairDue() {
        transition(Event.REPAIR_DUE);
    }

    void onLinkLost(NodeLink source, RecoveredCalls recovered) {
        List<Call> stranded;
        synchronized (this) {
            if (recovered.needsFence()) {
                fence.add(source.identity);
            }
            List<Call> toRetry = new ArrayList<>(refusedCalls);
            refusedCalls.clear();
            toRetry.addAll(recovered.toRetry());
            toRetry.forEach(Call::markUnsent);
            shard.counters.callsRetried.add(toRetry.size());
            heldCalls.addFirst(toRetry);
            stranded = isClosed() ? heldCalls.removeAll() : List.of();
            if (source == currentLink()) {
                lastPrimary.onLinkLost(requireCurrent().handler());
                lostLinkNumber = connectCount;
                current = null;
                proxyRefusals.clear();
                opener.onLinkLost(source);
                transition(Event.LINK_LOST);
            }
        }
        recovered.outcomeUnknown().forEach(call -> call.abort("before its connection was lost", ""));
        stranded.forEach(this::forwardOrAbort);
        shard.requestProbe(source.address, "connection lost");
    }

    synchronized void onUnresponsive(NodeLink source, long durationNanos, boolean halfOpen) {
        boolean tooLong = halfOpen || (durationNanos > ShardContext.HALF_OPEN_AFTER_NANOS && slotDrainCount > 0);
        transition(tooLong ? Event.LONG_SILENCE : Event.SILENCE, source);
    }

    void onResponsive(NodeLink source) {
        transition(Event.REPLY, source);
    }

    /** Called when a server that reports no replication ID has become a replica. */
    void onDemoted(NodeLink source) {
        transition(Event.DEMOTED, source);
    }

    /** The server has refused the call because it is no primary, or has answered a read as a replica. */
    void retryAfterDemotion(Call call, @Nullable String error, NodeLink source) {
        synchronized (this) {
            addRefused(call);
            transition(Event.DEMOTED, source);
        }
        shard.requestProbe(source.address, error == null ? "the server reports that it is a replica" : error);
    }

    void onReplicationInfo(NodeLink source, ReplicationInfo info, boolean showsDemotion, long requestedAtNanos) {
        shard.reportIfUnexpected(source.address, info, Role.PRIMARY);
        ReplicationInfo previous;
        synchronized (this) {
            if (source != currentLink()) {
                return;
            }
            if (showsDemotion) {
                // The last reads may have seen the next primary's writes, so replicas must catch up with that primary.
                shard.history.replicaFloor.raise(lastPrimary.addNextPrimaryMark(markBetweenLinks()));
                if (transition(Event.DEMOTED) == Action.RETIRE) {
                    log.info("Shard {}: {} is no longer a primary", shard.name(), source.address);
                }
                return;
            }
            previous = lastPrimary.updateInfo(info);
        }
        owner.onPrimaryInfo(previous, info);
        shard.history.replicaFloor.replaceUnreachableMarks(this::currentMark);
        if (!isIsolated()) {
            shard.history.samples().add(requestedAtNanos, info.position());
        }
    }

    /** Handles a proxy's error about an unavailable backend. Calls are held briefly, so that they keep their order. */
    synchronized void waitForProxy(Call call, String error, NodeLink source) {
        if (refusedCalls.isEmpty()) {
            probeProxyLater(source);
        }
        addRefused(call);
        proxyRefusals.add(call, error);
        transition(Event.PROXY_REFUSAL, source);
    }

    @GuardedBy("this")
    private void addRefused(Call call) {
        call.markUnsent();
        refusedCalls.add(call);
        shard.counters.callsRetried.increment();
    }

    /** Probes the proxy's backends until one is available. The probe's replies follow those of all calls in flight. */
    private void probeProxyLater(NodeLink link) {
        shard.scheduler.schedule(
                PROXY_RETRY_NANOS,
                () -> proxyRefusals.probe(
                        link, keysToProbe(link), () -> onResponsive(link), () -> probeProxyLater(link)));
    }

    private synchronized List<ByteBuffer> keysToProbe(NodeLink link) {
        return link == currentLink()
                ? proxyRefusals.keysToProbe(Stream.concat(refusedCalls.stream(), heldCalls.stream()))
                : List.of();
    }

    void onProxyReply(Call call) {
        proxyRefusals.onBackendReply(call::keys);
    }

    /** A mark that covers everything that the primary has executed. Without a link, it covers what the next primary begins with. */
    public synchronized PositionMark currentMark() {
        return current != null ? requireCurrent().acquireMark() : lastPrimary.addNextPrimaryMark(markBetweenLinks());
    }

    /** As {@link #currentMark}, for the threads of callers. */
    @SuppressWarnings("ReferenceEquality")
    public PositionMark currentMarkWithoutLock() {
        PrimaryLink primary = current;
        PositionMark mark = primary == null ? null : primary.acquireMark();
        if (mark != null && primary == current) {
            return mark;
        }
        PositionMark deferred = markBetweenLinks();
        shard.scheduler.schedule(0, () -> {
            PositionMark actual = currentMark();
            actual.whenResolved(() -> deferred.resolveFrom(actual));
        });
        return deferred;
    }

    /** A mark that covers everything that this process has executed, on any connection; null if another process is the primary. */
    public synchronized @Nullable PositionMark currentMarkOn(String serverId) {
        if (current != null) {
            return serverId.equals(serverId()) ? currentMark() : null;
        }
        return lastPrimary.hasServerId(serverId) ? lastPrimary.addExecutedMark(markBetweenLinks()) : null;
    }

    /** A mark after every mark of the last link, and before every mark of the next. */
    private PositionMark markBetweenLinks() {
        return new PositionMark(lostLinkNumber, Long.MAX_VALUE);
    }

    /** Appends an INFO to every batch for a while, so that marks resolve without delay. */
    public void trackPositionEagerly() {
        ifOpen(PrimaryLinkHandler::trackPositionEagerly);
    }

    /** Sends an INFO now. */
    public void requestPosition() {
        ifOpen(PrimaryLinkHandler::requestPosition);
    }

    private void ifOpen(BiConsumer<PrimaryLinkHandler, NodeLink> action) {
        PrimaryLink primary = open;
        if (primary != null) {
            action.accept(primary.handler(), primary.link());
        }
    }

    public void ping() {
        ifOpen(PrimaryLinkHandler::ping);
    }

    public boolean hasRecentPong() {
        PrimaryLink primary = current;
        return primary != null && primary.handler().hasRecentPong();
    }

    /** Why calls are held, for the message of an exception. */
    public String waitReason() {
        return HoldReason.describe(shard, state, target(), isIsolated(), proxyRefusals.error(), opener.error());
    }

    /** The primary that the topology named last; null before the first. */
    public @Nullable NodeAddress target() {
        return target.address;
    }

    /** Whether {@code holdWhenIsolated} holds calls now, since the primary may have been replaced behind a network partition. */
    public boolean isIsolated() {
        return target.isolated;
    }

    /** The ID of the connected server process; null without a link. */
    public @Nullable String serverId() {
        PrimaryLink primary = current;
        return primary == null ? null : primary.serverId();
    }

    /** Whether calls go to this process now. */
    public boolean isOpenTo(String serverId) {
        PrimaryLink primary = open;
        return primary != null && primary.serverId().equals(serverId);
    }

    /** The primary's address while the lane is open; null otherwise. */
    public @Nullable NodeAddress openAddress() {
        NodeLink link = openLink();
        return link == null ? null : link.address;
    }

    /** The open link; null if there is none, or if refused calls wait for a retry. */
    public synchronized @Nullable NodeLink stableLink() {
        return refusedCalls.isEmpty() ? openLink() : null;
    }

    /** Returns the server ID if an additional connection has reached the same server as the lane's link; null otherwise. */
    public @Nullable String verifyServer(ReachedServer server) {
        NodeLink link = currentLink();
        return link != null && opener.verifySameServer(link, server) ? link.identity.serverId() : null;
    }

    /** Fences another connection to the primary, which has ended with an unanswered write. */
    public void fence(LinkIdentity other) {
        fence.add(other);
        NodeLink link = currentLink(); // a later link fences before it sends calls
        if (link != null) {
            fence.kill(link, other);
        }
    }

    /** Counts the groups of slots that wait to leave the shard. While any waits, an unresponsive link is closed sooner. */
    public synchronized void adjustSlotDrainCount(int delta) {
        slotDrainCount += delta;
    }

    public boolean isClosed() {
        State now = state;
        return now == State.CLOSED || now == State.REMOVED;
    }

    /** @param removingShard whether only the shard ends. Its link may then still answer, and other shards get the held calls */
    public void close(boolean removingShard) {
        List<Call> stranded;
        NodeLink link;
        synchronized (this) {
            transition(removingShard ? Event.REMOVE : Event.CLOSE);
            stranded = removingShard ? List.of() : heldCalls.removeAll();
            heldCalls.release(this::forwardOrRefuse);
            link = currentLink();
        }
        stranded.forEach(this::forwardOrAbort);
        if (link != null && removingShard) {
            link.closeGracefully();
        } else if (link != null) {
            link.close();
        }
    }

    private boolean forwardOrRefuse(Call call) {
        if (state == State.REMOVED) {
            owner.forwardToSlotOwner(call);
        } else {
            refuse(call, "this Lockstep instance is closed");
        }
        return true;
    }

    private void forwardOrAbort(Call call) {
        if (state == State.REMOVED) {
            owner.forwardToSlotOwner(call);
        } else {
            call.abort("before Lockstep was closed", "it was still waiting for a primary");
        }
    }
}
