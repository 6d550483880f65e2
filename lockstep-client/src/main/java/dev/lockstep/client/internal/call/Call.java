package dev.lockstep.client.internal.call;

import dev.lockstep.client.internal.command.BlockTime;
import dev.lockstep.client.internal.command.CommandNames;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.ConditionalWrites;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.command.ScriptErrors;
import dev.lockstep.client.internal.history.KeyBuckets;
import dev.lockstep.client.internal.history.PendingWrites;
import dev.lockstep.client.internal.history.ReadFloor;
import dev.lockstep.client.internal.history.ShardHistory;
import dev.lockstep.client.internal.lettuce.Waited;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.RedisException;
import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.util.concurrent.FastThreadLocalThread;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReferenceFieldUpdater;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import reactor.core.scheduler.NonBlocking;

/**
 * One command of the application. It may be sent several times, on different connections, and completes exactly once.
 *
 * <pre>
 * State       The call                                   Next states, besides Ended
 * Routing     is on its way to a connection              Held, Connecting, Queued, Sent
 * Held        is in the queue for a primary or a slot    Routing
 * Connecting  waits for a new exclusive connection       Sent
 * Queued      waits for a connection's event loop        Sent; Routing, Held or Queued if the connection is lost
 * Sent        is written and unanswered                  Confirming; Routing after a redirect, or to be retried
 * Confirming  has run, and waits for replicas
 * Ended       has completed or failed
 * </pre>
 *
 * <p>One thread at a time has the call and moves it on: the caller's, an event loop, or the timer. Meanwhile any thread may end it, as the
 * timer does at the deadline. Only the thread that ends it completes the command, and an ended call is never written.
 *
 * <p>When a connection is lost, its owner returns the call to Routing if it is unwritten or safe to repeat, and aborts it otherwise. The
 * last state and {@link #retries} then decide whether the exception says "not sent" or "outcome unknown".
 */
public final class Call {

    /** The slot of a call that was made while the client knew of no Redis Cluster. */
    public static final int NO_CLUSTER = -2;

    private static final CallState ROUTING = new CallState.Routing();
    private static final CallState HELD = new CallState.Held();
    private static final CallState ENDED = new CallState.Ended();
    private static final AtomicReferenceFieldUpdater<Call, CallState> STATE =
            AtomicReferenceFieldUpdater.newUpdater(Call.class, CallState.class, "state");
    private static final AtomicReferenceFieldUpdater<Call, @Nullable Runnable> FENCE =
            AtomicReferenceFieldUpdater.newUpdater(Call.class, Runnable.class, "fence");

    public interface QueuingLink {
        boolean isDead();
    }

    public final RedisCommand<?, ?, ?> command;
    public final EncodedRequest request;
    public final CommandTraits traits;
    /** The settings of the view that made the call: consistency, durability, timeout and session. */
    public final CallPolicy policy;
    /** The slot of the call's keys in a Redis Cluster; -1 if it has no key. {@link #NO_CLUSTER} elsewhere. */
    public final int slot;
    /** The hash buckets of the call's keys, by which a session tracks what it has seen. */
    public final KeyBuckets buckets;
    /** The application's thread that made the call. */
    public final Thread caller;
    /** Whether the codec decodes any bytes without throwing. */
    public final boolean decodesSafely;

    public final long invokedAtNanos;
    private final long timeoutNanos;

    private final @Nullable ReplicaRead replicaRead;

    private volatile CallState state = ROUTING;
    private volatile long deadlineNanos;
    /** When the timeout began. Inside a transaction, that is at EXEC. */
    private long timedFromNanos;

    private volatile @Nullable CallDestination destination;
    private volatile boolean readOnly;
    private volatile PendingWrites.@Nullable Entry pendingWrite;

    // Written only by the thread that has the call, and published by the next transition.
    private CallRetries retries = CallRetries.NONE;
    private @Nullable String pinnedServerId;

    private volatile @Nullable Runnable fence;

    /** The next older call in the {@code DeadlineSweeper}'s linked stack of new calls. */
    @Nullable
    Call previousInStack;

