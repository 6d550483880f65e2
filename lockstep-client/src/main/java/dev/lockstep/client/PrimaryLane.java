package dev.lockstep.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The way to a shard's primary: one shared connection, and the calls that are held while there is none.
 *
 * <p>Thread-safe. Sends calls in the order they came, also those that were held, given back or repeated.
 */
final class PrimaryLane {
    /* States, all but OPEN under this object's lock:
     *
     *   OPEN        calls go straight to the link            -> SILENT     no answer in the socket timeout
     *                                                        -> RETIRING   another primary, or "I am a replica"
     *                                                        -> ABSENT     connection lost
     *   SILENT      calls are held, the link stays           -> OPEN       it answers
     *                                                        -> RETIRING   another primary; half-open for too long
     *                                                        -> ABSENT     connection lost
     *   RETIRING    calls are held until the old link has    -> ABSENT
     *               answered all, or is closed
     *   ABSENT      calls are held, the next link is made    -> OPEN       role verified, old connections fenced
     *
     * Holding a call instead of writing it to a silent primary costs nothing if the primary was only slow, and turns an
     * unknown outcome into a certain retry if it was dead. What was written and not answered goes back to the head of the
     * queue if that is safe, so that call order survives; if not, its outcome is unknown and the caller is told. */

    private static final Logger log = LoggerFactory.getLogger(PrimaryLane.class);
    static final long HALF_OPEN_AFTER = TimeUnit.SECONDS.toNanos(2);
    private static final long LAST_WORDS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long FIRST_RETRY_MILLIS = 2;
    private static final long LAST_RETRY_MILLIS = 100;

    private enum State {
        OPEN,
        SILENT,
        RETIRING,
        ABSENT
    }

    private final ShardRoute shard;
    private final Fence fence = new Fence();
    private final HeldCalls held;

    private volatile @Nullable NodeLink open;
    private volatile @Nullable PrimaryTenure tenure; // of link

    // Written under the lock, and read without it for texts only.
    private volatile State state = State.ABSENT;
    private volatile @Nullable NodeAddress target;
    private volatile String problem = "";

    @GuardedBy("this")
    private @Nullable NodeLink link;

    @GuardedBy("this")
    private final Succession succession = new Succession();

    @GuardedBy("this")
    private final List<Call> takenBack = new ArrayList<>();

    @GuardedBy("this")
    private @Nullable NodeAddress openingTo;

    @GuardedBy("this")
    private int openings;

    @GuardedBy("this")
    private int evacuations;

    @GuardedBy("this")
    private boolean closed;

    @GuardedBy("this")
    private long absentSince = System.nanoTime();

    @GuardedBy("this")
    private long retryMillis = FIRST_RETRY_MILLIS;

    PrimaryLane(ShardRoute shard, HeldCalls held) {
        this.shard = shard;
        this.held = held;
    }

    /** Sends the call, or holds it until there is a primary to send it to. */
    void submit(Call call) {
        NodeLink now = open;
        if (now == null || !sendOn(now, call)) {
            hold(call);
        }
    }

    /** Sends the calls of one caller together, as far as that is possible. None of them belongs to one process only. */
    void submitAll(List<Call> calls) {
        NodeLink now = open;
        if (now != null) {
            List<Attempt> attempts = new ArrayList<>(calls.size());
            for (int i = 0; i < calls.size(); i++) {
                attempts.add(new Attempt(calls.get(i), now));
            }
            if (now.sendAll(attempts)) {
                return;
            }
        }
        calls.forEach(this::submit);
    }

    /** False if the link is lost. A step of an iteration fails when the process that began it is not there any more. */
    private boolean sendOn(NodeLink to, Call call) {
        String begunOn = call.boundTo;
        if (begunOn != null && !begunOn.equals(to.identity.runId())) {
            String why = call.name()
                    + " was not sent: its cursor belongs to a former primary and is not valid on the present one, "
                    + to.address + ". Begin the iteration again";
            shard.later(0, () -> call.fail(new NotSentException(why))); // callers' code never runs under the lock
            return true;
        }
        return to.send(new Attempt(call, to));
    }

    private void hold(Call call) {
        String refusal;
        boolean dissolved;
        synchronized (this) {
            NodeLink now = open;
            if (now != null && sendOn(now, call)) {
                return; // it came back meanwhile
            }
            dissolved = closed && !shard.isAllClosed();
            refusal = closed ? "this Lockstep is closed" : held.add(call);
            if (refusal != null && !closed) {
                refusal = "there is no primary, and " + refusal;
            }
        }
        if (dissolved) {
            shard.passOn(call);
        } else if (refusal != null) {
            String why =
                    call.name() + " was not sent: " + refusal + ". Nothing was executed: it is safe to call it again";
            shard.later(0, () -> call.fail(new NotSentException(why))); // perhaps under the lock of a crossing
        } else {
            shard.stats().held.increment();
        }
    }

