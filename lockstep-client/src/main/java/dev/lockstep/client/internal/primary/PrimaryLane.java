package dev.lockstep.client.internal.primary;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.Failover;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.HeldBounds;
import dev.lockstep.client.internal.call.HeldCalls;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.Fence;
import dev.lockstep.client.internal.link.Landing;
import dev.lockstep.client.internal.link.LinkIdentity;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.LaneDecision.Action;
import dev.lockstep.client.internal.primary.LaneDecision.Event;
import dev.lockstep.client.internal.primary.LaneDecision.State;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.Causes;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The lane to a shard's primary: one shared link, and the calls that are held while there is none. Thread-safe.
 *
 * <p>The lane sends calls in the order they came, also after it has held or repeated them. {@link LaneDecision} decides what the lane
 * does next, and {@link LossOutcome} decides what becomes of the calls on a lost link.
 */
public final class PrimaryLane {

    private static final Logger log = LoggerFactory.getLogger(PrimaryLane.class);

    /** How long calls wait after a proxy has had no server for one. */
    private static final long PROXY_PAUSE = TimeUnit.MILLISECONDS.toNanos(100);

    private final ShardContext shard;
    private final PrimaryLaneOwner owner;
    private final Fence fence = new Fence();
    private final HeldCalls held;

    // Written under the lock. Callers read "open" without it, which is the link in the state OPEN and null otherwise.
    private volatile @Nullable NodeLink open;
    private volatile @Nullable NodeLink link;
    private volatile @Nullable PrimaryTraffic traffic;
    private volatile State state = State.ABSENT;
    private volatile @Nullable NodeAddress target;
    private volatile String problem = "";
    private volatile boolean isolated;

    private final LastPrimary last = new LastPrimary();
    private final PrimaryOpener opener;

    private final ProxyRefusals proxy = new ProxyRefusals();

    /** Calls that the present link's server has refused. They go before the link's other calls when the link ends. */
    @GuardedBy("this")
    private final List<Call> refused = new ArrayList<>();

    @GuardedBy("this")
    private int openings;

    @GuardedBy("this")
    private int failures;

    @GuardedBy("this")
    private int evacuations;

    /** Whether the lane was closed because its shard has left the deployment, so that other shards get its calls. */
    @GuardedBy("this")
    private boolean dissolved;

    @GuardedBy("this")
    private long holdingSince;

    public PrimaryLane(ShardContext shard, PrimaryLaneOwner owner, Limits limits) {
        this.shard = shard;
        this.owner = owner;
        this.opener = new PrimaryOpener(shard, fence, last, this::failRepeatedWrites);
        this.held = new HeldCalls(new HeldBounds(limits));
        this.holdingSince = shard.scheduler.now();
    }

    /** Changes the state as {@link LaneDecision} says, and carries out its action. Nothing else sets the state. */
    @GuardedBy("this")
    private Action on(Event event) {
        LaneDecision decision = LaneDecision.of(state, event);
        if (state == State.OPEN && decision.next() != State.OPEN) {
            open = null;
            holdingSince = shard.scheduler.now();
        }
        state = decision.next();
        switch (decision.action()) {
            case CONNECT -> connect(Objects.requireNonNull(target));
            case RETRY_LATER -> shard.scheduler.later(opener.pauseAfter(failures++), this::retry);
            case REPAIR -> {
                if (!isolated && owner.repairOn(link())) {
                    on(Event.REPAIRED);
                }
            }
            case RELEASE -> release(link());
            case SUSPECT -> shard.suspect(link().address, "no answer within the socket timeout");
            case RETIRE -> {
                Objects.requireNonNull(traffic).askLastPosition(link());
                link().retire(PrimaryOpener.GRACE, shard.answersProbes(link().address));
            }
            case DROP -> {
                log.info("{} has not answered for seconds; closing this connection", link);
                link().retire();
            }
            case PREPARE, NOTHING -> {} // opened() prepares the link, since listeners must not run under the lock
        }
        return decision.action();
    }

    /** Ignores the events of a link that the lane does not use. */
    private synchronized void on(Event event, NodeLink from) {
        if (from == link) {
            on(event);
        }
    }

    private NodeLink link() {
        return Objects.requireNonNull(link);
    }

    /** Sends the call, or holds it until there is a primary. */
    public void submit(Call call) {
        NodeLink now = open;
        if (now == null || !sendOn(now, call)) {
            hold(call);
        }
    }

    /** Sends the calls of one caller, together if possible. None of them may continue a scan. */
    public void submitAll(List<Call> calls) {
        NodeLink now = open;
        if (now == null || !now.sendAll(calls)) {
            calls.forEach(this::submit);
        }
    }

