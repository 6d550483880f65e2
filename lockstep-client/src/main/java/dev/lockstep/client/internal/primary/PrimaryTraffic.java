package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Witnessed;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.protocol.CommandType;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The traffic on one link to a primary. It learns the position of the replies by appending an {@code INFO replication} to batches.
 *
 * <p>Confined to the link's event loop, except for the methods that ask for positions and for {@link #settleAll}.
 */
final class PrimaryTraffic implements NodeLink.Traffic, Attempt.Own {
    /* One INFO costs the server as much as ten GETs, so not every batch gets one. A batch gets an INFO:
     *
     *   - after 1 ms and 32 commands, so that a crash hides at most a millisecond of a busy session;
     *   - after 4 ms, however few the commands;
     *   - always with a script, if sessions may read from replicas: a crash before its position is known would stop all their reads;
     *   - always while sessions read from replicas, since they need the positions at once.
     *
     * If no further batch comes, the INFO follows alone within 5 ms. A timer of 1 ms would cost a single caller a tenth of its speed.
     *
     * All this only while a call needs its position (Call.needsPosition). After other calls, an INFO follows within 500 ms. An endpoint
     * without a history gets none, and each of its marks only has the time of the reply. */

    private static final Logger log = LoggerFactory.getLogger(PrimaryTraffic.class);
    private static final long BUSY_INTERVAL = TimeUnit.MILLISECONDS.toNanos(1);
    private static final int BUSY_COMMANDS = 32;
    private static final long QUIET_INTERVAL = TimeUnit.MILLISECONDS.toNanos(4);
    private static final long FOLLOWS_WITHIN = TimeUnit.MILLISECONDS.toNanos(5);
    private static final long LAZY_INTERVAL = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long PONG_COUNTS = TimeUnit.SECONDS.toNanos(2);
    private static final long EAGER = TimeUnit.MILLISECONDS.toNanos(100);

    private final PrimaryLane lane;
    private final ShardContext shard;
    private final PrimaryLaneOwner owner;
    private final HistoryCheck histories;
    private final HalfOpenCheck halfOpen;

    /** The marks whose INFO is on its way. */
    private final ArrayDeque<Asked> asked = new ArrayDeque<>();

    /** @param needed whether a call needs the position */
    private record Asked(Mark mark, boolean needed) {}

    private final long epoch;
    private final AtomicLong replies = new AtomicLong();

    private volatile Mark current;
    private volatile long eagerUntil;
    private volatile boolean touched;
    private volatile boolean needed;
    private volatile boolean forced;
    private volatile boolean pingWanted;
    private volatile @Nullable Long pongAt;
    private boolean lazyTimerSet;
    private boolean timerSet;
    private long lastInfoAt;
    private int sinceInfo;
    private boolean refusalLogged;
    private boolean demoted;

    /** The server's last position as a primary. */
    private @Nullable Position lastPosition;

    /**
     * Must be created before its connection.
     *
     * @param epoch greater than that of every earlier link of the lane
     */
    PrimaryTraffic(PrimaryLane lane, ShardContext shard, PrimaryLaneOwner owner, long epoch) {
        this.lane = lane;
        this.shard = shard;
        this.owner = owner;
        this.halfOpen = new HalfOpenCheck(shard);
        this.epoch = epoch;
        this.current = new Mark(epoch, 0);
        this.eagerUntil = shard.scheduler.now();
        this.lastInfoAt = eagerUntil - FOLLOWS_WITHIN;
        this.histories = new HistoryCheck(lastInfoAt);
    }

    /** A mark that covers all that this primary has executed until now, on any connection. */
    Mark now(NodeLink link) {
        if (link.greeting == null) {
            Mark passed = new Mark(epoch, replies.incrementAndGet());
            passed.settle(null, shard.scheduler.now());
            return passed;
        }
        Mark mark = current;
        if (!needed || !touched) { // otherwise an INFO is due already
            needed = true;
            touched = true;
            link.wake();
        }
        return mark;
    }

    /** Asks for the position with every batch, for a while. */
    void demand(NodeLink link) {
        eagerUntil = shard.scheduler.now() + EAGER;
        link.wake();
    }

    /** Asks for the position now, even if nothing was sent since the last INFO. */
    void sample(NodeLink link) {
        forced = true;
        link.wake();
    }

    void ping(NodeLink link) {
        pingWanted = true;
        link.wake();
    }

    boolean answersPings() {
        Long at = pongAt;
        return at != null && shard.scheduler.now() - at < PONG_COUNTS;
    }

    /** Asks for the position now if anything was sent since the last INFO, because the link will carry no further call. */
    void askLastPosition(NodeLink link) {
        if (touched) {
            sample(link);
        }
    }

