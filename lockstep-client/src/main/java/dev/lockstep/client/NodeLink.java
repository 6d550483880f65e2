package dev.lockstep.client;

import dev.lockstep.client.lettuce.LentLoop;
import dev.lockstep.client.lettuce.NodeConnection;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * One connection to one process, from the moment it may carry calls to its loss.
 *
 * <p>Any thread may {@link #send}; all else happens on the connection's event loop.
 */
final class NodeLink {
    /* Callers put attempts into the outbox; whoever finds it unscheduled has the event loop drain it. What gathered until
     * then is written together, with one flush. A lone caller's command takes the same one hop to the event loop that
     * Lettuce itself would make. Draining on the event loop only, and never writing from elsewhere, keeps the order on the
     * wire the order of the outbox, so that an INFO at the end of a drain covers all that was sent before it.
     *
     * After the loss, what had been written is given to the traffic's owner in order, as unanswered, and what had not,
     * as unsent. What comes while it is lost is either found there or refused. */

    private static final long SWEEP_MILLIS = 5;
    private static final int MESSAGE_BYTES = 64 << 10;

    /** What flows over a link, and who decides about it. Called on the link's event loop. */
    interface Traffic {
        /** Before {@code batch} is written: adds what shall ride along. */
        void compose(List<Attempt> batch, NodeLink link, long now);

        /** A reply, perhaps an error, has been decoded. */
        void replied(Attempt attempt, NodeLink link);

        /** The oldest attempt is unanswered for longer than the socket timeout; repeated while that lasts. */
        void silent(NodeLink link, long forNanos);

        /** It answers again after having been called silent. */
        void answering(NodeLink link);

        /** It is lost, and what was on it is given back, in the order of the calls. Once. */
        void lost(NodeLink link, List<Attempt> unanswered, List<Attempt> unsent);
    }

    final NodeAddress address;
    final LinkIdentity identity;
    /** What the process said of its replication when the link was made. */
    final ReplicationInfo greeting;

    private final NodeConnection connection;
    private final EventLoop eventLoop;
    private final Traffic traffic;
    private final long socketTimeoutNanos;
    private final ScheduledExecutorService timer;
    private final Outbox outbox = new Outbox();
    private final AtomicBoolean scheduled = new AtomicBoolean();
    private final LentLoop.Chore drain = this::drain;
    private final AtomicBoolean closing = new AtomicBoolean();
    private volatile boolean dead;
    private final @Nullable LoneCallers callers;
    private final @Nullable LentLoop loop; // the event loop, if callers may run it

    // Confined to the event loop.
    private final ArrayDeque<Attempt> inFlight = new ArrayDeque<>();
    private final List<Attempt> brokenOff = new ArrayList<>();
    private long lastReadAt;
    private boolean sweeping;
    private boolean silent;
    private boolean retiring;
    private long retiresAt;
    private int calls; // in flight; counted only if callers may run the event loop

    /** @param callers null unless callers may run event loops */
    NodeLink(
            NodeAddress address,
            LinkOpener.Made made,
            Traffic traffic,
            long socketTimeoutNanos,
            ScheduledExecutorService timer,
            @Nullable LoneCallers callers) {
        this.address = address;
        this.identity = made.identity();
        this.greeting = made.greeting();
        this.connection = made.connection();
        this.eventLoop = connection.eventLoop();
        this.traffic = traffic;
        this.socketTimeoutNanos = socketTimeoutNanos;
        this.timer = timer;
        this.callers = callers;
        this.loop = callers == null ? null : LentLoop.of(eventLoop);
        this.lastReadAt = System.nanoTime();
    }

    /** Arms the hooks; to be called once, before the first send. */
    void start() {
        run(() -> {
            connection.onRead(() -> lastReadAt = System.nanoTime());
            connection.onLoss(this::die);
        });
    }

    /** Queues the attempt; false if the link is lost and the attempt certainly not taken. */
    boolean send(Attempt attempt) {
        Call call = attempt.call;
        if (call != null && call.endsItself(eventLoop)) {
            return true;
        }
        if (dead || !outbox.add(attempt)) {
            return false;
        }
        if (call == null || call.lone == null || !call.lone.isLeftToCaller(this)) {
            wake();
        }
        return true;
    }

    /** Whether a caller who waits may expect to run the event loop. */
    boolean isLent() {
        return loop != null && loop.isLent();
    }

    /** The caller of what lies in the outbox sends it and runs the event loop until it is answered, unless others need that. */
    void sendByCaller(LoneCall call) {
        if (loop == null || !call.run(loop, drain)) {
            wake();
        }
    }

    /** Queues the attempts of one caller together; false if none was taken. */
    boolean sendAll(List<Attempt> attempts) {
        Call first = attempts.get(0).call;
        if (dead || (first != null && first.wouldEndItself(eventLoop)) || !outbox.addAll(attempts)) {
            return false;
        }
        wake();
        return true;
    }

    boolean isDead() {
        return dead;
    }

    /** Has the outbox drained soon, even when it is empty, so that something can ride along. */
    void wake() {
        if (!scheduled.get() && scheduled.compareAndSet(false, true)) {
            run(drain);
        }
    }

    /** Runs {@code action} on the event loop, or not at all when the loop is gone with the whole client. */
    void run(Runnable action) {
        try {
            eventLoop.execute(action);
        } catch (RejectedExecutionException clientIsClosing) {
            dead = true;
        }
    }

    /** Runs {@code action} on the event loop, after a while. */
    void runIn(long micros, Runnable action) {
        try {
            // Not the event loop's own timer: Netty's NIO loop spins for the last half millisecond before each
            // deadline.
            timer.schedule(() -> runAside(action), micros, TimeUnit.MICROSECONDS);
        } catch (RejectedExecutionException clientIsClosing) {
            dead = true;
        }
    }

    private void runAside(Runnable action) {
        if (callers == null || loop == null) {
            run(action);
            return;
        }
        try {
            callers.aside(loop, action);
        } catch (RejectedExecutionException clientIsClosing) {
            dead = true;
        }
    }

    /** Closes the connection now; what is unanswered stays so. */
    void close() {
        if (closing.compareAndSet(false, true)) {
            connection.drop();
        }
    }

    /** Closes the connection as soon as everything is answered, or it falls silent. */
    void retire() {
        retire(0, false);
    }

    /**
     * Closes the connection as soon as everything is answered, or it has been silent for a while.
     *
     * @param graceNanos how long silence is borne
     * @param alive whether the node has just answered elsewhere: then the time counts from now, else from the last answer here
     */
    void retire(long graceNanos, boolean alive) {
        run(() -> {
            long now = System.nanoTime();
            retiring = true;
            retiresAt = (alive ? now : lastReadAt) + graceNanos;
            if (inFlight.isEmpty() || (silent && now - retiresAt >= 0)) {
                close();
            }
        });
    }

    private void drain() {
        scheduled.set(false);
        if (dead) {
            return;
        }
        long now = System.nanoTime();
        List<Attempt> sending = new ArrayList<>();
        outbox.takeAll(sending);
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
        if (loop != null) {
            count(sending, loop);
        }
        write(sending);
        sweepSoon();
    }

    private void count(List<Attempt> sending, LentLoop on) {
        int more = 0;
        Thread waiter = null;
        for (int i = 0; i < sending.size(); i++) {
            Call call = sending.get(i).call;
            if (call != null) {
                more++;
                waiter = more > 1 || call.lone == null ? null : call.lone.caller();
            }
        }
        calls += more;
        on.wrote(more, waiter);
    }

    private void uncount(int less) {
        if (loop != null && less > 0) {
            calls -= less;
            loop.ended(less);
        }
    }

    /** Writes all with one flush, as messages of a moderate size, since each takes one buffer. */
    private void write(List<Attempt> sending) {
        int from = 0;
        int bytes = 0;
        for (int i = 0; i < sending.size(); i++) {
            bytes += sending.get(i).length();
            if (bytes > MESSAGE_BYTES) {
                connection.writeTogether(sending.subList(from, i + 1), bytes);
                from = i + 1;
                bytes = 0;
            }
        }
        if (from < sending.size()) {
            connection.writeTogether(sending.subList(from, sending.size()), bytes);
        }
        connection.flush();
    }

    /** From {@link Attempt#complete}: {@code wanted} is false when it was abandoned meanwhile. */
    void replied(Attempt attempt, boolean wanted) {
        takeOff(attempt);
        if (silent) {
            silent = false;
            traffic.answering(this);
        }
        if (wanted) {
            Attempt.Own own = attempt.own();
            if (own != null) {
                own.answered(attempt, this);
            } else {
                traffic.replied(attempt, this);
            }
        }
        if (retiring && inFlight.isEmpty()) {
            close();
        }
    }

    /** From Lettuce: this attempt failed with the socket. */
    void failed(Attempt attempt) {
        takeOff(attempt);
        brokenOff.add(attempt); // the loss of the socket is about to be told
    }

    private void takeOff(Attempt attempt) {
        boolean found = true;
        if (inFlight.peekFirst() == attempt) {
            inFlight.pollFirst();
        } else {
            found = inFlight.remove(attempt);
        }
        if (found && attempt.call != null) {
            uncount(1);
        }
    }

    private void die() {
        dead = true;
        uncount(calls);
        inFlight.removeIf(Attempt::isDone);
        inFlight.forEach(Attempt::abandon);
        List<Attempt> unanswered = new ArrayList<>(brokenOff);
        unanswered.addAll(inFlight);
        brokenOff.clear();
        inFlight.clear();
        List<Attempt> unsent = new ArrayList<>();
        outbox.close(unsent);
        List<Attempt.Own> owners = new ArrayList<>();
        takeOwn(unanswered, owners);
        takeOwn(unsent, owners);
        try {
            traffic.lost(this, unanswered, unsent);
        } finally {
            owners.forEach(Attempt.Own::lost);
        }
    }

    private static void takeOwn(List<Attempt> attempts, List<Attempt.Own> owners) {
        attempts.removeIf(attempt -> {
            Attempt.Own own = attempt.own();
            return own != null && owners.add(own);
        });
    }

    private void sweepSoon() {
        if (!sweeping && !inFlight.isEmpty()) {
            sweeping = true;
            runIn(TimeUnit.MILLISECONDS.toMicros(SWEEP_MILLIS), this::sweep);
        }
    }

    private void sweep() {
        sweeping = false;
        Attempt oldest = inFlight.peekFirst();
        if (oldest == null || dead) {
            return;
        }
        long now = System.nanoTime();
        long age =
                Math.min(now - oldest.sentAt, now - lastReadAt); // a long reply that is still coming in is no silence
        if (age > socketTimeoutNanos) {
            silent = true;
            traffic.silent(this, age);
            if (retiring && now - retiresAt >= 0) {
                close();
            }
        }
        sweepSoon();
    }

    /** Gives up on the attempts that are written and not answered, and returns them, oldest first. */
    List<Attempt> abandonAll() {
        List<Attempt> given = new ArrayList<>(inFlight);
        given.removeIf(Attempt::isDone);
        given.forEach(Attempt::abandon);
        return given;
    }

    boolean hasOnlyEndedCalls() {
        return !inFlight.isEmpty()
                && inFlight.stream().allMatch(attempt -> attempt.call == null || attempt.call.isDone());
    }

    @Override
    public String toString() {
        return address + " (connection " + identity.connectionId() + ")";
    }
}
