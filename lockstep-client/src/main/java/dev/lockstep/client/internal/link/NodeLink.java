package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallFailures;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Scheduler;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.StallAwareTimeout;
import io.lettuce.core.protocol.RedisCommand;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One connection to one server process, from its handshake until it is lost; it never reconnects. It batches attempts, detects an
 * unresponsive server, and passes replies to its {@link Handler}.
 *
 * <p>Any thread may {@link #send}. Everything else happens on the connection's event loop.
 */
public final class NodeLink implements Call.QueuingLink {
    /* Callers put attempts into the outbox, and the first of them schedules a drain on the event loop. The drain writes all attempts with
     * one flush. Only the event loop writes, so the order on the wire is the order of the outbox, and an INFO at the end of a drain covers
     * everything sent before it.
     *
     * When the connection is lost, the written and unwritten attempts go to the handler, in order. An attempt that arrives at that moment
     * is either among them or refused. */

    private static final long TIMEOUT_CHECK_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);
    /* After this idle time, the link polls its socket before writing, to notice a closed connection. A proxy may have closed it while the
     * JVM was paused, and a command written to such a socket would have an unknown outcome. */
    private static final long IDLE_THRESHOLD_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Decides what a link sends along with the calls, and what becomes of the replies. Runs on the link's event loop. */
    public interface Handler {
        /** Adds the client's own commands to a batch that the link is about to write. */
        void beforeWrite(List<Attempt> batch, NodeLink link, long nowNanos);

        /** The reply to a call has arrived. It may be an error. */
        void onCallReply(Attempt attempt, Call call, NodeLink link);

        /** The oldest attempt has been unanswered for longer than the socket timeout. Repeated while that lasts. */
        void onUnresponsive(NodeLink link, long durationNanos);

        /** Whether long waits for a reply are normal, as for blocking commands. The link then checks its timeout less often. */
        default boolean expectsSilence() {
            return false;
        }

        /** An unresponsive link has replied again. */
        void onResponsive(NodeLink link);

        /**
         * The link is lost. Called once.
         *
         * @param unanswered the attempts of calls that have no reply, written or not, in the order of the calls
         */
        void onLinkLost(NodeLink link, List<Attempt> unanswered);
    }

    public final NodeAddress address;
    /** Identifies the server process, and this connection for a {@code CLIENT KILL}. */
    public final LinkIdentity identity;

    /** The server as the handshake identified it. */
    public final ReachedServer reachedServer;
    /** From the handshake; null if the endpoint reports no replication ID, as with a proxy. */
    public final @Nullable ReplicationInfo initialReplicationInfo;

    private final Connection connection;
    private final Handler handler;
    private final long socketTimeoutNanos;
    private final Scheduler scheduler;
    private final Outbox outbox = new Outbox();
    private final AtomicBoolean drainScheduled = new AtomicBoolean();
    private final Runnable drainTask = this::drain;
    private final AtomicBoolean closing = new AtomicBoolean();
    private volatile boolean dead;

    // Confined to the event loop.
    private final ArrayDeque<Attempt> inFlight = new ArrayDeque<>();
    private final List<Attempt> failedAttempts = new ArrayList<>();
    private long lastReadAtNanos;
    private long checkedAtNanos;
    private long unresponsiveNanos;
    private boolean timeoutCheckScheduled;
    private boolean unresponsive;
    private boolean closeRequested;
    private long closeDeadlineNanos;

    NodeLink(
            LinkOpener.Handshake handshake,
            String serverId,
            Handler handler,
            long socketTimeoutNanos,
            Scheduler scheduler) {
        this.reachedServer = handshake.reachedServer();
        this.address = reachedServer.address();
        this.identity = handshake.toIdentity(serverId);
        this.initialReplicationInfo = reachedServer.standing().info();
        this.connection = handshake.connection();
        this.handler = handler;
        this.socketTimeoutNanos = socketTimeoutNanos;
        this.scheduler = scheduler;
        this.lastReadAtNanos = scheduler.nowNanos();
        this.checkedAtNanos = lastReadAtNanos;
    }

    /** Sets the connection's hooks. Must come before the first send. */
    void start() {
        execute(() -> {
            connection.onRead(() -> lastReadAtNanos = scheduler.nowNanos());
            connection.onLoss(this::onDisconnected);
        });
    }

    /** Queues an attempt of the call; false if the link is lost and has not taken it. */
    public boolean send(Call call) {
        return call.failIfWouldDeadlock(connection) || send(new Attempt(call, this));
    }

    /** Queues one of the client's own commands; false if the link is lost and has not taken it. */
    public boolean send(RedisCommand<?, ?, ?> command, Attempt.Callback callback) {
        return send(new Attempt(command, this, callback));
    }

    private boolean send(Attempt attempt) {
        if (dead || !outbox.add(attempt)) {
            return false;
        }
        scheduleDrain();
        return true;
    }

    /** Queues the calls of one caller together; false if the link has taken none of them. */
    public boolean sendAll(List<Call> calls) {
        if (dead || calls.getFirst().blocksEventLoopOf(connection)) {
            return false;
        }
        List<Attempt> attempts = new ArrayList<>(calls.size());
        for (int i = 0; i < calls.size(); i++) {
            attempts.add(new Attempt(calls.get(i), this));
        }
        if (!outbox.addAll(attempts)) {
            return false;
        }
        scheduleDrain();
        return true;
    }

    /** Whether the error is a proxy's own, which says that its server has not answered. */
    public boolean isProxyError(@Nullable String error) {
        // twemproxy, which reports no role, returns this error while its backend is loading. From a real server it
        // means something else.
        boolean loading = reachedServer.standing().reportedRole() == null && "ERR Invalid argument".equals(error);
        return initialReplicationInfo == null
                && (loading || ErrorReplies.isNotForwarded(error) || ErrorReplies.isUpstreamFailure(error));
    }

    @Override
    public boolean isDead() {
        return dead;
    }

    /** Schedules a drain, even of an empty outbox, so that the handler can add a command. */
    public void scheduleDrain() {
        if (!drainScheduled.get() && drainScheduled.compareAndSet(false, true)) {
            execute(drainTask);
        }
    }

    /** Runs the action on the event loop, unless the loop has ended with the client. */
    public void execute(Runnable action) {
        try {
            connection.execute(action);
        } catch (RejectedExecutionException clientIsClosing) {
            dead = true;
        }
    }

    /** Runs the action on the event loop after a delay. Netty's own timers would spin for half a millisecond before each deadline. */
    public void schedule(long delayNanos, Runnable action) {
        scheduler.schedule(delayNanos, () -> execute(action));
    }

    /** Closes the connection without waiting for replies. */
    public void close() {
        if (closing.compareAndSet(false, true)) {
            connection.drop();
        }
    }

    /** Whether this client has closed the connection, and not the other side. */
    public boolean wasClosedLocally() {
        return closing.get();
    }

    /** Whether the other side has closed the connection in order, so that all that it had sent has arrived. Only for the event loop. */
    public boolean wasClosedByServer() {
        return connection.wasClosedByPeer();
    }

    /** When bytes last arrived. Only for the event loop. */
    public long lastReadAtNanos() {
        return lastReadAtNanos;
    }

    /** Closes the connection as soon as all replies have arrived or it becomes unresponsive. */
    public void closeGracefully() {
        closeGracefully(0, false);
    }

    /**
     * Closes the connection as soon as all replies have arrived, or it is unresponsive after a grace period.
     *
     * @param alive whether the node has just replied on another connection. If so, the period starts now, and otherwise at the last reply
     */
    public void closeGracefully(long graceNanos, boolean alive) {
        execute(() -> {
            long nowNanos = scheduler.nowNanos();
            closeRequested = true;
            closeDeadlineNanos = (alive ? nowNanos : lastReadAtNanos) + graceNanos;
            if (inFlight.isEmpty() || (unresponsive && nowNanos - closeDeadlineNanos >= 0)) {
                close();
            }
        });
    }

    private void drain() {
        long nowNanos = scheduler.nowNanos();
        if (inFlight.isEmpty() && nowNanos - lastReadAtNanos > IDLE_THRESHOLD_NANOS) {
            lastReadAtNanos = nowNanos;
            connection.afterReading(drainTask);
            return;
        }
        drainScheduled.set(false);
        if (dead) {
            return;
        }
        List<Attempt> attempts = new ArrayList<>();
        outbox.takeAll(attempts);
        if (initialReplicationInfo == null) {
            // Without replication offsets, writes that need confirmation by replicas cannot be served.
            attempts.forEach(NodeLink::refuseIfDurable);
        }
        // Drops the calls that have ended meanwhile, for example by a timeout.
        attempts.removeIf(attempt -> attempt.call != null && !attempt.call.markSent(address));
        handler.beforeWrite(attempts, this, nowNanos);
        if (attempts.isEmpty()) {
            return;
        }
        for (int i = 0; i < attempts.size(); i++) {
            Attempt attempt = attempts.get(i);
            attempt.sentAtNanos = nowNanos;
            inFlight.add(attempt);
        }
        write(attempts);
        scheduleTimeoutCheck();
    }

    private static void refuseIfDurable(Attempt attempt) {
        Call call = attempt.call;
        if (call != null && call.isDurable() && call.isWrite()) {
            call.fail(CallFailures.durabilityUnsupported(call));
        }
    }

    private void write(List<Attempt> attempts) {
        WriteBatch batch = new WriteBatch(connection);
        for (Attempt attempt : attempts) {
            batch.add(attempt, attempt.length());
        }
        batch.flush();
    }

    /** @param stillAwaited false if the attempt was abandoned before its reply came */
    void onReply(Attempt attempt, boolean stillAwaited) {
        removeInFlight(attempt);
        if (unresponsive) {
            unresponsive = false;
            handler.onResponsive(this);
        }
        if (stillAwaited && attempt.callback != null) {
            attempt.callback.onReply(attempt);
        } else if (stillAwaited && attempt.call != null) {
            handler.onCallReply(attempt, attempt.call, this);
        }
        if (closeRequested && inFlight.isEmpty()) {
            close();
        }
    }

    /** Lettuce has failed the attempt, and is about to report the loss of the socket. */
    void onAttemptFailed(Attempt attempt) {
        removeInFlight(attempt);
        failedAttempts.add(attempt);
    }

    private void removeInFlight(Attempt attempt) {
        if (inFlight.peekFirst() == attempt) {
            inFlight.pollFirst();
        } else {
            inFlight.remove(attempt);
        }
    }

    private void onDisconnected() {
        dead = true;
        List<Attempt> unanswered = new ArrayList<>(failedAttempts);
        unanswered.addAll(abandonAll());
        failedAttempts.clear();
        inFlight.clear();
        List<Attempt> unsent = new ArrayList<>();
        outbox.close(unsent);
        unanswered.addAll(unsent);
        List<Attempt.Callback> callbacks = new ArrayList<>();
        // Separate the internal commands, which have callbacks, from the application's calls.
        unanswered.removeIf(attempt -> attempt.callback != null && callbacks.add(attempt.callback));
        try {
            handler.onLinkLost(this, unanswered);
        } finally {
            callbacks.forEach(Attempt.Callback::onConnectionLost);
        }
    }

    private void scheduleTimeoutCheck() {
        if (!timeoutCheckScheduled && !inFlight.isEmpty()) {
            timeoutCheckScheduled = true;
            schedule(
                    handler.expectsSilence() ? StallAwareTimeout.STEP_NANOS : TIMEOUT_CHECK_INTERVAL_NANOS,
                    this::checkTimeout);
        }
    }

    private void checkTimeout() {
        timeoutCheckScheduled = false;
        Attempt oldest = inFlight.peekFirst();
        if (oldest == null || dead) {
            unresponsiveNanos = 0;
            return;
        }
        long nowNanos = scheduler.nowNanos();
        // A long reply that is still arriving does not count as unresponsive.
        long waitedNanos = Math.min(nowNanos - oldest.sentAtNanos, nowNanos - lastReadAtNanos);
        // Each check adds a capped amount, so that a pause of this JVM does not count either.
        unresponsiveNanos = Math.min(
                waitedNanos, unresponsiveNanos + Math.min(nowNanos - checkedAtNanos, StallAwareTimeout.STEP_NANOS));
        checkedAtNanos = nowNanos;
        if (unresponsiveNanos > socketTimeoutNanos) {
            unresponsive = true;
            handler.onUnresponsive(this, unresponsiveNanos);
            if (closeRequested && nowNanos - closeDeadlineNanos >= 0) {
                close();
            }
        }
        scheduleTimeoutCheck();
    }

    /** Gives up the attempts that are written and unanswered, and returns them, oldest first. */
    public List<Attempt> abandonAll() {
        return abandon(_ -> true);
    }

    /** As {@link #abandonAll}, for the attempts that match. */
    public List<Attempt> abandon(Predicate<Attempt> filter) {
        List<Attempt> abandoned = new ArrayList<>(inFlight);
        abandoned.removeIf(attempt -> attempt.isDone() || !filter.test(attempt));
        abandoned.forEach(Attempt::abandon);
        return abandoned;
    }

    /** The calls that are written, and whose callers still wait, oldest first. */
    public List<Call> unansweredCalls() {
        List<Call> calls = new ArrayList<>();
        for (Attempt attempt : inFlight) {
            if (attempt.call != null && !attempt.call.isDone()) {
                calls.add(attempt.call);
            }
        }
        return calls;
    }

    /** Whether replies are outstanding, but no application call waits for any of them. */
    public boolean hasOnlyEndedCalls() {
        return !inFlight.isEmpty()
                && inFlight.stream().allMatch(attempt -> attempt.call == null || attempt.call.isDone());
    }

    @Override
    public String toString() {
        LinkIdentity.KillFilter killFilter = identity.killFilter();
        return address + (killFilter == null ? "" : " (connection " + killFilter.id() + ")");
    }
}