    /** Whether the server may have executed commands on this link whose position it has not reported. */
    boolean hasOpenMarks() {
        return touched || !asked.isEmpty();
    }

    /**
     * Settles the open marks of the lost link, with a position that covers them if one is known.
     *
     * <p>Otherwise they count as lost. But that would report a rollback after nearly every crash to a client whose reads need no
     * position. Their marks get the last known position, which may be too low. Returns whether that has happened.
     */
    boolean settleAll(@Nullable Position position) {
        long now = shard.scheduler.now();
        boolean tooLow = false;
        boolean anyNeeded = false;
        asked.add(new Asked(current, needed));
        for (Asked open = asked.poll(); open != null; open = asked.poll()) {
            anyNeeded |= open.needed;
            boolean guessed = position == null && !anyNeeded;
            tooLow |= guessed && (touched || !asked.isEmpty());
            open.mark.settle(guessed ? lastPosition : position, now);
        }
        return tooLow;
    }

    @Override
    public void compose(List<Attempt> batch, NodeLink link, long now) {
        addPosition(batch, link, now);
        if (pingWanted) { // afterwards, since it needs no position
            pingWanted = false;
            batch.add(new Attempt(OwnCommand.text(CommandType.PING), link, reply -> {
                String error = reply.error();
                boolean serves = error == null || ErrorReplies.isForbidden(error);
                pongAt = serves ? shard.scheduler.now() : null;
            }));
        }
    }

    private void addPosition(List<Attempt> batch, NodeLink link, long now) {
        Mark mark = current;
        ReplicationInfo greeting = link.greeting;
        histories.begin(greeting);
        if (lastPosition == null && greeting != null) {
            lastPosition = greeting.position();
        }
        boolean needs = false;
        for (int i = 0; i < batch.size(); i++) {
            Attempt attempt = batch.get(i);
            attempt.mark = mark;
            Call call = attempt.call;
            needs |= call == null || call.needsPosition();
            if (call == null) {
                continue;
            }
            forced |= greeting != null
                    && (call.isDurable()
                            || call.raisesAllFloors()
                            || (call.command instanceof Witnessed<?, ?, ?> command
                                    && histories.needsReport(command, now)));
            if (call.asking) {
                batch.add(i++, new Attempt(OwnCommand.text(CommandType.ASKING), link, Attempt.NOBODY));
            }
        }
        if (greeting == null) {
            askForRole(batch, link);
            return;
        }
        if (!batch.isEmpty()) {
            touched = true;
            sinceInfo += batch.size();
        }
        if (needs) {
            needed = true;
        }
        if (!touched && !forced) {
            return;
        }
        boolean soon = needed;
        if (forced || (soon ? isDue(now - lastInfoAt) : now - lastInfoAt >= LAZY_INTERVAL) || now - eagerUntil < 0) {
            lastInfoAt = now;
            sinceInfo = 0;
            forced = false;
            touched = false;
            needed = false;
            current = mark.next();
            asked.add(new Asked(mark, soon));
            batch.add(Attempt.info(link, this));
        } else if (soon && !timerSet) {
            timerSet = true;
            link.runIn(lastInfoAt + FOLLOWS_WITHIN - now, () -> {
                timerSet = false;
                link.wake();
            });
        } else if (!soon && !lazyTimerSet) {
            lazyTimerSet = true;
            link.runIn(lastInfoAt + LAZY_INTERVAL - now, () -> {
                lazyTimerSet = false;
                link.wake();
            });
        }
    }

    /** An endpoint without a history may still say that it has become a replica. */
    private void askForRole(List<Attempt> batch, NodeLink link) {
        if (forced && link.landing.standing().told() != null) {
            batch.add(Attempt.info(link, reply -> {
                if (reply.standing().role() != Role.PRIMARY) {
                    demoted = true;
                    lane.demoted(link);
                }
            }));
        }
        forced = false;
    }

    private boolean isDue(long sinceLast) {
        return sinceLast >= QUIET_INTERVAL || (sinceLast >= BUSY_INTERVAL && sinceInfo >= BUSY_COMMANDS);
    }