    /** Creates a call of the current thread, with a codec that may throw. */
    public Call(
            RedisCommand<?, ?, ?> command,
            EncodedRequest request,
            CommandTraits traits,
            int slot,
            CallPolicy policy,
            long nowNanos) {
        this(command, request, traits, slot, policy, nowNanos, Thread.currentThread(), false);
    }

    public Call(
            RedisCommand<?, ?, ?> command,
            EncodedRequest request,
            CommandTraits traits,
            int slot,
            CallPolicy policy,
            long nowNanos,
            Thread caller,
            boolean decodesSafely) {
        this.command = command;
        this.request = request;
        this.traits = traits;
        this.slot = slot;
        this.policy = policy;
        this.caller = caller;
        this.decodesSafely = decodesSafely;
        if (policy.readsReplicas()) {
            policy.floors().enablePositionTracking(); // a replica must have all that the session has seen
        }
        this.buckets = traits.singleKey() ? KeyBuckets.ofFirstKey(request) : KeyBuckets.of(command, request);
        this.replicaRead = policy.readsReplicas() && traits.isRead() ? new ReplicaRead() : null;
        this.invokedAtNanos = nowNanos;
        this.timeoutNanos = policy.timeout().nanos(blockNanos());
        this.timedFromNanos = nowNanos;
        this.deadlineNanos = nowNanos + timeoutNanos;
        if (traits.isWrite() && ConditionalWrites.isReadOnly(command.getType(), request)) {
            markReadOnly();
        }
    }

    // The command

    public String name() {
        return command.getType().toString();
    }

    public List<ByteBuffer> keys() {
        List<ByteBuffer> arguments = request.arguments();
        return KeySpec.of(command.getType()).keyPositions(arguments).stream()
                .map(arguments::get)
                .toList();
    }

    private long blockNanos() {
        return BlockTime.nanos(command.getType(), traits, request);
    }

    public boolean isWrite() {
        return traits.isWrite() && !readOnly;
    }

    /** Notes that the command changes nothing, although its traits allow that. */
    public void markReadOnly() {
        readOnly = true;
    }

    /** Whether the caller gets the reply only once replicas hold the write. */
    public boolean isDurable() {
        return policy.durability().replicas() > 0 && !traits.isRead() && !traits.isStreamDelivery();
    }

    public boolean isPublish() {
        String name = CommandNames.of(command.getType());
        return name.equals("PUBLISH") || name.equals("SPUBLISH");
    }

    boolean isScript() {
        String name = CommandNames.of(command.getType());
        return name.startsWith("EVAL") || name.startsWith("FCALL");
    }

    /** @param replyError null unless the whole reply is an error */
    public boolean mayHaveWritten(@Nullable String replyError) {
        return isWrite() && (replyError == null || (isScript() && !ScriptErrors.isRejection(replyError)));
    }

    /** Whether a conditional write, such as SETNX, left an existing key unchanged. Repair of lost writes must not delete that key. */
    public boolean wasSkippedAsKeyExists(BooleanSupplier replyIsNilOrZero) {
        return !retries.maybeApplied()
                && ConditionalWrites.wasSkippedAsKeyExists(command.getType(), request, replyIsNilOrZero);
    }

    /** See {@link ScriptErrors#normalize}. */
    public @Nullable String normalizeError(@Nullable String error) {
        return error != null && isScript() ? ScriptErrors.normalize(error) : error;
    }

    // The caller and its session

    /** Whether this is a thread of Netty or Reactor, which serves many requests and must not block. */
    public static boolean isEventLoop(Thread thread) {
        return thread instanceof FastThreadLocalThread || thread instanceof NonBlocking;
    }

    /** Whether the caller may block a thread of a bounded pool: a platform thread that is no event loop. */
    public boolean occupiesThread() {
        return !isEventLoop(caller) && !caller.isVirtual();
    }

    /** Whether the caller is the connection's event loop, and blocks until the reply. The synchronous API wraps commands in a Waited. */
    public boolean blocksEventLoopOf(Connection connection) {
        return caller instanceof FastThreadLocalThread
                && connection.isEventLoop(caller)
                && CommandWrapper.unwrap(command, Waited.class) != null;
    }