    /** False if the link is lost. */
    private boolean sendOn(NodeLink to, Call call) {
        String begunOn = call.boundTo;
        if (begunOn != null && !begunOn.equals(to.identity.process())) {
            String why = call.name()
                    + " was not sent: its cursor belongs to a former primary and is not valid on the present one, "
                    + to.address + ". Begin the iteration again";
            shard.scheduler.later(0, () -> call.fail(new NotSentException(why)));
            return true;
        }
        return to.send(call);
    }

    private synchronized void hold(Call call) {
        NodeLink now = state == State.SILENT && proxy.mayPass(call) ? link : open;
        if (now != null && sendOn(now, call)) {
            return; // the lane has opened meanwhile, or holds only other keys
        }

        if (dissolved) {
            owner.passOn(call);
        } else if (state == State.CLOSED) {
            refuse(call, "this Lockstep is closed");
        } else {
            String full = held.add(call);
            if (full == null) {
                shard.counters.held.add(call.rerouted ? 0 : 1);
            } else {
                refuse(call, "there is no primary, and " + full);
            }
        }
    }

    /** Fails the call on the timer thread, since the application's callbacks must not run under a lock. */
    private void refuse(Call call, String why) {
        shard.scheduler.later(0, () -> call.refuse(why));
    }

    /** Why calls are held, for the message of an exception. */
    public String trouble() {
        return HoldReason.describe(shard, state, target, isolated, proxy.error(), problem);
    }

    /** A mark that covers everything that this process has executed, on any connection; null if another process is the primary. */
    @Nullable
    public synchronized Mark nowOn(String process) {
        if (link != null) {
            return link().identity.process().equals(process) ? now() : null;
        }
        return last.was(process) ? last.executed(betweenLinks()) : null;
    }

    /** The {@link LinkIdentity#process} of the lane's link; null without a link. */
    public @Nullable String process() {
        NodeLink now = link;
        return now == null ? null : now.identity.process();
    }

    /** Whether {@code holdWhenIsolated} is in effect. The primary's replies then prove nothing about freshness. */
    public boolean isIsolated() {
        return isolated;
    }

    /** Whether calls go to this process now. */
    public boolean isOpenTo(String process) {
        NodeLink now = open;
        return now != null && now.identity.process().equals(process);
    }

    /** Admits a further connection to the primary if it has found the same server as the lane's link; see {@code LinkOpener.Check}. */
    public @Nullable String admit(Landing landing) {
        NodeLink now = link;
        return now != null && opener.isBeside(now, landing) ? now.identity.process() : null;
    }

    /** A mark that covers everything that the primary has executed. Without a link, it covers what the next primary begins with. */
    public synchronized Mark now() {
        PrimaryTraffic of = traffic;
        return of != null ? of.now(link()) : last.awaitNext(betweenLinks());
    }

    /** A mark after every mark of the last link, and before every mark of the next. */
    @GuardedBy("this")
    private Mark betweenLinks() {
        return new Mark(state == State.CONNECTING ? openings - 1 : openings, Long.MAX_VALUE);
    }

    /** Counts the groups of slots that wait to leave the shard. While any waits, the lane does not keep a silent link for long. */
    public synchronized void evacuating(int more) {
        evacuations += more;
    }

    /** Takes these held calls out, in order. Null while there is a link, from which earlier calls may still come back. */
    public synchronized @Nullable List<Call> takeHeld(Predicate<Call> which) {
        return link == null ? held.remove(which) : null;
    }

    /** Takes these held calls out. Only for calls that have no order to keep. */
    public synchronized List<Call> removeHeld(Predicate<Call> which) {
        return held.remove(which);
    }

    /** The link, if it answers or redirects each call in turn; null if there is none, or if the lane keeps calls back. */
    @Nullable
    public synchronized NodeLink steady() {
        return refused.isEmpty() ? open : null;
    }

    /** Makes the link ask for the position with every batch, for a while. */
    public void demand() {
        withOpenLink(PrimaryTraffic::demand);
    }

    /** Makes the link ask for the position now. */
    public void sample() {
        withOpenLink(PrimaryTraffic::sample);
    }

    /** Makes the link send a PING. */
    public void ping() {
        withOpenLink(PrimaryTraffic::ping);
    }

    /** Whether the link has answered a PING lately. */
    public boolean answersPings() {
        PrimaryTraffic of = traffic;
        return of != null && of.answersPings();
    }

    private void withOpenLink(BiConsumer<PrimaryTraffic, NodeLink> what) {
        NodeLink to = open;
        PrimaryTraffic of = traffic;
        if (to != null && of != null) {
            what.accept(of, to);
        }
    }

    /** The primary's address while the lane is open; null otherwise. */
    @Nullable
    public NodeAddress address() {
        NodeLink to = open;
        return to == null ? null : to.address;
    }

