package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Scheduler;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.Patience;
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
 * One connection to one server process, from the moment it may carry calls until it is lost.
 *
 * <p>Any thread may {@link #send}. Everything else happens on the connection's event loop.
 */
public final class NodeLink implements Call.Carrier {
    /* Callers put attempts into the outbox, and the first of them schedules a drain on the event loop. The drain writes all
     * attempts with one flush. Only the event loop writes, so the order on the wire is the order of the outbox, and an INFO at
     * the end of a drain covers everything that was sent before it.
     *
     * When the connection is lost, the link hands the written and the unwritten attempts to its traffic, in order. An attempt
     * that arrives at that moment is either among them or refused. */

    private static final long SWEEP = TimeUnit.MILLISECONDS.toNanos(5);
    /* After a quiet time the link reads before it writes. This process may have stood still while a proxy closed the connection, and a
     * write into such a socket has an unknown outcome. */
    private static final long QUIET = TimeUnit.SECONDS.toNanos(1);

    /** Decides what a link sends along with the calls, and what becomes of the replies. Runs on the link's event loop. */
    public interface Traffic {
        /** Adds the client's own commands to a batch that the link is about to write. */
        void compose(List<Attempt> batch, NodeLink link, long now);

        /** The reply to a call has arrived. It may be an error. */
        void replied(Attempt attempt, Call call, NodeLink link);

        /** The oldest attempt has been unanswered for longer than the socket timeout. Repeated while that lasts. */
        void silent(NodeLink link, long forNanos);

        /** Whether commands wait in the server, so that the link need not notice silence at once. */
        default boolean expectsSilence() {
            return false;
        }

        /** A silent link has answered. */
        void answering(NodeLink link);

        /**
         * The link is lost. Called once.
         *
         * @param open the attempts of calls that have no reply, written or not, in the order of the calls
         */
        void lost(NodeLink link, List<Attempt> open);
    }

    public final NodeAddress address;
    public final LinkIdentity identity;

    /** What the link found when it was opened. */
    public final Landing landing;
    /** The server's first report; null if it shows no history. */
    public final @Nullable ReplicationInfo greeting;

    private final Connection connection;
    private final Traffic traffic;
    private final long socketTimeoutNanos;
    private final Scheduler scheduler;
    private final Outbox outbox = new Outbox();
    private final AtomicBoolean scheduled = new AtomicBoolean();
    private final Runnable drain = this::drain;
    private final AtomicBoolean closing = new AtomicBoolean();
    private volatile boolean dead;

    // Confined to the event loop.
    private final ArrayDeque<Attempt> inFlight = new ArrayDeque<>();
    private final List<Attempt> brokenOff = new ArrayList<>();
    private long lastReadAt;
    private long sweptAt;
    private long silence;
    private boolean sweeping;
    private boolean silent;
    private boolean retiring;
    private long retiresAt;

    NodeLink(
            LinkOpener.Greeted greeted, String process, Traffic traffic, long socketTimeoutNanos, Scheduler scheduler) {
        this.landing = greeted.landing();
        this.address = landing.address();
        this.identity = greeted.as(process);
        this.greeting = landing.standing().info();
        this.connection = greeted.connection();
        this.traffic = traffic;
        this.socketTimeoutNanos = socketTimeoutNanos;
        this.scheduler = scheduler;
        this.lastReadAt = scheduler.now();
        this.sweptAt = lastReadAt;
    }

    /** Sets the connection's hooks. Must come before the first send. */
    void start() {
        run(() -> {
            connection.onRead(() -> lastReadAt = scheduler.now());
            connection.onLoss(this::die);
        });
    }

    /** Queues an attempt of the call; false if the link is lost and has not taken it. */
    public boolean send(Call call) {
        return call.failsIfBlocking(connection) || send(new Attempt(call, this));
    }

    /** Queues one of the client's own commands; false if the link is lost and has not taken it. */
    public boolean send(RedisCommand<?, ?, ?> command, Attempt.Own own) {
        return send(new Attempt(command, this, own));
    }

    private boolean send(Attempt attempt) {
        if (dead || !outbox.add(attempt)) {
            return false;
        }
        wake();
        return true;
    }

    /** Queues the calls of one caller together; false if the link has taken none of them. */
    public boolean sendAll(List<Call> calls) {
        if (dead || calls.get(0).blocksLoopOf(connection)) {
            return false;
        }
        List<Attempt> attempts = new ArrayList<>(calls.size());
        for (int i = 0; i < calls.size(); i++) {
            attempts.add(new Attempt(calls.get(i), this));
        }
        if (!outbox.addAll(attempts)) {
            return false;
        }
        wake();
        return true;
    }

    /** Whether the error is a proxy's own, which says that its server has not answered. */
    public boolean isOfProxy(@Nullable String error) {
        // So twemproxy fails the calls to a server that loads its data. A server, which names its role, means something
        // else by it.
        boolean loading = landing.standing().told() == null && "ERR Invalid argument".equals(error);
        return greeting == null && (loading || ErrorReplies.isNotPassedOn(error) || ErrorReplies.isNotAnswered(error));
    }

    @Override
    public boolean isDead() {
        return dead;
    }

    /** Schedules a drain, even of an empty outbox, so that the traffic can add a command. */
    public void wake() {
        if (!scheduled.get() && scheduled.compareAndSet(false, true)) {
            run(drain);
        }
    }

    /** Runs the action on the event loop, unless the loop has ended with the client. */
    public void run(Runnable action) {
        try {
            connection.execute(action);
        } catch (RejectedExecutionException clientIsClosing) {
            dead = true;
        }
    }

    /** Runs the action on the event loop after a delay. Netty's own timers would spin for half a millisecond before each deadline. */
    public void runIn(long nanos, Runnable action) {
        scheduler.later(nanos, () -> run(action));
    }

    /** Closes the connection without waiting for replies. */
    public void close() {
        if (closing.compareAndSet(false, true)) {
            connection.drop();
        }
    }

    /** Whether this client has closed the connection, and not the other side. */
    public boolean wasClosedHere() {
        return closing.get();
    }

    /** Closes the connection as soon as it has answered everything or falls silent. */
    public void retire() {
        retire(0, false);
    }

    /**
     * Closes the connection as soon as it has answered everything, or is silent after a grace period.
     *
     * @param alive whether the node has just answered elsewhere. If so, the period begins now, and otherwise at the last reply
     */
    public void retire(long graceNanos, boolean alive) {
        run(() -> {
            long now = scheduler.now();
            retiring = true;
            retiresAt = (alive ? now : lastReadAt) + graceNanos;
            if (inFlight.isEmpty() || (silent && now - retiresAt >= 0)) {
                close();
            }
        });
    }

    private void drain() {
        long now = scheduler.now();
        if (inFlight.isEmpty() && now - lastReadAt > QUIET) {
            lastReadAt = now;
            connection.afterReading(drain);
            return;
        }
        scheduled.set(false);
        if (dead) {
            return;
        }
        List<Attempt> sending = new ArrayList<>();
        outbox.takeAll(sending);
        if (greeting == null) {
            sending.forEach(NodeLink::refuseIfDurable);
        }
        sending.removeIf(attempt -> attempt.call != null && !attempt.call.send(address));
        traffic.compose(sending, this, now);
        if (sending.isEmpty()) {
            return;
        }
        for (int i = 0; i < sending.size(); i++) {
            Attempt attempt = sending.get(i);
            attempt.sentAt = now;
            inFlight.add(attempt);
        }
        write(sending);
        sweepSoon();
    }

    private static void refuseIfDurable(Attempt attempt) {
        if (attempt.call != null) {
            attempt.call.failsIfDurable();
        }
    }

    private void write(List<Attempt> sending) {
        WriteBatch batch = new WriteBatch(connection);
        for (Attempt attempt : sending) {
            batch.add(attempt, attempt.length());
        }
        batch.flush();
    }

    /** @param wanted false if the attempt was abandoned before its reply came */
    void replied(Attempt attempt, boolean wanted) {
        takeOff(attempt);
        if (silent) {
            silent = false;
            traffic.answering(this);
        }
        if (wanted && attempt.own != null) {
            attempt.own.answered(attempt);
        } else if (wanted && attempt.call != null) {
            traffic.replied(attempt, attempt.call, this);
        }
        if (retiring && inFlight.isEmpty()) {
            close();
        }
    }

    /** Lettuce has failed the attempt, and is about to report the loss of the socket. */
    void failed(Attempt attempt) {
        takeOff(attempt);
        brokenOff.add(attempt);
    }

    private void takeOff(Attempt attempt) {
        if (inFlight.peekFirst() == attempt) {
            inFlight.pollFirst();
        } else {
            inFlight.remove(attempt);
        }
    }

    private void die() {
        dead = true;
        List<Attempt> open = new ArrayList<>(brokenOff);
        open.addAll(abandonAll());
        brokenOff.clear();
        inFlight.clear();
        List<Attempt> unsent = new ArrayList<>();
        outbox.close(unsent);
        open.addAll(unsent);
        List<Attempt.Own> owners = new ArrayList<>();
        open.removeIf(attempt -> attempt.own != null && owners.add(attempt.own));
        try {
            traffic.lost(this, open);
        } finally {
            owners.forEach(Attempt.Own::lost);
        }
    }

    private void sweepSoon() {
        if (!sweeping && !inFlight.isEmpty()) {
            sweeping = true;
            runIn(traffic.expectsSilence() ? Patience.STEP : SWEEP, this::sweep);
        }
    }

    private void sweep() {
        sweeping = false;
        Attempt oldest = inFlight.peekFirst();
        if (oldest == null || dead) {
            silence = 0;
            return;
        }
        long now = scheduler.now();
        // A long reply that is still coming in is no silence.
        long age = Math.min(now - oldest.sentAt, now - lastReadAt);
        // Nor is a stall of this process, which delays the sweep.
        silence = Math.min(age, silence + Math.min(now - sweptAt, Patience.STEP));
        sweptAt = now;
        if (silence > socketTimeoutNanos) {
            silent = true;
            traffic.silent(this, silence);
            if (retiring && now - retiresAt >= 0) {
                close();
            }
        }
        sweepSoon();
    }

    /** Gives up the attempts that are written and unanswered, and returns them, oldest first. */
    public List<Attempt> abandonAll() {
        return abandon(attempt -> true);
    }

    /** As {@link #abandonAll}, for the attempts that match. */
    public List<Attempt> abandon(Predicate<Attempt> which) {
        List<Attempt> given = new ArrayList<>(inFlight);
        given.removeIf(attempt -> attempt.isDone() || !which.test(attempt));
        given.forEach(Attempt::abandon);
        return given;
    }

    /** The calls that are written, and whose callers still wait, oldest first. */
    public List<Call> unanswered() {
        List<Call> calls = new ArrayList<>();
        for (Attempt attempt : inFlight) {
            if (attempt.call != null && !attempt.call.isDone()) {
                calls.add(attempt.call);
            }
        }
        return calls;
    }

    public boolean hasOnlyEndedCalls() {
        return !inFlight.isEmpty()
                && inFlight.stream().allMatch(attempt -> attempt.call == null || attempt.call.isDone());
    }

    @Override
    public String toString() {
        LinkIdentity.Handle handle = identity.handle();
        return address + (handle == null ? "" : " (connection " + handle.id() + ")");
    }
}
