package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.Patience;
import dev.lockstep.topology.internal.PollBudget;
import dev.lockstep.topology.internal.ProblemText;
import dev.lockstep.topology.internal.connect.AsyncClient;
import dev.lockstep.topology.internal.connect.ConnectionStyle;
import dev.lockstep.topology.internal.connect.FreshNames;
import dev.lockstep.topology.internal.connect.ProbeConnection;
import dev.lockstep.topology.internal.connect.Problem;
import io.lettuce.core.api.StatefulConnection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls one server on its own connection, one poll at a time. {@code C} is the type of the connection, {@code A} that of an answer.
 *
 * <p>Belongs to the watcher's thread and never waits. A server that is frozen or behind a half-open socket is marked unreachable
 * after the socket timeout, and gets a new connection after the connect timeout. Both are counted with {@link Patience}.
 */
public abstract class ServerProbe<C extends StatefulConnection<String, String>, A>
        implements ProbeConnection.Events<C> {

    private static final Logger LOG = LoggerFactory.getLogger(ServerProbe.class);

    final NodeAddress address;
    final ProbeContext context;
    public final ProbeConnection<C> link;
    private final ConnectionStyle style;

    /** The answer to the poll that is under way; null between polls. */
    private @Nullable CompletableFuture<A> poll;

    private long polledAt;
    private boolean slow;
    private long slowSince;
    private boolean pollNow;
    private boolean tried;
    private boolean heard;
    private boolean urgent;
    private @Nullable Problem problem = Problem.late(Node.NOT_ASKED);

    ServerProbe(NodeAddress address, ProbeContext context, ConnectionStyle style, Supplier<CompletionStage<C>> opener) {
        this.address = address;
        this.context = context;
        this.style = style;
        this.link = new ProbeConnection<>(() -> dial(opener), context.owner(), this);
    }

    /** Only the first connection may take the address from a cache: any later one has the reason that a server was lost. */
    private CompletionStage<C> dial(Supplier<CompletionStage<C>> opener) {
        if (tried) {
            FreshNames.forget(address, context.clock().getAsLong());
        }
        return opener.get();
    }

    @Override
    public long nextAttempt(long last, int attempts) {
        Pace pace = context.pace();
        return pace.nextPoll(
                last, link.connection() == null ? dialPause(attempts, urgent) : pace.redialPause(attempts));
    }

    long dialPause(int attempts, boolean urgent) {
        boolean refused = problem != null && problem.lasting() && problem.kind() != TopologyException.Kind.UNREACHABLE;
        return refused ? PollBudget.LONGEST_DIAL_PAUSE : context.pace().dialPause(attempts, urgent);
    }

    /** Sends the commands of one poll. */
    abstract CompletableFuture<A> ask(C connection, long now, boolean urgent);

    /** Takes the answer to the latest poll, and calls {@link #succeeded} or {@code failed}. */
    abstract void answered(A answer);

    /** Takes the failure of the latest poll. The connection reports its loss as well, but an error reply arrives only here. */
    void unanswered(Throwable why) {
        failed(why);
    }

    /**
     * Sends a poll that is due, or checks whether the present one is late. Returns when to call again.
     *
     * @param urgent whether the shard of a data node may be failing over, so that its slot map is wanted too
     */
    public long duty(long now, long interval, boolean urgent) {
        this.urgent = urgent;
        long due = link.duty(now);
        C connection = link.connection();
        if (connection == null) {
            return due;
        }
        if (poll != null) {
            return checkDelay(poll, connection, now);
        }
        long next = context.pace().nextPoll(polledAt, interval);
        if (pollNow || now - next >= 0) {
            polledAt = now;
            pollNow = false;
            slow = false;
            CompletableFuture<A> mine = ask(connection, now, urgent);
            poll = mine;
            CompletableFuture<A> unused =
                    mine.whenComplete((answer, failure) -> whileUnderWay(mine, () -> ended(answer, failure)));
            return now + context.socketTimeout() / 2;
        }
        return context.pace().rest(next, later -> duty(later, interval, urgent));
    }

    /** Counting costs the event loop wake-ups, so it begins only for a poll that has used half of its time. */
    private long checkDelay(CompletableFuture<A> mine, C connection, long now) {
        long slowAt = polledAt + context.socketTimeout() / 2;
        if (now < slowAt) {
            return slowAt;
        }
        if (!slow) {
            slow = true;
            slowSince = now;
            countSilence(mine, connection);
        }
        long blockedAt = slowSince + hopelessAfter() + Patience.LONGEST_STALL;
        if (now < blockedAt) {
            return blockedAt;
        }
        giveUp(); // the next connection may get another event loop
        return now;
    }

    private void countSilence(CompletableFuture<A> mine, C connection) {
        AsyncClient client = style.sentinel() ? context.sentinelClient() : context.client();
        Patience.Reader reader = Patience.on(client.eventLoopOf(connection));
        Problem late = new Problem(
                TopologyException.Kind.UNREACHABLE,
                ProblemText.NO_ANSWER_WITHIN
                        + context.deployment().socketTimeout().toMillis() + " ms",
                false,
                ProblemCause.SLOW_REPLY);
        Patience.expect(mine, context.socketTimeout() / 2, reader, () -> {
            whileUnderWay(mine, () -> failed(late));
            Patience.expect(
                    mine, hopelessAfter() - context.socketTimeout(), reader, () -> whileUnderWay(mine, this::giveUp));
        });
    }

    private long hopelessAfter() {
        return Math.max(context.connectTimeout(), 2 * context.socketTimeout());
    }

    private void giveUp() {
        LOG.debug("Closing the polling connection to {}: no reply", address);
        link.drop(new Problem.PollTimeoutException());
    }

    /** Runs the action on the watcher's thread, unless that poll has ended by then. Any thread may call this. */
    @SuppressWarnings("ReferenceEquality") // each poll has its own future
    private void whileUnderWay(CompletableFuture<A> mine, Runnable action) {
        context.owner().execute(() -> {
            if (poll == mine) {
                action.run();
            }
        });
    }

    private void ended(@Nullable A answer, @Nullable Throwable failure) {
        poll = null;
        if (answer != null) {
            answered(answer);
        } else {
            unanswered(failure == null ? new IllegalStateException("no answer") : failure);
        }
    }

    void succeeded() {
        if (problem != null) {
            LOG.debug("{} is reachable", address);
        }
        problem = null;
        tried = true;
        heard = true;
        link.healthy();
    }

    void failed(Throwable why) {
        failed(heard && Problem.isClosing(why) ? Problem.CLOSING : Problem.of(why, style));
    }

    void failed(Problem why) {
        if (!tried || problem == null || problem.kind() != why.kind() || problem.cause() != why.cause()) {
            // Not the text: an error reply may echo the arguments of AUTH.
            LOG.debug("{} is unusable: {}, {}", address, why.kind(), why.cause());
        }
        problem = why;
        tried = true;
    }

    /** Makes the next poll due at once. */
    public void pollNow() {
        pollNow = true;
    }

    /** As {@link #pollNow()} if true. If false, withdraws an earlier request, which the latest poll has served. */
    void pollNowOnlyIf(boolean needed) {
        pollNow = needed;
    }

    /** When the latest poll was sent. */
    long polledAt() {
        return polledAt;
    }

    public NodeAddress address() {
        return address;
    }

    public boolean reachable() {
        return problem == null;
    }

    /** Whether the server has answered or failed at least once. */
    public boolean tried() {
        return tried;
    }

    /** Whether the server has answered at least once. */
    public boolean heard() {
        return heard;
    }

    public @Nullable Problem problem() {
        return problem;
    }

    @Override
    public void up(C connection) {
        LOG.debug("Opened a polling connection to {}", address);
        poll = null;
        pollNow = true;
    }

    @Override
    public void down(Throwable why) {
        poll = null;
        failed(why);
    }

    public void close() {
        link.close();
    }
}