    /** Why calls are held, for the text of an exception. */
    String trouble() {
        String name = "shard " + shard.name();
        NodeAddress primary = target;
        return switch (state) {
            case OPEN -> "the primary of " + name + " (" + primary + ") was busy";
            case SILENT -> "the primary of " + name + " (" + primary + ") did not answer";
            case RETIRING, ABSENT ->
                primary == null
                        ? name + " had no primary" + shard.problem()
                        : "no connection to a primary of " + name + " could be made (last known: " + primary + problem
                                + ")";
        };
    }

    /**
     * A mark that covers everything that the process {@code runId} has executed until now, over whatever connection; null if
     * another process is the primary.
     */
    @Nullable
    synchronized Mark nowOn(String runId) {
        NodeLink to = link;
        PrimaryTenure of = tenure;
        if (to != null && of != null) {
            return to.identity.runId().equals(runId) ? of.now(to) : null;
        }
        return succession.wasLed(runId) ? succession.orphan(between()) : null;
    }

    /** A mark that covers everything that the primary has executed until now; without one, what the next one begins with. */
    synchronized Mark now() {
        NodeLink to = link;
        PrimaryTenure of = tenure;
        if (to != null && of != null) {
            return of.now(to);
        }
        return succession.await(between());
    }

    /** Between two connections: after every mark of the last one, before every mark of the next. */
    @GuardedBy("this")
    private Mark between() {
        return new Mark(openingTo == null ? openings : openings - 1, Long.MAX_VALUE);
    }

    /** Slots leave: a silent link is not waited for as long as it pleases. */
    synchronized void evacuating(int more) {
        evacuations += more;
    }

    /** Takes what is held of some slots out, in order, if nothing that was sent before can still come back; else null. */
    synchronized @Nullable List<Call> takeHeld(Predicate<Call> which) {
        return link == null ? held.remove(which) : null;
    }

    /** The link, if all that comes back from it comes back call by call; null while it is to be replaced, or there is none. */
    @Nullable
    synchronized NodeLink steady() {
        return state == State.OPEN && takenBack.isEmpty() ? link : null;
    }

    /** Has positions told at once for a while. */
    void demand() {
        onTenure(PrimaryTenure::demand);
    }

    /** Has the primary's position told now. */
    void sample() {
        onTenure(PrimaryTenure::sample);
    }

    private void onTenure(BiConsumer<PrimaryTenure, NodeLink> what) {
        NodeLink to = open;
        PrimaryTenure of = tenure;
        if (to != null && of != null) {
            what.accept(of, to);
        }
    }

    /** The primary's address if it can be spoken to now. */
    @Nullable
    NodeAddress address() {
        NodeLink to = open;
        return to == null ? null : to.address;
    }

    /** Whom the topology names as the primary; null before the first. */
    @Nullable
    NodeAddress target() {
        return target;
    }

    /** The topology names this node as the primary. */
    void primaryIs(Node node) {
        synchronized (this) {
            if (closed) {
                return;
            }
            boolean moved = !node.address().equals(target)
                    || (link != null
                            && node.runId() != null
                            && !link.identity.runId().equals(node.runId()));
            target = node.address();
            NodeLink old = link;
            if (old == null) {
                retryMillis = FIRST_RETRY_MILLIS;
                connect();
            } else if (moved) {
                retire(old);
            }
        }
    }

    /**
     * A former primary that lives may hold writes back, as it does in a planned switchover, and is about to turn them away: it
     * is given the time to say so, since what it does not answer has an unknown outcome; and how far it had come. One that is
     * dead or cut off has been silent for longer than that when another one takes over.
     */
    @GuardedBy("this")
    private void retire(NodeLink old) {
        PrimaryTenure of = tenure;
        if (of != null) {
            of.lastWord(old);
        }
        retire(old, LAST_WORDS);
    }

    @GuardedBy("this")
    private void retire(NodeLink old, long graceNanos) {
        setState(State.RETIRING);
        if (!old.isDead()) {
            old.retire(graceNanos, shard.answersProbes(old.address));
        }
    }

