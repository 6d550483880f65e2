package dev.lockstep.client.internal.path;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.lettuce.WatchedCommand;
import io.lettuce.core.protocol.RedisCommand;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Delays the calls of one logical connection or batch that would otherwise overtake an earlier one. For example, a pipeline's SET must not
 * reach the primary before a replica has answered the preceding GET. Thread-safe.
 *
 * <p>Calls keep their order only within a lane: the replica connections, the primary connection, or a blocking connection. So a pipelined
 * call waits until the calls in another lane have completed. While {@code COMMAND INFO} determines the lane of an unknown command, later
 * calls wait too, except for other threads' replica reads.
 */
final class CallQueue {

    private enum Lane {
        REPLICAS,
        PRIMARY,
        /** Each call has a connection of its own, so only one runs at a time. */
        BLOCKING
    }

    private final CommandLookup lookup;
    private final Executor executor;

    @GuardedBy("this")
    private final Queue<Entry> waiting = new ArrayDeque<>();

    @GuardedBy("this")
    private final Set<Entry> blockingInFlight = new HashSet<>();

    /** How many calls of a pipeline are under way, all in {@link #lane}. */
    @GuardedBy("this")
    private int pipelinedInFlight;

    @GuardedBy("this")
    private Lane lane = Lane.PRIMARY;

    /** Whether {@link #drain} is scheduled or running. */
    @GuardedBy("this")
    private boolean draining;

    /** The caller of the entry that {@link #drain} removed last. That entry may still be unsent while {@code draining}. */
    @GuardedBy("this")
    private @Nullable Thread callerOfDrainedEntry;

    /** Written under the lock. False only while nothing waits and no call of a pipeline runs. */
    private volatile boolean fastPathDisabled;

    /** @param executor sends the calls that have waited, on a thread that no caller blocks */
    CallQueue(CommandLookup lookup, Executor executor) {
        this.lookup = lookup;
        this.executor = executor;
    }

    /** Dispatches the command now, or queues it until it can overtake no other. */
    void add(CallDispatcher dispatcher, RedisCommand<?, ?, ?> command, EncodedRequest request, boolean pipelined) {
        CommandTraits staticTraits = CommandTraits.of(command);
        // Non-null if the command goes to all shards of a cluster, and these are not known yet.
        CompletableFuture<?> discovery = dispatcher.pendingDiscovery(command, request);
        // Fast path: nothing is queued, and the command needs no lookup and no ordering.
        if (!fastPathDisabled
                && !pipelined
                && discovery == null
                && staticTraits.isKnown()
                && !staticTraits.blocks(request)) {
            dispatcher.dispatchOrFail(command, request, staticTraits);
            return;
        }
        CompletableFuture<CommandTraits> traits = traitsOnceRoutable(command, request, staticTraits, discovery);
        Entry entry = new Entry(dispatcher, command, request, traits, pipelined);
        if (tryAdmit(entry)) {
            entry.send();
            return;
        }
        entry.timeoutCall = dispatcher.startTimeout(entry.command, request, staticTraits);
        synchronized (this) {
            waiting.add(entry);
            fastPathDisabled = true;
        }
        if (!traits.isDone()) {
            traits.thenRun(this::scheduleDrain);
        }
        scheduleDrain();
    }

    private CompletableFuture<CommandTraits> traitsOnceRoutable(
            RedisCommand<?, ?, ?> command,
            EncodedRequest request,
            CommandTraits staticTraits,
            @Nullable CompletableFuture<?> discovery) {
        CompletableFuture<CommandTraits> traits = staticTraits.isKnown()
                ? CompletableFuture.completedFuture(staticTraits)
                : lookup.traitsOf(command.getType(), request);
        return discovery == null ? traits : traits.thenCombine(discovery, (known, done) -> known);
    }

    /** Fails the calls that wait here or block in a server, since an application stops a consumer by closing its connection. */
    void close(CallDispatcher dispatcher) {
        List<Entry> unsent;
        List<Entry> sent;
        synchronized (this) {
            unsent = List.copyOf(waiting);
            sent = List.copyOf(blockingInFlight);
            waiting.clear();
        }
        unsent.forEach(entry -> entry.command.completeExceptionally(closedException(entry.command)));
        sent.forEach(entry -> entry.command.completeExceptionally(new OutcomeUnknownException(entry.command.getType()
                + " received no reply before its connection was closed. It may have been executed")));
        if (!sent.isEmpty()) {
            dispatcher.dropEndedBlockingCalls();
        }
    }

    static NotSentException closedException(RedisCommand<?, ?, ?> command) {
        return new NotSentException("Connection is closed, so " + command.getType()
                + " was not sent. Get a new connection from View.connection()");
    }

    private synchronized boolean tryAdmit(Entry entry) {
        boolean isFirstInLine = waiting.isEmpty() && !draining;
        boolean admitted = isLaneAvailable(entry) && (isFirstInLine || mayOvertake(entry));
        if (admitted) {
            admit(entry);
        }
        return admitted;
    }