    /** The session's read floor in the shard: the lowest replication position that it may read from. */
    public ReadFloor floor(ShardHistory shard) {
        return policy.floors().forShard(shard);
    }

    /** Registers this write as unanswered. Until it ends, the same thread's reads of its keys go to the primary too. */
    @SuppressWarnings("ReferenceEquality")
    public void countAsPendingWrite() {
        if (pendingWrite != null || (command instanceof Waited waited && waited.isAlone())) {
            return; // the thread of a single synchronous command cannot read before it returns
        }
        // By default a script covers all keys, and would affect every read of an event loop.
        boolean declaredKeysOnly = isEventLoop(caller) && isScript() && !keys().isEmpty();
        pendingWrite = policy.floors()
                .pendingWrites
                .add(caller, declaredKeysOnly ? KeyBuckets.ofDeclaredKeys(command, request) : buckets);
        if (state == ENDED) {
            removePendingWrite();
        }
    }

    /** Whether the calling thread has an unanswered write to the keys of this replica read, which must not overtake it. */
    public boolean followsPendingWrite() {
        return !replicaRead().isCoalesced() && policy.floors().pendingWrites.hasWriteTo(caller, buckets);
    }

    // Routing

    /** Where the call was last submitted; null until it is routed. */
    public @Nullable CallDestination destination() {
        return destination;
    }

    public void setDestination(CallDestination target) {
        destination = target;
    }

    /** Whether an {@code ASKING} must precede the call. */
    public boolean needsAsking() {
        CallDestination current = destination;
        return current != null && current.isImporting();
    }

    /** The only server process that may execute the call, such as the one that issued a scan's cursor; null if any may. */
    public @Nullable String pinnedServerId() {
        return pinnedServerId;
    }

    public void pinTo(@Nullable String serverId) {
        pinnedServerId = serverId;
    }

    /** Whether this is a read of a view that reads replicas. Only such a call has a {@link #replicaRead}. */
    public boolean isReplicaRead() {
        return replicaRead != null;
    }

    public ReplicaRead replicaRead() {
        return Objects.requireNonNull(replicaRead);
    }

    public CallRetries retries() {
        return retries;
    }

    /** Records what became of an attempt. */
    public void recordRetry(UnaryOperator<CallRetries> outcome) {
        retries = outcome.apply(retries);
    }

    // States

    public long deadlineNanos() {
        return deadlineNanos;
    }

    public void setDeadline(long nanos) {
        deadlineNanos = nanos;
        timedFromNanos = nanos - timeoutNanos;
    }

    @SuppressWarnings("ReferenceEquality")
    public boolean isHeld() {
        return state == HELD;
    }

    /** The node that the call is written to; null unless it is Sent or Confirming. */
    public @Nullable NodeAddress sentTo() {
        return state.sentTo();
    }

    public boolean isConfirming() {
        return state instanceof CallState.Confirming;
    }

    /** Whether the call has ended, or its caller has withdrawn it. */
    @SuppressWarnings("ReferenceEquality")
    public boolean isDone() {
        return state == ENDED || isWithdrawn();
    }

    /** As with Lettuce's cluster client, cancelling does not stop a write that is about to be written. Fire-and-forget code relies on that. */
    private boolean isWithdrawn() {
        return command.isDone()
                && !(slot != NO_CLUSTER && state instanceof CallState.Queued && isWrite() && !traits.blocks(request));
    }

    public void markHeld() {
        transitionIfUnsent(HELD);
    }

    /** @param waitReason says why there is no connection yet, should the call time out */
    public void markConnecting(Supplier<String> waitReason) {
        transitionIfUnsent(new CallState.Connecting(waitReason));
    }

    public void markQueued(QueuingLink link) {
        transitionIfUnsent(new CallState.Queued(link));
    }

    /** Returns false if the call has ended, and so must not be written. */
    public boolean markSent(NodeAddress node) {
        return !isWithdrawn() && transitionIfUnsent(new CallState.Sent(node)) != null;
    }

    /** Returns the call to Routing, because no node has executed it or because it may be repeated. */
    public void markUnsent() {
        transition(ROUTING);
    }