    /** Whether a server error says that the call was not executed and belongs elsewhere. */
    boolean isMisplaced(@Nullable String error) {
        return error != null && Redirect.isOfNoPrimary(error);
    }

    /** The call was answered by a node that is no primary, or not yet: it goes back to the head of the queue. */
    void takeBack(Call call, @Nullable String error, NodeLink from) {
        synchronized (this) {
            call.takeBack();
            takenBack.add(call);
            if (from == link && state != State.RETIRING) {
                retire(from);
            }
        }
        shard.stats().retried.increment();
        shard.suspect(from.address, error == null ? "it says that it is a replica" : error);
    }

    /** The primary said where it stands. */
    void seen(NodeLink from, ReplicationInfo info, long askedAt) {
        shard.learnt(from.address, info);
        ReplicationInfo previous;
        synchronized (this) {
            previous = succession.info();
            if (from != link) {
                return;
            }
            if (info.role() == Role.PRIMARY) {
                succession.learn(info);
            } else if (state == State.OPEN || state == State.SILENT) {
                log.info("{} of shard {} is no longer a primary", from.address, shard.name());
                retire(from);
            }
        }
        if (info.role() == Role.PRIMARY) {
            shard.follow(previous, info);
            shard.samples().add(askedAt, info.position());
        }
    }

    void silent(NodeLink from, long forNanos) {
        synchronized (this) {
            if (from != link || state != State.OPEN) {
                if (from == link
                        && state == State.SILENT
                        && forNanos > HALF_OPEN_AFTER
                        && (evacuations > 0 || shard.answersProbes(from.address))) {
                    log.info("{} has not answered for {}; closing this connection", from, Call.text(forNanos));
                    retire(from, 0);
                }
                return;
            }
            setState(State.SILENT);
        }
        shard.suspect(from.address, "no answer for " + Call.text(forNanos));
    }

    void answering(NodeLink from) {
        synchronized (this) {
            if (from == link && state == State.SILENT) {
                fence.close(from); // before what is now sent
                reopen(from);
            }
        }
    }

    /** A connection of its own to the primary ended with a write unanswered: nothing may follow it before it is dead. */
    void distrust(LinkIdentity other) {
        fence.unanswered(other);
        NodeLink to = open;
        if (to != null) {
            fence.close(to);
        }
    }

    /** Sends what was held, in order, and lets new calls pass. */
    @GuardedBy("this")
    private void reopen(NodeLink to) {
        held.drain(call -> sendOn(to, call));
        if (!to.isDead()) {
            setState(State.OPEN);
            open = to;
        }
    }

    /** Every state but OPEN holds calls. */
    @GuardedBy("this")
    private void setState(State next) {
        if (state == State.OPEN && next != State.OPEN) {
            absentSince = System.nanoTime();
        }
        state = next;
        if (next != State.OPEN) {
            open = null;
        }
    }

    void lost(NodeLink from, PrimaryTenure of, List<Attempt> unanswered, List<Attempt> unsent) {
        List<Runnable> afterwards = new ArrayList<>();
        synchronized (this) {
            if (from == link) {
                succession.ended(of);
            }
            GivenBack back = GivenBack.by(from, unanswered, unsent, fence);
            afterwards.addAll(back.told());
            List<Call> again = new ArrayList<>(takenBack);
            takenBack.clear();
            again.addAll(back.again());
            again.removeIf(Call::isDone);
            again.forEach(Call::takeBack);
            shard.stats().retried.add(again.size());
            if (closed && !shard.isAllClosed()) {
                again.forEach(shard::passOn);
            } else if (closed) {
                afterwards.add(() -> again.forEach(call -> call.giveUp("before Lockstep was closed", "it was held")));
            } else {
                held.addFirst(again);
            }
            if (from == link) {
                setState(State.ABSENT);
                link = null;
                tenure = null;
                retryMillis = FIRST_RETRY_MILLIS;
                connect();
            }
        }
        afterwards.forEach(Runnable::run);
        shard.suspect(from.address, "connection lost");
    }

    /** Makes the next link, unless one is there or in the making. */
    @GuardedBy("this")
    private void connect() {
        NodeAddress to = target;
        if (closed || link != null || to == null || to.equals(openingTo)) {
            return;
        }
        openingTo = to;
        int number = ++openings;
        PrimaryTenure next = new PrimaryTenure(this, shard, number);
        shard.opener()
                .open(to, next)
                .thenCompose(this::fenced)
                .thenCompose(this::afterLastWord)
                .whenComplete((made, failure) -> opened(number, to, next, made, failure));
    }

