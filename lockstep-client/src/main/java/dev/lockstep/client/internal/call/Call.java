package dev.lockstep.client.internal.call;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.RefusedException;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.StaleReadException;
import dev.lockstep.client.internal.command.CommandNames;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.ConditionalWrites;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.history.Floor;
import dev.lockstep.client.internal.history.KeyBuckets;
import dev.lockstep.client.internal.history.PendingWrites;
import dev.lockstep.client.internal.history.ShardHistory;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Durations;
import dev.lockstep.client.lettuce.Waited;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisException;
import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.util.concurrent.FastThreadLocalThread;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import reactor.core.scheduler.NonBlocking;

/**
 * One command of the application, with its policy, its deadline and its outcome. A call ends exactly once.
 *
 * <p>A call passes from thread to thread. Only the thread that wins {@link #claim()} may end it.
 */
public final class Call {

    /** The slot of a call that was made while the client knew of no Redis Cluster. */
    public static final int NO_CLUSTER = -2;

    private static final String BLOCKED_LOOP =
            "Unless this JVM is overloaded or was paused, a callback of an asynchronous or reactive call"
                    + " blocks that thread. Move what blocks to another one, by thenApplyAsync or publishOn(Schedulers.boundedElastic())";

    /** The errors with which a server rejects a script or function before it runs. */
    private static final Pattern SCRIPT_REJECTED = Pattern.compile(
            "NOSCRIPT No matching|NOPERM .* permissions to|NOAUTH Authentication|BUSY \\w+ is busy|CROSSSLOT Keys"
                    + "|OOM (command not|allow-oom)|NOREPLICAS Not enough|MISCONF (\\w+ is configured|Errors)|ERR (Error compiling|Function not found|Number of keys"
                    + "|unknown command|wrong number of arguments for '(eval|fcall))");

    /* UNSENT -> SENT when the event loop is about to write the call, SENT -> UNSENT when a lane takes it back, any state -> ENDED
     * once. A single variable decides, so a call that has failed as "not sent" is never written afterwards. */
    private static final int UNSENT = 0;
    private static final int SENT = 1;
    private static final int ENDED = 2;
    private static final VarHandle STATE;
    private static final VarHandle COUNTED;

