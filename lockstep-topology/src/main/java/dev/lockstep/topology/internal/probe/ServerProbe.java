package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.Failures;
import dev.lockstep.topology.internal.NameResolver;
import dev.lockstep.topology.internal.PollBudget;
import dev.lockstep.topology.internal.StallAwareTimeout;
import dev.lockstep.topology.internal.connect.AsyncClient;
import dev.lockstep.topology.internal.connect.ConnectionStyle;
import dev.lockstep.topology.internal.connect.ProbeConnection;
import dev.lockstep.topology.internal.connect.Problem;
import io.lettuce.core.api.StatefulConnection;
import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls one server for the topology watcher, on its own connection, one poll at a time. Confined to the watcher's thread; never blocks.
 *
 * <p>A server that is frozen or behind a half-open socket is marked unreachable after the socket timeout, and gets a new connection after
 * the connect timeout. Both use {@link StallAwareTimeout}, which does not count time in which this process is stalled.
 *
 * @param <C> the type of the connection
 * @param <A> the result of one poll
 */
public abstract class ServerProbe<C extends StatefulConnection<String, String>, A>
        implements ProbeConnection.Listener<C> {

    private static final Logger LOG = LoggerFactory.getLogger(ServerProbe.class);

    final NodeAddress address;
    final ProbeContext context;
    /** Holds the connection, reconnects with backoff, and reports both to this probe. */
    public final ProbeConnection<C> connector;

    private final ConnectionStyle style;

    /** The answer to the poll that is under way; null between polls. */
    private @Nullable CompletableFuture<A> pendingPoll;

    private long polledAtNanos;
    /** Whether the pending poll has used half of the socket timeout, so that its timers are running. */
    private boolean slow;

    private long slowSinceNanos;
    private boolean pollRequested;
    private boolean attempted;
    private boolean everReplied;
    private boolean failoverSuspected;
    /** Why the server is unusable; null while it is reachable. */
    private @Nullable Problem problem = Problem.NOT_POLLED;

    ServerProbe(NodeAddress address, ProbeContext context, ConnectionStyle style, Supplier<CompletionStage<C>> opener) {
        this.address = address;
        this.context = context;
        this.style = style;
        this.connector = new ProbeConnection<>(() -> dial(opener), context.executor(), this);
    }

    /** Only the first connection may use a cached DNS entry: any later one means that the server was lost. */
    private CompletionStage<C> dial(Supplier<CompletionStage<C>> opener) {
        if (attempted) {
            NameResolver.invalidate(address, context.nanoClock().getAsLong());
        }
        C replaced = connector.connection();
        InetSocketAddress peer = replaced == null ? null : context.client().peerOf(replaced);
        if (peer != null && isReplica()) { // a redial looks for the primary, which may have another address of the name
            NameResolver.preferNext(address, peer);
        }
        return NameResolver.connectToAnyAddress(
                address, opener, failure -> Problem.of(failure, style).kind() == TopologyException.Kind.UNREACHABLE);
    }

    /**
     * The time of the next connection attempt. A "redial" replaces a working connection, in case its address now leads to another server.
     */
    @Override
    public long nextAttemptNanos(long lastAttemptNanos, int attempts) {
        PollSchedule schedule = context.schedule();
        return schedule.nextPollNanos(
                lastAttemptNanos,
                connector.connection() == null
                        ? dialDelayNanos(attempts, failoverSuspected)
                        : schedule.redialDelayNanos(attempts));
    }

    /** The reconnect delay. It is the maximum if the server rejects this client, for example for a wrong password. */
    long dialDelayNanos(int attempts, boolean failoverSuspected) {
        boolean refused =
                problem != null && problem.permanent() && problem.kind() != TopologyException.Kind.UNREACHABLE;
        return refused
                ? PollBudget.MAX_DIAL_DELAY_NANOS
                : context.schedule().dialDelayNanos(attempts, failoverSuspected);
    }

    boolean isReplica() {
        return false;
    }

    abstract CompletableFuture<A> sendPoll(C connection, long nowNanos, boolean failoverSuspected);

    /** Handles the reply to the latest poll. Must call {@link #markReachable} or {@code markFailed}. */
    abstract void onReply(A reply);

    /** Handles the failure of the latest poll. The connection reports its loss as well, but an error reply arrives only here. */
    void onPollFailure(Throwable cause) {
        markFailed(cause);
    }

    /**
     * Connects or sends a poll if that is due, or checks whether the pending poll is late.
     *
     * @param failoverSuspected whether the data node's shard may be failing over; a cluster node's poll then includes CLUSTER NODES
     * @return the time at which to call again; {@code Long.MAX_VALUE} if no call needs to be scheduled
     */
    public long poll(long nowNanos, long intervalNanos, boolean failoverSuspected) {
        this.failoverSuspected = failoverSuspected;
        long dueNanos = connector.connectIfDue(nowNanos);
        C connection = connector.connection();
        if (connection == null) {
            return dueNanos;
        }
        if (pendingPoll != null) {
            return checkTimeout(pendingPoll, connection, nowNanos);
        }
        long nextPollNanos = context.schedule().nextPollNanos(polledAtNanos, intervalNanos);
        if (pollRequested || nowNanos - nextPollNanos >= 0) {
            polledAtNanos = nowNanos;
            pollRequested = false;
            slow = false;
            CompletableFuture<A> thisPoll = sendPoll(connection, nowNanos, failoverSuspected);
            pendingPoll = thisPoll;
            var _ = thisPoll.whenComplete(
                    (reply, failure) -> runIfStillPending(thisPoll, () -> onPollCompleted(reply, failure)));
            return nowNanos + context.socketTimeoutNanos() / 2;
        }
        // No poll is due yet. The schedule either returns the due time, or runs the callback itself at that time.
        return context.schedule()
                .schedulePoll(nextPollNanos, laterNanos -> poll(laterNanos, intervalNanos, failoverSuspected));
    }

    /**
     * Starts the timers of a slow poll, and returns the time at which to call again. The timers wake the event loop repeatedly, so they
     * start only once the poll has used half of its timeout.
     */
    private long checkTimeout(CompletableFuture<A> thisPoll, C connection, long nowNanos) {
        long slowAtNanos = polledAtNanos + context.socketTimeoutNanos() / 2;
        if (nowNanos < slowAtNanos) {
            return slowAtNanos;
        }
        if (!slow) {
            slow = true;
            slowSinceNanos = nowNanos;
            startTimeouts(thisPoll, connection);
        }
        long stallDeadlineNanos = slowSinceNanos + reconnectAfterNanos() + StallAwareTimeout.MAX_STALL_NANOS;
        if (nowNanos < stallDeadlineNanos) {
            return stallDeadlineNanos;
        }
        dropConnection(); // the event loop seems blocked; a new connection may get a different loop
        return nowNanos;
    }

    private void startTimeouts(CompletableFuture<A> thisPoll, C connection) {
        AsyncClient client = style.sentinel() ? context.sentinelClient() : context.client();
        StallAwareTimeout.Scheduler scheduler = StallAwareTimeout.schedulerOf(client.eventLoopOf(connection));
        Problem timedOut = Problem.temporary(
                        TopologyException.Kind.UNREACHABLE,
                        Message.of(
                                "topology.problem.slow-reply",
                                context.deployment().socketTimeout().toMillis()))
                .withCause(ProblemCause.SLOW_REPLY);
        // After the second half of the socket timeout, mark the server as unreachable. If it still does not reply,
        // drop the connection.
        StallAwareTimeout.start(thisPoll, context.socketTimeoutNanos() / 2, scheduler, () -> {
            runIfStillPending(thisPoll, () -> markFailed(timedOut));
            StallAwareTimeout.start(
                    thisPoll,
                    reconnectAfterNanos() - context.socketTimeoutNanos(),
                    scheduler,
                    () -> runIfStillPending(thisPoll, this::dropConnection));
        });
    }

    private long reconnectAfterNanos() {
        return Math.max(context.connectTimeoutNanos(), 2 * context.socketTimeoutNanos());
    }

    private void dropConnection() {
        LOG.debug("Closing the polling connection to {}: no reply", address);
        connector.drop(new Problem.PollTimeoutException());
    }

    /** Runs the action on the watcher's thread, unless that poll has ended by then. Any thread may call this. */
    @SuppressWarnings("ReferenceEquality") // each poll has its own future
    private void runIfStillPending(CompletableFuture<A> thisPoll, Runnable action) {
        context.executor().execute(() -> {
            if (pendingPoll == thisPoll) {
                action.run();
            }
        });
    }

    private void onPollCompleted(@Nullable A reply, @Nullable Throwable failure) {
        pendingPoll = null;
        if (reply != null) {
            onReply(reply);
        } else {
            onPollFailure(
                    failure == null
                            ? new Failures.ConnectionFailed(Message.of("topology.problem.no-response"), null)
                            : failure);
        }
    }

    void markReachable() {
        if (problem != null) {
            LOG.debug("{} is reachable", address);
        }
        problem = null;
        attempted = true;
        everReplied = true;
        connector.resetBackoff();
    }

    void markFailed(Throwable cause) {
        markFailed(
                everReplied && Problem.isClosedDuringHandshake(cause)
                        ? Problem.CLOSES_NEW_CONNECTIONS
                        : Problem.of(cause, style));
    }

    void markFailed(Problem cause) {
        if (!attempted || problem == null || problem.kind() != cause.kind() || problem.cause() != cause.cause()) {
            // Not the text: an error reply may echo the arguments of AUTH.
            LOG.debug("Polling {} failed (kind {}, cause {})", address, cause.kind(), cause.cause());
        }
        problem = cause.withDnsDetails(address);
        attempted = true;
    }

    /** Makes the next poll due at once. */
    public void pollNow() {
        pollRequested = true;
    }

    /** As {@link #pollNow()} if true. If false, withdraws an earlier request, which the latest poll has served. */
    void setPollRequested(boolean needed) {
        pollRequested = needed;
    }

    /** When the latest poll was sent. */
    long polledAtNanos() {
        return polledAtNanos;
    }

    public NodeAddress address() {
        return address;
    }

    public boolean isReachable() {
        return problem == null;
    }

    /** Whether the server has answered or failed at least once. */
    public boolean wasAttempted() {
        return attempted;
    }

    /** Whether the server has answered at least once. */
    public boolean hasEverReplied() {
        return everReplied;
    }

    public @Nullable Problem problem() {
        return problem;
    }

    @Override
    public void onConnected(C connection) {
        LOG.debug("Opened a polling connection to {}", address);
        pendingPoll = null;
        pollRequested = true;
    }

    @Override
    public void onDisconnected(Throwable cause) {
        pendingPoll = null;
        markFailed(cause);
    }

    public void close() {
        connector.close();
    }
}
