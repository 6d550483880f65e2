package dev.lockstep.client.internal.primary;

import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallFailures;
import dev.lockstep.client.internal.call.CallRetries;
import dev.lockstep.client.internal.call.WitnessCommand;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.LinkMarks.Demand;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.protocol.CommandType;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the shared link to a primary: processes its replies, detects a demotion, and learns the replication position of each command.
 *
 * <p>Each command gets the current mark, a placeholder for its position. An {@code INFO replication} at the end of a batch resolves that
 * mark and begins the next. An endpoint without a replication ID, such as a proxy, gets no such INFO; its marks record only a reply's time.
 *
 * <p><b>States.</b> The server counts as the primary until an error or an INFO shows that it is {@link #demoted}, which is final. From then
 * on, reads and rejected calls go back to the lane for the next primary, and executed writes still complete. Independently, the current
 * mark is UNUSED, LAZY or URGENT, which decides how soon an INFO follows: never, within 500 ms, or within 5 ms.
 *
 * <p><b>Threads.</b> The callbacks run on the link's event loop. Other threads only acquire the mark or request an INFO or PING, which the
 * event loop sends with its next batch.
 *
 * <p><b>When the link is lost,</b> replies that waited for an INFO are delivered without a replication ID, and the lane gets the unanswered
 * calls. The handler is not used again, except that the lane resolves its remaining marks once it has the next link.
 */
final class PrimaryLinkHandler implements NodeLink.Handler, Attempt.Callback {

    private static final Logger log = LoggerFactory.getLogger(PrimaryLinkHandler.class);
    private static final long PONG_VALIDITY_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** Owns this link. It queues calls and reconnects when the primary is unavailable. */
    private final PrimaryLane lane;

    private final ShardContext shard;
    /** The shard's router, which completes calls and follows redirects. */
    private final PrimaryLaneOwner owner;
    /** Delays the reply to a {@code WitnessCommand}, which returns the replication ID with its result, until an INFO shows that ID. */
    private final HistoryCheck historyCheck;

    private final HalfOpenCheck halfOpenCheck;
    private final PausedWriteCheck pausedWrites;
    private final LinkMarks marks;
    private final long connectionNumber;

    /** Orders the marks of an endpoint without a replication ID. */
    private final AtomicLong replySequence = new AtomicLong();

    private volatile boolean pingRequested;
    private volatile @Nullable Long pongAtNanos;
    private boolean refusalLogged;

    /** Whether the server has shown on this link that it is no longer the primary. */
    private boolean demoted;

    /** The server's last position as a primary. */
    private @Nullable Position lastPosition;

    /**
     * Must be created before its connection.
     *
     * @param connectionNumber greater than that of every earlier link of the lane
     */
    PrimaryLinkHandler(PrimaryLane lane, ShardContext shard, PrimaryLaneOwner owner, long connectionNumber) {
        this.lane = lane;
        this.shard = shard;
        this.owner = owner;
        this.halfOpenCheck = new HalfOpenCheck(shard);
        this.pausedWrites = new PausedWriteCheck(shard);
        this.connectionNumber = connectionNumber;
        long nowNanos = shard.scheduler.nowNanos();
        this.marks = new LinkMarks(connectionNumber, nowNanos);
        this.historyCheck = new HistoryCheck(nowNanos - LinkMarks.MAX_URGENT_DELAY_NANOS);
    }

    /** A mark that covers all that this primary has executed until now, on any connection. */
    PositionMark acquireMark(NodeLink link) {
        if (link.initialReplicationInfo == null) {
            PositionMark resolved = new PositionMark(connectionNumber, replySequence.incrementAndGet());
            resolved.resolve(null, shard.scheduler.nowNanos());
            return resolved;
        }
        PositionMark mark = marks.current();
        if (marks.raiseDemand(Demand.URGENT)) { // otherwise an INFO is due already
            link.scheduleDrain();
        }
        return mark;
    }

    /** Asks for the position with every batch, for a while. */
    void trackPositionEagerly(NodeLink link) {
        marks.trackEagerly(shard.scheduler.nowNanos());
        link.scheduleDrain();
    }

    /** Asks for the position now, even if nothing was sent since the last INFO. */
    void requestPosition(NodeLink link) {
        marks.requestInfo();
        link.scheduleDrain();
    }

    void ping(NodeLink link) {
        pingRequested = true;
        link.scheduleDrain();
    }

    boolean hasRecentPong() {
        Long lastPongNanos = pongAtNanos;
        return lastPongNanos != null && shard.scheduler.nowNanos() - lastPongNanos < PONG_VALIDITY_NANOS;
    }

    /** Asks for the position now if anything was sent since the last INFO, because the link will carry no further call. */
    void requestFinalPosition(NodeLink link) {
        if (marks.demand() != Demand.UNUSED) {
            requestPosition(link);
        }
    }

    boolean hasUnresolvedMarks() {
        return marks.hasUnresolved();
    }

    /** See {@link LinkMarks#resolveAll}. */
    boolean resolveAllMarks(@Nullable Position position) {
        return marks.resolveAll(position, lastPosition, shard.scheduler.nowNanos());
    }

    @Override
    public void beforeWrite(List<Attempt> batch, NodeLink link, long nowNanos) {
        ReplicationInfo initialInfo = link.initialReplicationInfo;
        if (lastPosition == null && initialInfo != null) { // the first batch
            historyCheck.initialize(initialInfo);
            lastPosition = initialInfo.position();
        }
        Demand batchDemand = prepareAttempts(batch, link, nowNanos);
        if (initialInfo != null) {
            marks.raiseDemand(batchDemand);
            if (marks.onBatch(batch.size(), link, nowNanos)) {
                batch.add(Attempt.info(link, this));
            }
        } else if (marks.takeInfoRequest()) {
            appendRoleCheck(batch, link);
        }
        if (pingRequested) { // after the INFO, since it needs no position
            pingRequested = false;
            appendPing(batch, link);
        }
    }

    /** Gives each attempt the current mark, and inserts {@code ASKING} where needed. Returns the batch's demand for that mark. */
    private Demand prepareAttempts(List<Attempt> batch, NodeLink link, long nowNanos) {
        PositionMark mark = marks.current();
        boolean urgent = false;
        for (int i = 0; i < batch.size(); i++) {
            Attempt attempt = batch.get(i);
            attempt.mark = mark;
            Call call = attempt.call;
            urgent |= call == null || needsPosition(call);
            if (call == null) {
                continue;
            }
            if (link.initialReplicationInfo != null && needsInfoAtOnce(call, nowNanos)) {
                marks.requestInfo();
            }
            if (call.needsAsking()) {
                batch.add(i++, new Attempt(InternalCommands.text(CommandType.ASKING), link, Attempt.IGNORE_REPLY));
            }
        }
        return urgent ? Demand.URGENT : batch.isEmpty() ? Demand.UNUSED : Demand.LAZY;
    }

    /** Whether the client must soon learn the position at which the primary has executed the call. */
    private static boolean needsPosition(Call call) {
        return call.policy.floors().tracksPositions()
                || call.isDurable()
                || call.command instanceof WitnessCommand<?, ?, ?>
                || (call.isWrite() && call.policy.repair() != RepairPolicy.IGNORE);
    }

    /**
     * True for a write that waits for replicas, for a command that returns the replication ID, and for a script that may touch any key: a
     * crash before its position is known would stop all replica reads of its session.
     */
    private boolean needsInfoAtOnce(Call call, long nowNanos) {
        return call.isDurable()
                || (call.buckets.isAll() && call.policy.floors().tracksPositions())
                || (call.command instanceof WitnessCommand<?, ?, ?> command
                        && historyCheck.needsInfo(command, nowNanos));
    }

    /** An endpoint that reports no replication ID may still report that it has become a replica. */
    private void appendRoleCheck(List<Attempt> batch, NodeLink link) {
        if (link.reachedServer.standing().reportedRole() != null) {
            batch.add(Attempt.info(link, reply -> {
                if (reply.replicationState().role() != Role.PRIMARY) {
                    demoted = true;
                    lane.onDemoted(link);
                }
            }));
        }
    }

    private void appendPing(List<Attempt> batch, NodeLink link) {
        batch.add(new Attempt(InternalCommands.text(CommandType.PING), link, reply -> {
            String error = reply.error();
            boolean alive = error == null || ErrorReplies.isUnsupportedOrDenied(error);
            pongAtNanos = alive ? shard.scheduler.nowNanos() : null;
        }));
    }

    @Override
    public void onCallReply(Attempt attempt, Call call, NodeLink link) {
        String error = attempt.error();
        Redirect redirect = shard.parseRedirect(error, link.address);
        ReplyKind kind = classify(attempt, call, error, redirect);
        demoted |= kind == ReplyKind.NOT_PRIMARY;
        if (kind.needsNextPrimary(demoted, call.traits.isRead())) {
            lane.retryAfterDemotion(call, error, link);
        } else if (redirect != null) {
            onRedirect(call, redirect, attempt);
        } else if (link.initialReplicationInfo == null) {
            onReplyWithoutPosition(attempt, call, error, link);
        } else if (!(call.command instanceof WitnessCommand<?, ?, ?> command)
                || historyCheck.tryComplete(command, attempt, shard.scheduler.nowNanos())) {
            owner.completeCall(attempt, call);
        } else if (!marks.isInfoInFlight()) {
            requestPosition(link); // the reply waits for an INFO, since the caller needs the replication ID
        }
    }

    private ReplyKind classify(Attempt attempt, Call call, @Nullable String error, @Nullable Redirect redirect) {
        if (shard.awaitsPrimaryAfter(error, attempt.link.address)) {
            return ReplyKind.NOT_PRIMARY;
        }
        if (redirect == null) {
            return error == null || call.mayHaveWritten(attempt.replyError()) ? ReplyKind.EXECUTED : ReplyKind.REJECTED;
        }
        if (redirect.kind() != Redirect.Kind.MOVED) {
            return ReplyKind.REJECTED;
        }
        NodeAddress slotOwner = redirect.node();
        if (slotOwner != null && owner.hasNode(slotOwner)) {
            return ReplyKind.NOT_PRIMARY;
        }
        return attempt.link.address.equals(lane.target()) ? ReplyKind.REJECTED : ReplyKind.MOVED_BY_REPLACED_PRIMARY;
    }

    private void onReplyWithoutPosition(Attempt attempt, Call call, @Nullable String error, NodeLink link) {
        if (error == null || !link.isProxyError(error)) {
            attempt.mark = acquireMark(link);
            lane.onProxyReply(call);
            owner.completeCall(attempt, call);
        } else if (CallRetries.isAllowedAfterProxyError(call, error)) {
            lane.waitForProxy(call, error, link);
        } else {
            call.fail(CallFailures.unansweredBehindProxy(call, link.address, error));
        }
    }

    private void completeAll(List<Attempt> deliverable) {
        deliverable.forEach(attempt -> owner.completeCall(attempt, Objects.requireNonNull(attempt.call)));
    }

    private void onRedirect(Call call, Redirect redirect, Attempt attempt) {
        if (call.command instanceof WitnessCommand<?, ?, ?> command && redirect.isSlotMigrating()) {
            command.markSlotMigrating();
            attempt.deliver();
            return;
        }
        call.markUnsent();
        PositionMark mark = attempt.mark;
        if (redirect.kind() == Redirect.Kind.ASK && mark != null) {
            // The key has migrated. Raise the lowest position that the session may read from, so that a lagging
            // replica that still has the key does not answer.
            call.floor(shard.history).raise(call.buckets, mark);
        }
        owner.onRedirect(call, redirect);
    }

    /** The reply to an INFO has arrived. */
    @Override
    public void onReply(Attempt attempt) {
        PositionMark mark = marks.takeOldestSent();
        Position position = null;
        List<Attempt> deliverable = List.of();
        try {
            ReplicationInfo info = attempt.replicationInfo();
            deliverable = historyCheck.onInfo(info, attempt.sentAtNanos);
            if (info == null) {
                logRefusal(attempt);
            } else {
                boolean showsDemotion = LastPrimary.wasDemoted(lastPosition, info);
                demoted |= showsDemotion;
                position = demoted ? LastPrimary.finalPositionAsPrimary(lastPosition, info) : info.position();
                lastPosition = demoted ? lastPosition : position;
                lane.onReplicationInfo(attempt.link, info, showsDemotion, attempt.sentAtNanos);
            }
        } finally {
            mark.resolve(position, shard.scheduler.nowNanos());
            completeAll(deliverable);
        }
    }

    private void logRefusal(Attempt attempt) {
        if (!refusalLogged) {
            refusalLogged = true;
            log.warn(
                    "{} does not report its replication offset ({}). All reads go to the primary, and every failover"
                            + " is assumed to have lost writes. If this is a permission error, grant the user +info",
                    attempt.link,
                    attempt.error());
        }
    }

    @Override
    public void onUnresponsive(NodeLink link, long durationNanos) {
        pausedWrites.onUnresponsive(link, durationNanos);
        lane.onUnresponsive(link, durationNanos, halfOpenCheck.isHalfOpen(link, durationNanos));
        owner.onPrimaryUnavailable(link);
    }

    @Override
    public void onResponsive(NodeLink link) {
        halfOpenCheck.reset();
        pausedWrites.onResponsive();
        lane.onResponsive(link);
    }

    /** The lane resolves the remaining marks when it has its next link. */
    @Override
    public void onLinkLost(NodeLink link, List<Attempt> pending) {
        halfOpenCheck.reset();
        completeAll(historyCheck.onLinkLost());
        pausedWrites.recover(link, pending, recovered -> {
            lane.onLinkLost(link, recovered);
            owner.onPrimaryUnavailable(link);
        });
    }
}