    static {
        try {
            STATE = MethodHandles.lookup().findVarHandle(Call.class, "state", int.class);
            COUNTED = MethodHandles.lookup().findVarHandle(Call.class, "counted", PendingWrites.class);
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
    /** The slot of the call's keys in a Redis Cluster; -1 if it has no key. {@link #NO_CLUSTER} elsewhere. */
    public final int slot;

    public final KeyBuckets buckets;
    /** When the application made the call, by the scheduler's clock. */
    public final long invokedAt;

    private final long timeoutNanos;

    /** When the call times out. Moves earlier if a durable write has its own limit for the confirmation. */
    public volatile long deadline;

    /** Whether a proxy's servers have answered others since they left this call unanswered. Repeating it would then only load them. */
    public volatile boolean lastTryAtProxy;

    /** Whether the codec is known to decode any bytes. If not, the reply is recorded first, and decoded where a failure is safe. */
    public boolean decodesSafely;

    /** The shard or crossing that has the call; null until it is routed. */
    private volatile @Nullable CallDestination destination;
    /** Says why the call is unsent, if its destination cannot know; null for nearly all calls. */
    public volatile @Nullable Supplier<String> waitReason;

    /** Where the call counts as an unanswered write; null if it does not. */
    private volatile @Nullable PendingWrites counted;

    private KeyBuckets pendingBuckets;

    /** Whether several threads wait for this read, none of which had a pending write to its key. */
    public boolean coalesced;

    /** The application's thread that made the call. Set before the call is submitted. */
    public Thread caller;

    /** Whether the call is in a {@link HeldCalls}. */
    public volatile boolean held;

    /** The event loop thread that blocks until the call is answered; null for nearly all calls. */
    private final @Nullable Thread blocked;

    /** Whether an {@code ASKING} must precede the call, because its node is importing the slot. */
    public volatile boolean asking;
    /** How many redirects the call has got, or how many connections to a proxy have ended under it. */
    public int redirects;

    /** The link that has queued the call. Used only for the message of an exception, so a stale value does no harm. */
    @Nullable
    public Carrier queuedOn;

    /** The node that the call was last written to; null before that, and after {@link #takeBack}. */
    public volatile @Nullable NodeAddress sentTo;
    /** Whether an earlier attempt was written and never answered. */
    public volatile boolean maybeApplied;
    /** The run ID of the only process that can continue the call's scan; null if any primary can execute the call. */
    @Nullable
    public String boundTo;

    /** What the call scans, for {@code Scans}. */
    public String iteration = "";

    /** A near cache's request to keep the value; null for nearly all calls, and once the call has left the tracked lane. */
    @Nullable
    public KeepRequest keep;

    /** How many times a replica has failed to answer the call. */
    public int replicasTried;

    /** How old the call must be before it is next offered to the replicas, while it is held for a primary. */
    public long nextRerouteAgeNanos;

    /** The silent primary on which an attempt was last abandoned. Not twice there, since the read itself may be the slow command. */
    public @Nullable NodeAddress abandonedOn;

    /** Whether a replica has answered with a redirection, such as the CLUSTERDOWN of an election. */
    public volatile boolean redirectedByReplica;

    // For the counters, which count a read once however often it is rerouted.
    public boolean rerouted;
    public boolean fellToPrimary;
    public boolean foundNoReplica;

    /** The position that a replica must have reached to answer the call; null if any position will do. */
    @Nullable
    public Position required;

    /** Links the calls that the sweep of {@link Deadlines} has not seen yet. */
    @Nullable
    Call addedBefore;

    /** Makes the exception for an executed write that waits for replicas; null until it waits. */
    private volatile @Nullable Function<String, RedisException> unconfirmed;

    /** Fences the call's own connection if the call ends without a reply; null for a call on a shared link. */
    @GuardedBy("this")
    private @Nullable Runnable fence;

    private volatile boolean readOnly;

    private volatile int state;

    /** @param request the command as {@link Request#of} encodes it */
    public Call(
            RedisCommand<?, ?, ?> command, Request request, CommandTraits traits, int slot, Policy policy, long now) {
        this.command = command;
        this.request = request;
        this.traits = traits;
        this.slot = slot;
        this.policy = policy;
        if (policy.readsReplicas()) {
            policy.floors().wantPositions();
        }
        this.buckets = policy.floors().bucketsOf(command, traits, request);
        this.pendingBuckets = buckets;
        if (traits.isWrite() && ConditionalWrites.onlyReads(command.getType(), request)) {
            readOnly = true;
        }
        this.invokedAt = now;
        this.timeoutNanos = policy.timeoutNanos();
        this.deadline = now + timeoutNanos;
        this.caller = Thread.currentThread();
        this.blocked = caller instanceof FastThreadLocalThread && isWaitedFor(command) ? caller : null;
    }

    private static boolean isWaitedFor(RedisCommand<?, ?, ?> command) {
        return CommandWrapper.unwrap(command, Waited.class) != null;
    }

    /** Fails the call if its reply would arrive on the very thread that waits for it; false otherwise. */
    public boolean failsIfBlocking(Connection answering) {
        if (!blocksLoopOf(answering)) {
            return false;
        }
        if (maybeApplied) {
            refuse("it blocks the thread that would bring its answer");
            return true;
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

    /** Notes the shard or crossing that has the call from now on. */
    public void goesTo(CallDestination to) {
        destination = to;
        if (asking) { // saves most calls a volatile write
            asking = false;
        }
    }

    public @Nullable CallDestination destination() {
        return destination;
    }

    /** What the call's session has seen of the shard. */
    public Floor floor(ShardHistory shard) {
        return policy.floors().of(shard);
    }

    /** Makes the thread's reads of these keys follow this write to the primary, until the write has ended. */
    public void countAsPendingWrite() {
        if (counted == null && !(command instanceof Waited waited && waited.isAlone())) {
            if (isFromEventLoop() && isScript() && !keys().isEmpty()) {
                pendingBuckets =
                        KeyBuckets.ofDeclaredKeys(command, request); // or it would hold back all requests of the loop
            }
            PendingWrites pending = policy.floors().pendingWrites;
            pending.add(caller, pendingBuckets);
            counted = pending;
            if (state == ENDED) {
                uncount();
            }
        }
    }

    /** Whether the calling thread serves many requests, and never blocks. */
    public boolean isFromEventLoop() {
        return caller instanceof FastThreadLocalThread || caller instanceof NonBlocking;
    }

    private void uncount() {
        PendingWrites pending = (PendingWrites) COUNTED.getAndSet(this, null);
        if (pending != null) {
            pending.remove(caller, pendingBuckets);
        }
    }

    public boolean followsPendingWrite() {
        return !coalesced && policy.floors().pendingWrites.overlap(caller, buckets);
    }

    /** Notes that the server flags the command {@code readonly}, which was not known when the call was made. */
    public void markReadOnly() {
        readOnly = true;
    }

    /** See {@link CommandTraits#isWrite}. */
    public boolean isWrite() {
        return traits.isWrite() && !readOnly;
    }

    /**
     * Whether the answered call may have changed data. Redis does not roll back a script that fails.
     *
     * @param replyError null unless the whole reply is an error
     */
    public boolean mayHaveWritten(@Nullable String replyError) {
        return isWrite() && (replyError == null || (isScript() && !isRejection(replyError)));
    }

    /** Whether a conditional write has found its key taken. A repair must not delete that key. */
    public boolean foundKeyTaken(BooleanSupplier replyIsNilOrZero) {
        return !maybeApplied && ConditionalWrites.foundKeyTaken(command.getType(), request, replyIsNilOrZero);
    }

    private static boolean isRejection(String error) {
        // The server appends the script's name to an error that a running script has raised.
        return Redirect.isOfNoPrimary(error)
                || (SCRIPT_REJECTED.matcher(error).lookingAt() && !error.contains(" script: "));
    }

    /** Whether the caller gets the reply only once replicas hold the write. */
    public boolean isDurable() {
        return policy.confirmation().replicas() > 0 && !traits.isRead() && !traits.isDelivery();
    }

    /** Fails a durable write, for an endpoint that shows no history; false for any other call. */
    public boolean failsIfDurable() {
        if (!isDurable() || !isWrite()) {
            return false;
        }
        if (maybeApplied) {
            refuse("the endpoint shows no replication offsets any more");
        } else {
            fail(notDurable(name(), policy));
        }
        return true;
    }

    /** The exception for a durable write to an endpoint that shows no history. */
    public static RefusedException notDurable(String command, Policy policy) {
        return new RefusedException(command + " was not sent: it asks for the durability " + policy.confirmation()
                + ", but the endpoint shows no replication ID and offset, so Lockstep cannot tell whether a replica has a write."
                + " Write with Durability.none(), or use an endpoint whose INFO replication has them");
    }

    /** Whether replicas can answer none of the session's reads until the position of this call's reply is known. */
    public boolean raisesAllFloors() {
        return buckets.isAll() && policy.floors().wantsPositions();
    }

    /** Whether a promise needs to know soon how far the primary was when it executed the call. */
    public boolean needsPosition() {
        return policy.floors().wantsPositions()
                || isDurable()
                || command instanceof Witnessed<?, ?, ?>
                || (isWrite() && policy.repair() != RepairPolicy.IGNORE);
    }

    /** The executed write now waits for replicas. On a timeout, {@code failure} makes the exception from a text that says when. */
    public void confirming(Function<String, RedisException> failure, long now) {
        unconfirmed = failure;
        long limit = policy.confirmation().timeoutNanos();
        if (limit < deadline - now) {
            deadline = now + limit;
        }
    }

    public boolean isConfirming() {
        return unconfirmed != null;
    }

    /** Whether the call has ended, or its caller has cancelled it. */
    public boolean isDone() {
        return state == ENDED || command.isDone();
    }

    /** Marks the call as sent to {@code node}. False if it has ended, and so must not be written. */
    public boolean send(NodeAddress node) {
        sentTo = node;
        return !command.isDone() && STATE.compareAndSet(this, UNSENT, SENT);
    }

    /** Marks the call as unsent again, because its node has not executed it or because it may be repeated. */
    public void takeBack() {
        sentTo = null;
        queuedOn = null;
        STATE.compareAndSet(this, SENT, UNSENT);
    }

    /** True for exactly one caller, which may then complete the command. */
    public boolean claim() {
        return ended(state != ENDED && (int) STATE.getAndSet(this, ENDED) != ENDED);
    }

    private boolean ended(boolean first) {
        if (first && counted != null) {
            uncount();
        }
        return first;
    }

    public boolean fail(Throwable why) {
        return claim() && command.completeExceptionally(why);
    }

    /** Fails a call that cannot be sent now. An earlier attempt of it may have run all the same. */
    public void refuse(String why) {
        fail(
                maybeApplied
                        ? unanswered("before its connection was lost, and could not be repeated: " + why)
                        : new NotSentException(name() + " was not sent: " + why
                                + ". Nothing was executed: it is safe to call it again"));
    }

    /** Ends the call because its time is up. */
    void expire() {
        CallDestination to = destination;
        long limit = unconfirmed == null
                ? timeoutNanos
                : Math.min(timeoutNanos, policy.confirmation().timeoutNanos());
        String when = "within its timeout of " + Durations.text(limit);
        Carrier link = queuedOn;
        if (state == UNSENT && link != null && !link.isDead()) {
            giveUp(when + ". " + BLOCKED_LOOP, "the thread that would send it and bring its answer did not get to it");
        } else {
            giveUp(when, to == null ? "its turn did not come" : to.trouble());
        }
    }

    /** Fails the call with the exception that fits its state at that very moment: unsent, unanswered or unconfirmed. */
    public void giveUp(String when, String trouble) {
        Supplier<String> ownReason = waitReason;
        for (int now = state; now != ENDED; now = state) {
            RedisException why = why(now, when, ownReason == null ? trouble : ownReason.get());
            if (STATE.compareAndSet(this, now, ENDED)) {
                ended(true);
                if (now == SENT && !command.isDone()) {
                    runFence();
                }
                command.completeExceptionally(why);
                return;
            }
        }
    }

    /** As {@link #giveUp}, but leaves a call alone that is in flight. Returns whether it has failed the call. */
    public boolean giveUpIfUnsent(String when, String trouble) {
        return ended(STATE.compareAndSet(this, UNSENT, ENDED))
                && command.completeExceptionally(why(UNSENT, when, trouble));
    }

    /** The fence runs before the caller learns of the failure, so that the caller's next write cannot be overtaken. */
    public synchronized void fenceIfUnanswered(Runnable action) {
        fence = action;
    }

    /** To be called when the reply arrives. Null if the call has been given up, so that its connection is being closed. */
    public synchronized @Nullable Runnable takeFence() {
        Runnable own = fence;
        fence = null;
        return own;
    }

    public void runFence() {
        Runnable own = takeFence();
        if (own != null) {
            own.run();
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
                : outcomeUnknown(sent);
    }

    /**
     * Whether the call may be sent again after this error of a proxy. A proxy splits a command with several keys, and may have passed on
     * a part. A script may have written, and then returned such an error itself.
     */
    public boolean mayWaitAfter(String proxyError) {
        return traits.isRead()
                ? !lastTryAtProxy || ErrorReplies.isNotPassedOn(proxyError)
                : (ErrorReplies.isNotPassedOn(proxyError) && keys().size() == 1 && !isScript());
    }

    /** The reply's error, as the client must take it. A script may write, and then return an error such as {@code TRYAGAIN later}. */
    public @Nullable String meaningOf(@Nullable String error) {
        return error != null && isScript() && Redirect.isLookalike(error) ? "ERR " + error : error;
    }

    private boolean isScript() {
        String name = CommandNames.of(command.getType());
        return name.startsWith("EVAL") || name.startsWith("FCALL");
    }

    public List<ByteBuffer> keys() {
        List<ByteBuffer> arguments = request.arguments();
        return KeySpec.of(command.getType()).places(arguments).stream()
                .map(arguments::get)
                .toList();
    }

    /** Fails a call that a proxy may have passed on to a server that did not answer. */
    public void failAtProxy(NodeAddress proxy, String error) {
        String what = name() + " was sent to " + proxy + ", whose server did not answer it (" + error + ")";
        fail(
                traits.isRead()
                        ? new RedisCommandTimeoutException(what
                                + ", while other calls are answered. The command is too slow, or that server is down")
                        : outcomeUnknown(what));
    }

    /** The exception for a write that may have run, after a sentence that says what happened. */
    public static OutcomeUnknownException outcomeUnknown(String what) {
        return new OutcomeUnknownException(what + ". It may have been executed: read the key before repeating it");
    }

    public String name() {
        return command.getType().toString();
    }
}