    /**
     * Waits for replicas, for no longer than the durability allows.
     *
     * @param failure makes the exception from a phrase such as "within its timeout"
     */
    public void markConfirming(Function<String, RedisException> failure, long nowNanos) {
        transition(new CallState.Confirming(sentTo(), failure));
        long limitNanos = policy.durability().timeoutNanos();
        if (limitNanos < deadlineNanos - nowNanos) {
            deadlineNanos = nowNanos + limitNanos;
        }
    }

    /** Returns the former state; null if the call has ended, and so stays as it is. */
    @SuppressWarnings("ReferenceEquality")
    private @Nullable CallState transition(CallState next) {
        for (CallState current = state; current != ENDED; current = state) {
            if (STATE.compareAndSet(this, current, next)) {
                return current;
            }
        }
        return null;
    }

    private @Nullable CallState transitionIfUnsent(CallState next) {
        for (CallState current = state; current instanceof CallState.Unsent; current = state) {
            if (STATE.compareAndSet(this, current, next)) {
                return current;
            }
        }
        return null;
    }

    // Ending

    /** Ends the call. Returns true to exactly one thread, which may then complete the command. */
    public boolean claim() {
        boolean ended = transition(ENDED) != null;
        if (ended) {
            removePendingWrite();
        }
        return ended;
    }

    public boolean fail(Throwable cause) {
        return claim() && command.completeExceptionally(cause);
    }

    /** Fails a call that cannot be sent now. An earlier attempt of it may have run all the same. */
    public void refuse(String reason) {
        fail(CallFailures.refused(this, reason));
    }

    /** Fails the call if its reply would arrive on the thread that waits for it, and returns whether that is so. */
    public boolean failIfWouldDeadlock(Connection connection) {
        boolean deadlocks = blocksEventLoopOf(connection);
        if (deadlocks) {
            fail(CallFailures.deadlock(this));
        }
        return deadlocks;
    }

    void expire() {
        expire(timeoutNanos);
    }

    /** Applies a shorter timeout, besides the time for which the command blocks. Returns whether that has passed. */
    public boolean expireIfOlderThan(long limitNanos, long nowNanos) {
        long ageNanos = nowNanos - timedFromNanos;
        boolean overdue = ageNanos >= limitNanos && ageNanos >= limitNanos + blockNanos();
        if (overdue) {
            expire(limitNanos + blockNanos());
        }
        return overdue;
    }

    private void expire(long limitNanos) {
        CallState last = transition(ENDED);
        if (last != null) {
            onAborted(last, CallFailures.timedOut(this, last, limitNanos));
        }
    }

    /** Fails the call with the exception for its state. See {@link CallFailures#aborted} for the arguments. */
    public void abort(String when, String waitReason) {
        CallState last = transition(ENDED);
        if (last != null) {
            onAborted(last, CallFailures.aborted(this, last, when, waitReason));
        }
    }

    /** As {@link #abort}, but leaves a written call alone. Returns whether it has failed the call. */
    public boolean abortIfUnsent(String when, String waitReason) {
        CallState last = transitionIfUnsent(ENDED);
        return last != null && onAborted(last, CallFailures.aborted(this, last, when, waitReason));
    }

    private boolean onAborted(CallState last, RedisException failure) {
        removePendingWrite();
        if (last instanceof CallState.Sent && !command.isDone()) {
            runFence();
        }
        return command.completeExceptionally(failure);
    }

    private void removePendingWrite() {
        PendingWrites.Entry entry = pendingWrite;
        if (entry != null) {
            entry.remove();
        }
    }

    /**
     * Registers the fence: an action that kills the call's dedicated connection if the call is aborted in flight. It runs before the caller
     * learns of the failure, so that this command cannot execute after the caller's next write.
     */
    public void fenceIfUnanswered(Runnable action) {
        fence = action;
    }

    /** Removes and returns the fence when the reply arrives. Null if the call was aborted, so that its connection is being closed. */
    public @Nullable Runnable takeFence() {
        return FENCE.getAndSet(this, null);
    }

    public void runFence() {
        Runnable action = takeFence();
        if (action != null) {
            action.run();
        }
    }
}