    /** The primary that the topology named last; null before the first. */
    @Nullable
    public NodeAddress target() {
        return target;
    }

    public synchronized void primaryIs(Node node) {
        boolean other = opener.isReplacedBy(node, link) || !node.address().equals(target);
        target = node.address();
        failures = 0;
        on(other ? Event.OTHER_PRIMARY : Event.SAME_PRIMARY);
        if (isolated != shard.mustHoldFor(node.address())) {
            isolated = !isolated;
            on(Event.REPAIR_DUE);
        }
        if (last.wasDemoted(node.info())) {
            sample(); // or an idle link would learn that with its next write, which would then be in doubt
        }
    }

    /** A proxy has no server for the call. The lane holds all calls for a moment, so that they keep their order. */
    void waitForProxy(Call call, String error, NodeLink from) {
        synchronized (this) {
            call.takeBack();
            if (refused.isEmpty()) {
                shard.scheduler.later(PROXY_PAUSE, () -> askProxy(from));
            }
            refused.add(call);
            if (state != State.OPEN && proxy.error() == null) {
                proxy.holdAll();
            }
            proxy.add(call, error);
            on(Event.SILENCE, from);
        }
        shard.counters.retried.increment();
    }

    /** Opens the lane once the proxy is worth another try. Its replies come after those of all calls in flight. */
    private void askProxy(NodeLink to) {
        List<ByteBuffer> keys;
        synchronized (this) {
            keys = to == link ? proxy.keysToAsk(Stream.concat(refused.stream(), held.stream())) : List.of();
        }
        proxy.ask(to, keys, () -> answering(to), () -> shard.scheduler.later(PROXY_PAUSE, () -> askProxy(to)));
    }

    void answeredWithoutHistory(Call call) {
        proxy.served(call::keys);
    }

    /** A server without a history says that it is a replica. */
    void demoted(NodeLink from) {
        on(Event.DEMOTED, from);
    }

    /** The server has refused the call because it is no primary, or has answered a read as a replica. */
    void takeBack(Call call, @Nullable String error, NodeLink from) {
        synchronized (this) {
            call.takeBack();
            refused.add(call);
            on(Event.DEMOTED, from);
        }
        shard.counters.retried.increment();
        shard.suspect(from.address, error == null ? "it says that it is a replica" : error);
    }

    /** The link's server has answered an {@code INFO replication}. */
    void reported(NodeLink from, ReplicationInfo info, boolean showsDemotion, long askedAt) {
        shard.heard(from.address, info, Role.PRIMARY);
        ReplicationInfo previous;
        synchronized (this) {
            if (from != link) {
                return;
            }
            if (showsDemotion) {
                // It may have answered the last reads as a replica, with writes of the next primary that no mark
                // covers.
                shard.history.requireOfReplicas(last.awaitNext(betweenLinks()));
                if (on(Event.DEMOTED) == Action.RETIRE) {
                    log.info("{} of shard {} is no longer a primary", from.address, shard.name());
                }
                return;
            }
            previous = last.reported(info);
        }
        owner.follow(previous, info);
        shard.history.renewDeadMarks(this::now);
        if (!isolated) {
            shard.history.samples().add(askedAt, info.position());
        }
    }

    synchronized void silent(NodeLink from, long forNanos, boolean dropped) {
        boolean tooLong = dropped || (forNanos > ShardContext.HALF_OPEN_AFTER && evacuations > 0);
        on(tooLong ? Event.LONG_SILENCE : Event.SILENCE, from);
    }

    void answering(NodeLink from) {
        on(Event.REPLY, from);
    }

    public synchronized void repairDue() {
        on(Event.REPAIR_DUE);
    }

    /** Fences another connection to the primary, which has ended with an unanswered write. */
    public synchronized void fence(LinkIdentity other) {
        fence.unanswered(other);
        NodeLink to = open;
        if (to != null) {
            fence.close(to);
        }
    }

    @GuardedBy("this")
    private void release(NodeLink to) {
        fence.close(to);
        held.addFirst(List.copyOf(refused));
        refused.clear();
        proxy.release();
        held.drain(call -> sendOn(to, call));
        open = to;
    }

    void lost(NodeLink from, PrimaryTraffic of, List<Attempt> attempts) {
        RecoveredCalls recovered = RecoveredCalls.of(attempts, shard);
        List<Call> again;
        synchronized (this) {
            if (recovered.fence()) {
                fence.unanswered(from.identity);
            }
            again = new ArrayList<>(refused);
            refused.clear();
            again.addAll(recovered.again());
            again.forEach(Call::takeBack);
            shard.counters.retried.add(again.size());
            if (state != State.CLOSED) {
                held.addFirst(again);
                again = List.of();
            }
            if (from == link) {
                last.linkEnded(of);
                link = null;
                traffic = null;
                failures = 0;
                proxy.clear();
                opener.ended(from);
                on(Event.LINK_LOST);
            }
        }
        recovered.unknown().forEach(call -> call.giveUp("before the connection to its primary was lost", ""));
        letGo(again);
        shard.suspect(from.address, "connection lost");
    }