    /** Lets other threads' replica reads pass, since a command lookup needs a primary, and so can last for a whole failover. */
    @GuardedBy("this")
    private boolean mayOvertake(Entry entry) {
        if (entry.pipelined || !entry.isForReplicas()) {
            return false;
        }
        boolean ownCallIsBeingSent = draining && entry.thread.equals(callerOfDrainedEntry);
        return !ownCallIsBeingSent && waiting.stream().noneMatch(earlier -> earlier.mustPrecede(entry));
    }

    /** Whether the entry's lane is known, and any pipelined calls in flight are in that same, non-blocking lane. */
    @GuardedBy("this")
    private boolean isLaneAvailable(Entry entry) {
        return entry.traits.isDone() && (pipelinedInFlight == 0 || (lane != Lane.BLOCKING && laneOf(entry) == lane));
    }

    /**
     * Chooses the entry's lane. While pipelined calls are in flight to the primary, a replica read goes there too, so that alternating
     * reads and writes do not need a round trip each.
     */
    @GuardedBy("this")
    private Lane laneOf(Entry entry) {
        if (entry.traits.join().blocks(entry.request)) {
            return Lane.BLOCKING;
        }
        return entry.isForReplicas() && (pipelinedInFlight == 0 || lane == Lane.REPLICAS)
                ? Lane.REPLICAS
                : Lane.PRIMARY;
    }

    @GuardedBy("this")
    private void admit(Entry entry) {
        if (laneOf(entry) == Lane.BLOCKING) {
            blockingInFlight.add(entry);
        }
        if (entry.pipelined) {
            lane = laneOf(entry);
            entry.countedInPipeline = true;
            pipelinedInFlight++;
            fastPathDisabled = true;
            if (lane == Lane.PRIMARY && entry.traits.join().isRead()) {
                entry.dispatcher =
                        entry.dispatcher.withPolicy(entry.dispatcher.policy().withFreshness(Freshness.PRIMARY));
            }
        }
    }

    private void scheduleDrain() {
        synchronized (this) {
            if (draining) {
                return;
            }
            dropCompletedHead();
            draining = mayAdmitHead();
            if (!draining) {
                return;
            }
        }
        executor.execute(this::drain);
    }

    @GuardedBy("this")
    private void dropCompletedHead() {
        while (!waiting.isEmpty() && waiting.element().completed) {
            waiting.remove();
        }
        fastPathDisabled = pipelinedInFlight > 0 || !waiting.isEmpty();
    }

    @GuardedBy("this")
    private boolean mayAdmitHead() {
        return !waiting.isEmpty() && isLaneAvailable(waiting.element());
    }

    private void drain() {
        for (Entry entry = admitNext(); entry != null; entry = admitNext()) {
            entry.send();
        }
    }

    private synchronized @Nullable Entry admitNext() {
        dropCompletedHead();
        draining = mayAdmitHead();
        if (!draining) {
            return null;
        }
        Entry entry = waiting.remove();
        callerOfDrainedEntry = entry.thread;
        admit(entry);
        return entry;
    }

    /** One queued command. */
    private final class Entry {

        final RedisCommand<?, ?, ?> command;
        final EncodedRequest request;
        final CompletableFuture<CommandTraits> traits;
        final boolean pipelined;
        final Thread thread = Thread.currentThread();
        CallDispatcher dispatcher;

        /** Keeps the command's deadline while it waits; null if it never waited. */
        @Nullable
        Call timeoutCall;

        // Under the lock of the queue.
        boolean countedInPipeline;
        boolean completed;

        Entry(
                CallDispatcher dispatcher,
                RedisCommand<?, ?, ?> command,
                EncodedRequest request,
                CompletableFuture<CommandTraits> traits,
                boolean pipelined) {
            this.command = new WatchedCommand<>(command, this::onCompleted);

            this.dispatcher = dispatcher;
            this.request = request;
            this.traits = traits;
            this.pipelined = pipelined;
        }

        boolean isForReplicas() {
            return dispatcher.isForReplicas(traits.join());
        }

        boolean mustPrecede(Entry later) {
            return !completed && (pipelined || thread.equals(later.thread));
        }

        void send() {
            if (timeoutCall == null) {
                dispatcher.dispatchOrFail(command, request, traits.join());
            } else if (!dispatcher.dispatchQueued(timeoutCall, traits.join(), command)) {
                // The command has timed out, or is about to.
                onCompleted();
            }
        }

        private void onCompleted() {
            synchronized (CallQueue.this) {
                if (countedInPipeline) {
                    pipelinedInFlight--;
                    countedInPipeline = false;
                }
                completed = true;
                blockingInFlight.remove(this);
            }
            scheduleDrain();
        }
    }
}