    @Override
    public void replied(Attempt attempt, Call call, NodeLink link) {
        String error = attempt.error();
        Redirect redirect = shard.redirect(error, link.address);
        boolean deposed = redirect != null
                && redirect.kind() == Redirect.Kind.MOVED
                && redirect.node() != null
                && owner.has(redirect.node());
        demoted |= deposed || Redirect.isOfNoPrimary(error);
        // A demoted node answers reads as a replica. Such a reply may be old, and would overtake the refused writes.
        // A write that was not rejected has run all the same, even a script that then failed.
        boolean rejected = error != null
                && (redirect != null || Redirect.isOfNoPrimary(error) || !call.mayHaveWritten(attempt.replyError()));
        if (demoted && (rejected || call.traits.isRead())) {
            lane.takeBack(call, error, link);
        } else if (redirect != null) {
            redirected(call, redirect, attempt);
        } else if (link.greeting == null) {
            answerWithoutHistory(attempt, call, error, link);
        } else if (!(call.command instanceof Witnessed<?, ?, ?> command)
                || histories.answered(command, attempt, shard.scheduler.now())) {
            owner.answer(attempt, call);
        } else if (asked.isEmpty()) {
            sample(link);
        }
    }

    private void answerWithoutHistory(Attempt attempt, Call call, @Nullable String error, NodeLink link) {
        if (error == null || !link.isOfProxy(error)) {
            attempt.mark = now(link);
            lane.answeredWithoutHistory(call);
            owner.answer(attempt, call);
        } else if (call.mayWaitAfter(error)) {
            lane.waitForProxy(call, error, link);
        } else {
            call.failAtProxy(link.address, error);
        }
    }

    private void answer(List<Attempt> witnessed) {
        witnessed.forEach(attempt -> owner.answer(attempt, Objects.requireNonNull(attempt.call)));
    }

    private void redirected(Call call, Redirect redirect, Attempt attempt) {
        if (call.command instanceof Witnessed<?, ?, ?> command && redirect.isUnderWay()) {
            command.slotMoves();
            attempt.deliver();
            return;
        }
        call.takeBack();
        Mark mark = attempt.mark;
        if (redirect.kind() == Redirect.Kind.ASK && mark != null) {
            // The key has left this shard. A replica that still has it must not answer the session.
            call.floor(shard.history).raise(call.buckets, mark);
        }
        owner.redirected(call, redirect);
    }

    /** The reply to an INFO has arrived. */
    @Override
    public void answered(Attempt attempt) {
        Asked open = asked.poll();
        Position position = null;
        List<Attempt> witnessed = List.of();
        try {
            ReplicationInfo info = attempt.replicationInfo();
            witnessed = histories.reported(info, attempt.sentAt);
            if (info == null) {
                logRefusal(attempt);
            } else {
                boolean showsDemotion = wasDemoted(lastPosition, info);
                demoted |= showsDemotion;
                position = demoted ? end(lastPosition, info) : info.position();
                lastPosition = demoted ? lastPosition : position;
                lane.reported(attempt.link, info, showsDemotion, attempt.sentAt);
            }
        } finally {
            if (open != null) {
                open.mark.settle(position, shard.scheduler.now());
            }
            answer(witnessed);
        }
    }

    /**
     * Where a demoted node ended as a primary; null if its report does not show that.
     *
     * <p>Until the node follows another primary, it reports that position itself. After a partial resynchronisation, it reports its own
     * history as the parent. After a full one, the position is gone.
     *
     * @param last the node's last position as a primary
     */
    static @Nullable Position end(@Nullable Position last, ReplicationInfo info) {
        if (last == null || info.role() != Role.REPLICA) {
            return null;
        }
        long end = info.offsetIn(last.history());
        return end > 0 && end >= last.offset() ? new Position(last.history(), end) : null;
    }

    /**
     * Whether a node is a replica now, or has followed another primary and was then promoted again. A full resynchronisation may
     * have replaced what it had executed, so its present position does not cover that.
     *
     * @param last the node's last position as a primary
     */
    static boolean wasDemoted(@Nullable Position last, ReplicationInfo info) {
        String parent = info.parentHistory();
        return info.role() != Role.PRIMARY
                || (last != null
                        && parent != null
                        && !last.history().equals(parent)
                        && !last.history().equals(info.position().history()));
    }

    private void logRefusal(Attempt attempt) {
        if (!refusalLogged) {
            refusalLogged = true;
            log.warn(
                    "{} does not report its replication offset ({}): reads go to the primary, and"
                            + " rollbacks are reported at every failover. Grant the user +info",
                    attempt.link,
                    attempt.error());
        }
    }

    @Override
    public void silent(NodeLink link, long forNanos) {
        lane.silent(link, forNanos, halfOpen.isDropped(link, forNanos));
        owner.primaryUnavailable(link);
    }

    @Override
    public void answering(NodeLink link) {
        halfOpen.end();
        lane.answering(link);
    }

    /** The lane settles the open marks when it has its next link. */
    @Override
    public void lost(NodeLink link, List<Attempt> open) {
        halfOpen.end();
        answer(histories.lost());
        lane.lost(link, this, open);
        owner.primaryUnavailable(link);
    }
}