    /** Without a primary that answers, only the topology dials. It names the primary again when it has one. */
    private synchronized void retry() {
        NodeAddress to = target;
        if (to != null && shard.answersAsPrimary(to)) {
            on(Event.RETRY_DUE);
        }
    }

    @GuardedBy("this")
    private void connect(NodeAddress to) {
        int number = ++openings;
        PrimaryTraffic next = new PrimaryTraffic(this, shard, owner, number);
        opener.open(to, next).whenComplete((made, failure) -> opened(number, to, next, made, failure));
    }

    private void failRepeatedWrites() {
        List<Call> unsafe;
        synchronized (this) {
            unsafe = held.remove(call -> call.maybeApplied);
        }
        String when =
                "before its connection was lost; the server does not allow CLIENT KILL of that connection, which would make repeating it safe";
        unsafe.forEach(call -> call.giveUp(when, ""));
    }

    private void opened(
            int number, NodeAddress to, PrimaryTraffic next, @Nullable NodeLink made, @Nullable Throwable failure) {
        Action action = Action.NOTHING;
        synchronized (this) {
            if (number == openings) { // otherwise the topology has named another primary meanwhile
                boolean usable = made != null && !made.isDead();
                action = on(usable ? Event.CONNECTED : Event.CONNECT_FAILED);
            }
            if (action == Action.PREPARE) {
                link = made;
                traffic = next;
            }
        }
        if (made != null && action == Action.PREPARE) {
            try {
                prepare(made, next);
                return;
            } catch (Throwable e) { // a bug, but it must not leave the lane without a primary for ever
                log.error("The connection to the new primary {} could not be taken into use", made, e);
            }
        }
        if (made != null) {
            made.close();
        }
        if (action == Action.RETRY_LATER) {
            problem = ": " + (failure == null ? "it closes new connections" : Causes.rootText(failure));
            log.debug("No connection to a primary at {}{}", to, problem);
            shard.suspect(to, "no primary there");
        }
    }

    /** Lets the sessions learn what was lost, before the new link answers any call. */
    private void prepare(NodeLink made, PrimaryTraffic next) {
        LastPrimary.Change change;
        Duration outage;
        synchronized (this) {
            change = last.changeTo(made);
            outage = Duration.ofNanos(shard.scheduler.now() - holdingSince);
            problem = "";
        }
        if (made.address.equals(change.from())) {
            shard.events.restartDetected(shard.name());
        }
        Mark afterwards = next.now(made);
        ReplicationInfo greeting = made.greeting;
        if (greeting == null) {
            shard.history.followNone();
        }
        boolean tooLow = change.settleMarks(greeting, afterwards);
        if (tooLow) {
            shard.history.doubtLastReads();
        }
        if (tooLow || change.end() != null) { // the same as in reported(), if the link ended before that
            shard.history.requireOfReplicas(afterwards);
        }
        if (greeting != null) {
            shard.heard(made.address, greeting, null);
            owner.follow(change.previous(), greeting);
        }
        owner.movedTo(made, afterwards);
        if (change.from() != null) {
            shard.events.failedOver(new Failover(shard.name(), change.from(), made.address, outage));
        }
        shard.opener.checkSettings(made);
        next.sample(made);
        on(Event.PREPARED, made);
    }

    public boolean isClosed() {
        return state == State.CLOSED;
    }

    /** @param dissolving whether only the shard ends. Its link may then still answer, and other shards get the held calls */
    public void close(boolean dissolving) {
        List<Call> left;
        NodeLink old;
        synchronized (this) {
            on(Event.CLOSE);
            dissolved = dissolving;
            left = held.removeAll();
            old = link;
        }
        letGo(left);
        if (old != null && dissolving) {
            old.retire();
        } else if (old != null) {
            old.close();
        }
    }

    /** Closes a lane that has never had a link, and passes its calls on before any later one. */
    public synchronized void handOver() {
        close(true);
    }

    /** Disposes of calls that the closed lane cannot hold. */
    private void letGo(List<Call> calls) {
        boolean passOn;
        synchronized (this) {
            passOn = dissolved;
        }
        calls.forEach(passOn ? owner::passOn : call -> call.giveUp("before Lockstep was closed", "it was held"));
    }

    /** Forgets held calls that have ended, so that they no longer count against the limits. */
    public synchronized void sweep() {
        held.removeDone();
    }
}
