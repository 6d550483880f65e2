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
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.history.KeyBuckets;
import dev.lockstep.client.internal.history.PendingWrites;
import dev.lockstep.client.internal.history.ReadFloor;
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
 * One application command with its policy, deadline and routing state. A call may be sent several times, on different links (connections),
 * but completes exactly once. Its state determines the exception on failure: not sent, outcome unknown, or not confirmed by replicas.
 *
 * <p>A call passes from thread to thread. Only the thread that wins {@link #claim()} may complete it.
 */
public final class Call {

    /** The slot of a call that was made while the client knew of no Redis Cluster. */
    public static final int NO_CLUSTER = -2;

    private static final String BLOCKED_LOOP_HINT =
            "Unless this JVM is overloaded or was paused, a callback of an asynchronous or reactive call"
                    + " blocks that thread. Move what blocks to another one, by thenApplyAsync or publishOn(Schedulers.boundedElastic())";

    /** The errors with which a server rejects a script or function before it runs. */
    private static final Pattern SCRIPT_REJECTED = Pattern.compile(
            "NOSCRIPT No matching|NOPERM .* permissions to|NOAUTH Authentication|BUSY \\w+ is busy|CROSSSLOT Keys"
                    + "|OOM (command not|allow-oom)|NOREPLICAS Not enough|MISCONF (\\w+ is configured|Errors)|ERR (Error compiling|Function not found|Number of keys"
                    + "|unknown command|wrong number of arguments for '(eval|fcall))");

    /* UNSENT -> SENT when the event loop is about to write the call, SENT -> UNSENT before a retry, any state -> ENDED once. A single
     * variable decides, so a call that has failed as "not sent" is never written afterwards. */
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
    public interface QueuingLink {
        boolean isDead();
    }

    public final RedisCommand<?, ?, ?> command;
    public final EncodedRequest request;
    public final CommandTraits traits;
    /** The settings of the view that made the call: consistency, durability, timeout and session state. */
    public final CallPolicy policy;
    /** The slot of the call's keys in a Redis Cluster; -1 if it has no key. {@link #NO_CLUSTER} elsewhere. */
    public final int slot;

    /** The hash buckets of the call's keys, by which a session tracks what it has seen. */
    public final KeyBuckets buckets;
    /** When the application made the call, by the scheduler's clock. */
    public final long invokedAtNanos;

    private final long timeoutNanos;

    /** When the call times out. Moves earlier if a durable write has its own limit for the confirmation. */
    public volatile long deadlineNanos;

    /**
     * Whether this read must not be retried if a proxy's backend leaves it unanswered again. Set when the backend answers other calls,
     * which suggests that the read itself is too slow.
     */
    public volatile boolean lastTryAtProxy;

    /** Whether the codec is known to decode any bytes. If not, the reply is recorded first, and decoded where a failure is safe. */
    public boolean decodesSafely;

    /** The component that currently has the call: a shard, or the queue of a slot that is changing its owner. Null until it is routed. */
    private volatile @Nullable CallDestination destination;
    /** Says why the call is unsent, if its destination cannot know; null for nearly all calls. */
    public volatile @Nullable Supplier<String> waitReason;

    /** The session's registry of unanswered writes, while this call is registered there; null otherwise. */
    private volatile @Nullable PendingWrites counted;

    private KeyBuckets pendingBuckets;

    /** Whether several threads wait for this read, none of which had a pending write to its key. */
    public boolean coalesced;

    /** The application's thread that made the call. Set before the call is submitted. */
    public Thread caller;

    /** Whether the call is queued for lack of a primary or slot owner. */
    public volatile boolean held;

    /** The event loop thread that blocks until the call is answered; null for nearly all calls. */
    private final @Nullable Thread blockedEventLoop;

    /** Whether an {@code ASKING} must precede the call, because its node is importing the slot. */
    public volatile boolean needsAsking;
    /** How many redirects the call has received, or how many proxy connections were lost while it was in flight. */
    public int redirects;

    /** The link that has queued the call. Used only for the message of an exception, so a stale value does no harm. */
    @Nullable
    public QueuingLink queuedOn;

    /** The node that the call was last written to; null before that, and after {@link #markUnsent}. */
    public volatile @Nullable NodeAddress sentTo;
    /** Whether an earlier attempt was written and never answered. */
    public volatile boolean maybeApplied;
    /** The run ID of the only process that can continue the call's scan; null if any primary can execute the call. */
    @Nullable
    public String scanServerId;

    /** Identifies a scan by its command name and its key or shard. */
    public String scanId = "";

    /** A near cache's request to cache the value; null for other calls, and once the read is routed to an untracked connection. */
    @Nullable
    public CacheFillRequest cacheFill;

    /** How many times a replica has failed to answer the call. */
    public int replicasTried;

    /** How old the call must be before it is next offered to the replicas, while it is held for a primary. */
    public long nextRerouteAgeNanos;

    /**
     * The unresponsive primary on which this read was last abandoned in order to retry it elsewhere. A read is abandoned only once for each
     * primary, since the read itself may be what makes the server slow.
     */
    public @Nullable NodeAddress abandonedOn;

    /** Whether a replica has answered with a redirection, such as the CLUSTERDOWN of an election. */
    public volatile boolean redirectedByReplica;

    // Flags for the statistics, which count a read once however often it is rerouted.
    public boolean rerouted;
    public boolean fellBackToPrimary;
    public boolean foundNoReplica;

    /** The replication position that a replica must have reached to answer the call; null if any will do. */
    @Nullable
    public Position requiredPosition;

    /** The next older call in the {@code DeadlineSweeper}'s linked stack of new calls. */
    @Nullable
    Call previousInStack;

    /** Makes the exception for an executed write that waits for replicas; null until it waits. */
    private volatile @Nullable Function<String, RedisException> notDurableFactory;

    /** Kills the call's dedicated connection if the call ends without a reply, so that it cannot run late; null on a shared link. */
    @GuardedBy("this")
    private @Nullable Runnable fence;

    private volatile boolean readOnly;

    private volatile int state;

    /** @param request the command as {@link EncodedRequest#of} encodes it */
    public Call(
            RedisCommand<?, ?, ?> command,
            EncodedRequest request,
            CommandTraits traits,
            int slot,
            CallPolicy policy,
            long nowNanos) {
        this.command = command;
        this.request = request;
        this.traits = traits;
        this.slot = slot;
        this.policy = policy;
        if (policy.readsReplicas()) {
            // A replica may answer only if it has all that the session has seen, so the session needs each reply's
            // offset.
            policy.floors().enablePositionTracking();
        }
        this.buckets = traits.singleKey() ? KeyBuckets.ofFirstKey(request) : KeyBuckets.of(command, request);
        this.pendingBuckets = buckets;
        if (traits.isWrite() && ConditionalWrites.isReadOnly(command.getType(), request)) {
            readOnly = true;
        }
        this.invokedAtNanos = nowNanos;
        this.timeoutNanos = policy.timeoutNanos();
        this.deadlineNanos = nowNanos + timeoutNanos;
        this.caller = Thread.currentThread();
        this.blockedEventLoop = caller instanceof FastThreadLocalThread && isSynchronous(command) ? caller : null;
    }

    /** Whether the caller blocks until the reply arrives. The synchronous API wraps its commands in a {@link Waited}. */
    private static boolean isSynchronous(RedisCommand<?, ?, ?> command) {
        return CommandWrapper.unwrap(command, Waited.class) != null;
    }

    /** Fails the call if its reply would arrive on the very thread that waits for it; false otherwise. */
    public boolean failIfWouldDeadlock(Connection connection) {
        if (!blocksEventLoopOf(connection)) {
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

    public boolean blocksEventLoopOf(Connection connection) {
        return blockedEventLoop != null && connection.isEventLoop(blockedEventLoop);
    }

    public void setDestination(CallDestination target) {
        destination = target;
        if (needsAsking) { // saves most calls a volatile write
            needsAsking = false;
        }
    }

    public @Nullable CallDestination destination() {
        return destination;
    }

    /** The session's read floor in the shard: the lowest replication position that it may read from. */
    public ReadFloor floor(ShardHistory shard) {
        return policy.floors().forShard(shard);
    }

    /** Registers this write as unanswered. Until it ends, the same thread's reads of its keys go to the primary too. */
    public void countAsPendingWrite() {
        // A single synchronous command (isAlone) is not registered, since its thread cannot read before the command
        // returns.
        if (counted == null && !(command instanceof Waited waited && waited.isAlone())) {
            if (isFromEventLoop() && isScript() && !keys().isEmpty()) {
                // by default a script covers all keys, and would affect every read of this event loop
                pendingBuckets = KeyBuckets.ofDeclaredKeys(command, request);
            }
            PendingWrites pending = policy.floors().pendingWrites;
            pending.add(caller, pendingBuckets);
            counted = pending;
            if (state == ENDED) {
                removePendingWrite();
            }
        }
    }

    /** Whether the calling thread serves many requests, and never blocks. */
    public boolean isFromEventLoop() {
        return isEventLoop(caller);
    }

    /** Whether this is a thread of Netty or Reactor that must not block. */
    public static boolean isEventLoop(Thread thread) {
        return thread instanceof FastThreadLocalThread || thread instanceof NonBlocking;
    }

    private void removePendingWrite() {
        PendingWrites pending = (PendingWrites) COUNTED.getAndSet(this, null);
        if (pending != null) {
            pending.remove(caller, pendingBuckets);
        }
    }

    /** Whether the calling thread has an unanswered write to this read's keys, which the read must not overtake. */
    public boolean followsPendingWrite() {
        return !coalesced && policy.floors().pendingWrites.hasWriteTo(caller, buckets);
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

    /** Whether a conditional write, such as SETNX, left an existing key unchanged. Repair of lost writes must not delete that key. */
    public boolean wasSkippedAsKeyExists(BooleanSupplier replyIsNilOrZero) {
        return !maybeApplied && ConditionalWrites.wasSkippedAsKeyExists(command.getType(), request, replyIsNilOrZero);
    }

    private static boolean isRejection(String error) {
        // The server appends the script's name to an error that a running script has raised.
        return Redirect.isNotPrimaryError(error)
                || (SCRIPT_REJECTED.matcher(error).lookingAt() && !error.contains(" script: "));
    }

    /** Whether the caller gets the reply only once replicas hold the write. */
    public boolean isDurable() {
        return policy.durability().replicas() > 0 && !traits.isRead() && !traits.isStreamDelivery();
    }

    /** Fails the call if it is a durable write, and returns whether it is one. For endpoints that report no replication offsets. */
    public boolean failIfDurable() {
        if (!isDurable() || !isWrite()) {
            return false;
        }
        if (maybeApplied) {
            refuse("the endpoint shows no replication offsets any more");
        } else {
            fail(durabilityUnsupported(name(), policy));
        }
        return true;
    }

    /** The exception for a durable write to an endpoint that reports no replication offsets. */
    public static RefusedException durabilityUnsupported(String command, CallPolicy policy) {
        return new RefusedException(command + " was not sent: it asks for the durability " + policy.durability()
                + ", but the endpoint shows no replication ID and offset, so Lockstep cannot tell whether a replica has a write."
                + " Write with Durability.none(), or use an endpoint whose INFO replication has them");
    }

    /** Whether the call may touch any key. No replica can then serve the session until the call's replication position is known. */
    public boolean raisesAllFloors() {
        return buckets.isAll() && policy.floors().tracksPositions();
    }

    /**
     * Whether the client must soon learn the replication position at which the primary executed the call. Replica reads, durable writes,
     * commands that return the replication ID ({@code WitnessCommand}) and the detection of lost writes need it.
     */
    public boolean needsPosition() {
        return policy.floors().tracksPositions()
                || isDurable()
                || command instanceof WitnessCommand<?, ?, ?>
                || (isWrite() && policy.repair() != RepairPolicy.IGNORE);
    }

    /**
     * Records that the executed write now waits for replicas. On a timeout, {@code failure} builds the exception from a phrase such as
     * "within its timeout".
     */
    public void startConfirmation(Function<String, RedisException> failure, long nowNanos) {
        notDurableFactory = failure;
        long limitNanos = policy.durability().timeoutNanos();
        if (limitNanos < deadlineNanos - nowNanos) {
            deadlineNanos = nowNanos + limitNanos;
        }
    }

    public boolean isConfirming() {
        return notDurableFactory != null;
    }

    /** Whether the call has ended, or its caller has cancelled it. */
    public boolean isDone() {
        return state == ENDED || command.isDone();
    }

    /** Marks the call as sent to {@code node}. False if it has ended, and so must not be written. */
    public boolean markSent(NodeAddress node) {
        sentTo = node;
        return !command.isDone() && STATE.compareAndSet(this, UNSENT, SENT);
    }

    /** Marks the call as unsent again, because its node has not executed it or because it may be repeated. */
    public void markUnsent() {
        sentTo = null;
        queuedOn = null;
        STATE.compareAndSet(this, SENT, UNSENT);
    }

    /** Ends the call. Returns true to exactly one thread, which may then complete the command. */
    public boolean claim() {
        return releaseIfEnded(state != ENDED && (int) STATE.getAndSet(this, ENDED) != ENDED);
    }

    private boolean releaseIfEnded(boolean justEnded) {
        if (justEnded && counted != null) {
            removePendingWrite();
        }
        return justEnded;
    }

    public boolean fail(Throwable cause) {
        return claim() && command.completeExceptionally(cause);
    }

    /** Fails a call that cannot be sent now. An earlier attempt of it may have run all the same. */
    public void refuse(String reason) {
        fail(
                maybeApplied
                        ? unansweredException("before its connection was lost, and could not be repeated: " + reason)
                        : new NotSentException(name() + " was not sent: " + reason
                                + ". Nothing was executed: it is safe to call it again"));
    }

    /** Ends the call because its time is up. */
    void expire() {
        CallDestination target = destination;
        long limitNanos = notDurableFactory == null
                ? timeoutNanos
                : Math.min(timeoutNanos, policy.durability().timeoutNanos());
        String when = "within its timeout of " + Durations.format(limitNanos);
        QueuingLink link = queuedOn;
        if (state == UNSENT && link != null && !link.isDead()) {
            abort(
                    when + ". " + BLOCKED_LOOP_HINT,
                    "the thread that would send it and bring its answer did not get to it");
        } else if (state == SENT && traits.blocks(request)) {
            abort(when + ". To block for longer, use a view with a longer timeout, from within(…)", "");
        } else {
            abort(when, target == null ? "its turn did not come" : target.waitReason());
        }
    }

    /**
     * Fails the call with the exception for its current state: unsent, unanswered or unconfirmed. Both arguments are phrases for the
     * message.
     */
    public void abort(String when, String waitReason) {
        Supplier<String> ownReason = this.waitReason;
        for (int observedState = state; observedState != ENDED; observedState = state) {
            RedisException failure =
                    exceptionFor(observedState, when, ownReason == null ? waitReason : ownReason.get());
            if (STATE.compareAndSet(this, observedState, ENDED)) {
                releaseIfEnded(true);
                if (observedState == SENT && !command.isDone()) {
                    runFence();
                }
                command.completeExceptionally(failure);
                return;
            }
        }
    }

    /** As {@link #abort}, but does nothing to a call in flight. Returns whether it has failed the call. */
    public boolean abortIfUnsent(String when, String waitReason) {
        return releaseIfEnded(STATE.compareAndSet(this, UNSENT, ENDED))
                && command.completeExceptionally(exceptionFor(UNSENT, when, waitReason));
    }

    /**
     * Registers the fence: an action that kills the call's dedicated connection if the call ends without a reply. It runs before the caller
     * learns of the failure, so that this command cannot execute after the caller's next write.
     */
    public synchronized void fenceIfUnanswered(Runnable action) {
        fence = action;
    }

    /**
     * Removes and returns the fence action when the reply arrives. Null if the call was aborted, so that its connection is being closed.
     */
    public synchronized @Nullable Runnable takeFence() {
        Runnable action = fence;
        fence = null;
        return action;
    }

    public void runFence() {
        Runnable action = takeFence();
        if (action != null) {
            action.run();
        }
    }

    private RedisException exceptionFor(int observedState, String when, String waitReason) {
        Function<String, RedisException> factory = notDurableFactory;
        if (factory != null) {
            return factory.apply(when);
        }
        return observedState == SENT || maybeApplied ? unansweredException(when) : unsentException(when, waitReason);
    }

    private RedisException unsentException(String when, String waitReason) {
        if (policy.freshness().level() == Freshness.Level.BOUNDED && traits.isRead()) {
            return new StaleReadException(name() + " was not answered " + when + ": " + waitReason
                    + ", so the age of the replicas' data is unknown (" + policy.freshness() + ")");
        }
        return new NoPrimaryException(name() + " was not sent: " + waitReason + " " + when
                + ". Nothing was executed: it is safe to call it again");
    }

    private RedisException unansweredException(String when) {
        NodeAddress node = sentTo;
        String sent = name() + " was sent" + (node == null ? "" : " to " + node) + " and not answered " + when;
        return traits.isRead()
                ? new RedisCommandTimeoutException(sent + ". It changes nothing: it is safe to call it again")
                : outcomeUnknown(sent);
    }

    /**
     * Whether the call may be sent again after this error of a proxy. A write is retried only if the proxy has not forwarded it. That is
     * uncertain for a multi-key command, which a proxy splits, and for a script, which may itself return such an error after writing.
     */
    public boolean canRetryAfterProxyError(String proxyError) {
        return traits.isRead()
                ? !lastTryAtProxy || ErrorReplies.isNotForwarded(proxyError)
                : (ErrorReplies.isNotForwarded(proxyError) && keys().size() == 1 && !isScript());
    }

    /**
     * Prefixes a script's own error if it resembles a redirect, to prevent a retry. A script may write, and then return {@code TRYAGAIN
     * later}.
     */
    public @Nullable String normalizeError(@Nullable String error) {
        return error != null && isScript() && Redirect.isLookalike(error) ? "ERR " + error : error;
    }

    private boolean isScript() {
        String name = CommandNames.of(command.getType());
        return name.startsWith("EVAL") || name.startsWith("FCALL");
    }

    public List<ByteBuffer> keys() {
        List<ByteBuffer> arguments = request.arguments();
        return KeySpec.of(command.getType()).keyPositions(arguments).stream()
                .map(arguments::get)
                .toList();
    }

    /** Fails a call that a proxy may have passed on to a server that did not answer. */
    public void failAtProxy(NodeAddress proxy, String error) {
        String description = name() + " was sent to " + proxy + ", whose server did not answer it (" + error + ")";
        fail(
                traits.isRead()
                        ? new RedisCommandTimeoutException(description
                                + ", while other calls are answered. The command is too slow, or that server is down")
                        : outcomeUnknown(description));
    }

    /** The exception for a write that may have run, after a sentence that says what happened. */
    public static OutcomeUnknownException outcomeUnknown(String description) {
        return new OutcomeUnknownException(
                description + ". It may have been executed: read the key before repeating it");
    }

    public String name() {
        return command.getType().toString();
    }
}