    /** Waits until no unanswered write of ours can reach the process any more. */
    private CompletableFuture<NodeLink> fenced(NodeLink made) {
        if (made.greeting.role() != Role.PRIMARY) {
            return CompletableFuture.completedFuture(made);
        }
        return fence.close(made)
                .thenApply(allDead -> {
                    if (!allDead) {
                        failWhatMustNotBeRepeated();
                    }
                    return made;
                })
                .whenComplete((same, failure) -> {
                    if (failure != null) {
                        made.close();
                    }
                });
    }

    /** Hears the former primary out first, if it has not told how far it had come. */
    private CompletableFuture<NodeLink> afterLastWord(NodeLink made) {
        NodeAddress old;
        synchronized (this) {
            old = succession.untold();
        }
        if (old == null || old.equals(made.address) || !shard.answersProbes(old)) {
            return CompletableFuture.completedFuture(made);
        }
        return LastWord.of(old, shard, LAST_WORDS).thenApply(told -> {
            synchronized (this) {
                told.ifPresent(succession::lastWord);
            }
            return made;
        });
    }

    private void failWhatMustNotBeRepeated() {
        List<Call> unsafe;
        synchronized (this) {
            unsafe = held.removeMaybeApplied();
        }
        String when =
                "before its connection was lost; the server does not allow CLIENT KILL, which would make repeating"
                        + " it safe";
        unsafe.forEach(call -> call.giveUp(when, ""));
    }

    private void opened(
            int number, NodeAddress to, PrimaryTenure next, @Nullable NodeLink made, @Nullable Throwable failure) {
        boolean usable = made != null && made.greeting.role() == Role.PRIMARY && !made.isDead();
        synchronized (this) {
            if (number != openings || closed) {
                if (made != null) {
                    made.close(); // the topology named another primary meanwhile
                }
                return;
            }
            openingTo = null;
            if (usable) {
                link = made;
                tenure = next;
            } else {
                retryLater();
            }
        }
        if (made == null || !usable) {
            if (made != null) {
                made.close();
            }
            String why = made != null ? "it says that it is a replica" : LinkOpener.rootOf(failure);
            synchronized (this) {
                problem = ": " + why;
            }
            log.debug("No connection to a primary at {}: {}", to, why);
            shard.suspect(to, "no primary there");
            return;
        }
        try {
            install(made, next);
        } catch (Throwable e) { // a bug, but it must not leave the lane without a primary for ever
            log.error("The connection to the new primary {} could not be taken into use", made, e);
            made.close();
        }
    }

    @GuardedBy("this")
    private void retryLater() {
        shard.later(retryMillis, () -> {
            synchronized (this) {
                connect();
            }
        });
        retryMillis = Math.min(LAST_RETRY_MILLIS, retryMillis * 2);
    }

    /** The new link becomes the shard's primary: sessions learn what was lost before any call is answered by it. */
    private void install(NodeLink made, PrimaryTenure next) {
        ReplicationInfo info = made.greeting;
        Succession.Estate estate;
        long outage;
        synchronized (this) {
            estate = succession.passTo(made);
            outage = System.nanoTime() - absentSince;
            problem = "";
        }
        Mark afterwards = next.now(made);
        estate.settle(info, afterwards);
        shard.learnt(made.address, info);
        shard.follow(estate.previous(), info);
        shard.movedTo(made, afterwards);
        if (estate.before() != null) {
            shard.failedOver(estate.before(), made.address, outage);
        }
        shard.scripts().load(made);
        shard.check(made);
        next.sample(made);
        synchronized (this) {
            if (link == made && state == State.ABSENT) {
                shard.repairOn(made);
                reopen(made);
                fence.close(made); // what was distrusted since the connection was made
            }
        }
    }

    synchronized boolean isClosed() {
        return closed;
    }

    /** Closes the connection; fails what is held, or passes it on if only the shard is no more. */
    void close() {
        List<Call> left;
        NodeLink last;
        synchronized (this) {
            closed = true;
            left = held.removeAll();
            last = link;
            open = null;
        }
        boolean dissolved = !shard.isAllClosed();
        for (Call call : left) {
            if (dissolved) {
                shard.passOn(call);
            } else {
                call.giveUp("before Lockstep was closed", "it was held");
            }
        }
        if (last != null && dissolved) {
            last.retire();
        } else if (last != null) {
            last.close();
        }
    }

    /** Forgets held calls that have ended, so that they do not count any longer. */
    synchronized void sweep() {
        held.removeDone();
    }
}
