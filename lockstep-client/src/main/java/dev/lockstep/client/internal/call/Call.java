package dev.lockstep.client.internal.call;

import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.RefusedException;
import dev.lockstep.client.StaleReadException;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.history.Floor;
import dev.lockstep.client.internal.history.ShardHistory;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Durations;
import dev.lockstep.client.lettuce.Waited;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisException;
import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.util.concurrent.FastThreadLocalThread;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One command that somebody called: what it may do, until when, and what became of it. Ends exactly once.
 *
 * <p>Handed from thread to thread; whoever ends it wins the race for {@link #claim()}.
 */
public final class Call {

    private static final String BLOCKED_LOOP =
            "Unless this JVM is overloaded, a callback of an asynchronous or reactive call"
                    + " blocks that thread. Move what blocks to another one, by thenApplyAsync or publishOn(Schedulers.boundedElastic())";

    /* UNSENT -> SENT when the event loop is about to write it, SENT -> UNSENT when it is given back, anything -> ENDED once.
     * One variable decides, so that a call which is told "not sent" is never written afterwards. */
    private static final int UNSENT = 0;
    private static final int SENT = 1;
    private static final int ENDED = 2;
    private static final VarHandle STATE;
    private static final VarHandle COUNTED;

    static {
        try {
            STATE = MethodHandles.lookup().findVarHandle(Call.class, "state", int.class);
            COUNTED = MethodHandles.lookup().findVarHandle(Call.class, "counted", Floor.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    /** The link that has queued a call. */
    public interface Carrier {
        boolean isDead();
    }

    public final RedisCommand<?, ?, ?> command;
    public final Request request;
    public final CommandTraits traits;
    public final Policy policy;
    /** The slot of its keys in a Redis Cluster; -1 if it has no key, or the shard's slots do not matter. */
    public final int slot;
    /** Where in a session's floor its keys belong. */
    public final int bucket;
    /** {@link System#nanoTime()} of the call, and when its time is up. */
    public final long invokedAt;

    /** When its time is up; comes closer when a write has a time of its own to be confirmed. */
    public volatile long deadline;

    /** Whether its codec is known to decode anything; a reply is decoded where that may fail otherwise. */
    public boolean decodesSafely;

    /** Where it is on its way to; null before the first. */
    private volatile @Nullable CallDestination destination;
    /** The floor on which it counts as an unanswered write; null if it does not. */
    private volatile @Nullable Floor counted;

    /** The event loop's thread that stands still until it is answered; null for nearly all calls. */
    private final @Nullable Thread blocked;

    /** Whether its node serves the slot only to those who ask for it, since the slot is being imported there. */
    public volatile boolean asking;
    /** How often it was answered by a node that is not responsible. */
    public int redirects;

    /** The link whose event loop is to write it. Only for the text of an exception, so a late sight of it does no harm. */
    @Nullable
    public Carrier queuedOn;

    /** The node that it was last written to; null while it was never written to any. */
    volatile @Nullable NodeAddress sentTo;
    /** Whether a former attempt was written and never answered. */
    public volatile boolean maybeApplied;
    /** The process that alone can execute it, as it continues an iteration begun there; null if any primary can. */
    @Nullable
    public String boundTo;

    /** What it iterates over, for {@code Scans}. */
    public String iteration = "";

    /** The wish that its value be kept; null for nearly all calls, and once nobody will tell of changes. */
    @Nullable
    public KeepRequest keep;

    /** How many replicas were asked in vain. */
    public int replicasTried;

    /** What a replica must have applied to answer it; null if anything will do. */
    @Nullable
    public Position required;

    /** Links the calls that {@link Deadlines} has not met yet. */
    @Nullable
    Call addedBefore;

    /** What becomes of a write that was executed and waits for replicas; null until it does. */
    private volatile @Nullable Function<String, RedisException> unconfirmed;

    private volatile int state;

    /** @param request the command as {@link Request#of} encodes it */
    public Call(
            RedisCommand<?, ?, ?> command, Request request, CommandTraits traits, int slot, Policy policy, long now) {
        this.command = command;
        this.request = request;
        this.traits = traits;
        this.slot = slot;
        this.policy = policy;
        this.bucket = policy.floors().bucketOf(traits, request);
        this.invokedAt = now;
        this.deadline = now + policy.timeoutNanos();
        Thread caller = Thread.currentThread();
        this.blocked = caller instanceof FastThreadLocalThread && isWaitedFor(command) ? caller : null;
    }

    private static boolean isWaitedFor(RedisCommand<?, ?, ?> command) {
        return CommandWrapper.unwrap(command, Waited.class) != null;
    }

    /** Ends the call if its answer would come on the very thread that waits for it; false if it would not. */
    public boolean failsIfBlocking(Connection answering) {
        if (!blocksLoopOf(answering)) {
            return false;
        }
        fail(new RefusedException(
                name() + " was not sent: it blocks the thread that would bring its answer, and with it"
                        + " all callers of this connection. It was called in a callback of an asynchronous"
                        + " call: continue with async() there, such as by thenCompose, or hand the"
                        + " callback to a thread of its own, by thenApplyAsync"));
        return true;
    }

    public boolean blocksLoopOf(Connection answering) {
        return blocked != null && answering.isEventLoop(blocked);
    }

    /** It goes to this shard from now on, or waits at this crossing. */
    public void goesTo(CallDestination to) {
        destination = to;
        asking = false;
    }

    /** What its session has seen of the shard that it goes to. */
    public Floor floor(ShardHistory shard) {
        return policy.floors().of(shard);
    }

    /** Makes the reads of the same view wait behind this write, on this floor, until it has ended or goes elsewhere. */
    public void orderReadsBehindOn(Floor floor) {
        if (counted != floor) {
            floor.writeStarted(bucket);
            uncount((Floor) COUNTED.getAndSet(this, floor));
            if (state == ENDED) {
                uncount((Floor) COUNTED.getAndSet(this, null));
            }
        }
    }

    private void uncount(@Nullable Floor floor) {
        if (floor != null) {
            floor.writeEnded(bucket);
        }
    }

    /** Whether its answer is given to its caller only once replicas hold what it wrote. */
    public boolean isDurable() {
        return policy.confirmation().replicas() > 0 && !traits.isRead() && !traits.isDelivery();
    }

    /** It was executed, and waits for replicas: {@code failure} tells what is known when its time is up, given when that is. */
    public void confirming(Function<String, RedisException> failure, long now) {
        unconfirmed = failure;
        long limit = policy.confirmation().timeoutNanos();
        if (limit < deadline - now) {
            deadline = now + limit;
        }
    }

    /** Whether it has ended, or its caller has cancelled it. */
    public boolean isDone() {
        return state == ENDED || command.isDone();
    }

    /** About to be written to {@code node}; false if it must not be, since it has ended. */
    public boolean send(NodeAddress node) {
        sentTo = node;
        return !command.isDone() && STATE.compareAndSet(this, UNSENT, SENT);
    }

    /** It was not executed where it was sent, or may be repeated: it can be sent again. */
    public void takeBack() {
        sentTo = null;
        queuedOn = null;
        STATE.compareAndSet(this, SENT, UNSENT);
    }

    /** True for the one who may end the call. */
    public boolean claim() {
        return ended(state != ENDED && (int) STATE.getAndSet(this, ENDED) != ENDED);
    }

    private boolean ended(boolean first) {
        if (first && counted != null) {
            uncount((Floor) COUNTED.getAndSet(this, null));
        }
        return first;
    }

    public boolean fail(Throwable why) {
        return claim() && command.completeExceptionally(why);
    }

    /** Ends the call because its time is up. */
    void expire() {
        CallDestination to = destination;
        long limit = unconfirmed == null
                ? policy.timeoutNanos()
                : Math.min(policy.timeoutNanos(), policy.confirmation().timeoutNanos());
        String when = "within its timeout of " + Durations.text(limit);
        Carrier link = queuedOn;
        if (state == UNSENT && link != null && !link.isDead()) {
            giveUp(when + ". " + BLOCKED_LOOP, "the thread that would send it and bring its answer did not get to it");
        } else {
            giveUp(when, to == null ? "its turn did not come" : to.trouble());
        }
    }

    /** Ends the call with the exception that says what is known about it: whether it was sent decides at that very moment. */
    public void giveUp(String when, String trouble) {
        for (int now = state; now != ENDED; now = state) {
            RedisException why = why(now, when, trouble);
            if (STATE.compareAndSet(this, now, ENDED)) {
                ended(true);
                command.completeExceptionally(why);
                return;
            }
        }
    }

    private RedisException why(int now, String when, String trouble) {
        Function<String, RedisException> executed = unconfirmed;
        if (executed != null) {
            return executed.apply(when);
        }
        return now == SENT || maybeApplied ? unanswered(when) : unsent(when, trouble);
    }

    private RedisException unsent(String when, String trouble) {
        if (policy.freshness().level() == Freshness.Level.BOUNDED && traits.isRead()) {
            return new StaleReadException(name() + " was not answered " + when + ": " + trouble
                    + ", so the age of the replicas' data is unknown (" + policy.freshness() + ")");
        }
        return new NoPrimaryException(name() + " was not sent: " + trouble + " " + when
                + ". Nothing was executed: it is safe to call it again");
    }

    private RedisException unanswered(String when) {
        NodeAddress node = sentTo;
        String sent = name() + " was sent" + (node == null ? "" : " to " + node) + " and not answered " + when;
        return traits.isRead()
                ? new RedisCommandTimeoutException(sent + ". It changes nothing: it is safe to call it again")
                : new OutcomeUnknownException(sent + ". It may have been executed: read the key before repeating it");
    }

    public String name() {
        return command.getType().toString();
    }
}
