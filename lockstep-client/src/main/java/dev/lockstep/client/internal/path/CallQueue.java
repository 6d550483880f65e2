package dev.lockstep.client.internal.path;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.lettuce.WatchedCommand;
import io.lettuce.core.protocol.RedisCommand;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Delays the calls of one logical connection or batch that would otherwise overtake an earlier one. For example, a pipeline's SET must not
 * reach the primary before a replica has answered the preceding GET. Lock-free.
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

    /** The calls of a pipeline that are under way, all in one lane. */
    private record InFlight(Lane lane, int count) {}

    private enum EntryState {
        UNCOUNTED,
        COUNTED_IN_PIPELINE,
        COMPLETED
    }

    private final CommandLookup lookup;
    private final Executor executor;

    /** An entry stays here until it is sent, so that no later call overtakes it. Only {@link #drain} removes entries. */
    private final Queue<Entry> waiting = new ConcurrentLinkedQueue<>();

    private final ConcurrentMap<Long, Entry> blockingInFlight = new ConcurrentSkipListMap<>();
    private final AtomicLong blockingSequence = new AtomicLong();

    /** Null while no call of a pipeline is under way. */
    private final AtomicReference<@Nullable InFlight> inFlight = new AtomicReference<>();

    private final AtomicBoolean drainScheduled = new AtomicBoolean();

    /** @param executor sends the calls that have waited, on a single thread that no caller blocks */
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
        if (waiting.isEmpty()
                && inFlight.get() == null
                && !pipelined
                && discovery == null
                && staticTraits.isKnown()
                && !staticTraits.blocks(request)) {
            dispatcher.dispatchOrFail(command, request, staticTraits);
            return;
        }
        CompletableFuture<CommandTraits> traits = traitsOnceRoutable(command, request, staticTraits, discovery);
        Entry entry = new Entry(dispatcher, command, request, traits, pipelined);
        if ((waiting.isEmpty() || mayOvertake(entry)) && tryAdmit(entry)) {
            entry.send();
            return;
        }
        entry.timeoutCall = dispatcher.startTimeout(entry.command, request, staticTraits);
        waiting.add(entry);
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
        return discovery == null ? traits : traits.thenCombine(discovery, (known, _) -> known);
    }

    /** Fails the calls that wait here or block in a server, since an application stops a consumer by closing its connection. */
    void close(CallDispatcher dispatcher) {
        for (Entry entry : waiting) {
            Objects.requireNonNull(entry.timeoutCall).fail(closedException(entry.command));
        }
        List<Entry> sent = List.copyOf(blockingInFlight.values());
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

    /** Lets other threads' replica reads pass, since a command lookup needs a primary, and so can last for a whole failover. */
    private boolean mayOvertake(Entry entry) {
        return !entry.pipelined
                && entry.traits.isDone()
                && entry.isForReplicas()
                && waiting.stream().noneMatch(earlier -> earlier.mustPrecede(entry));
    }

    /** Whether the entry's lane is known, and any pipelined calls in flight are in that same, non-blocking lane. */
    private static boolean isLaneAvailable(Entry entry, @Nullable InFlight others) {
        return entry.traits.isDone()
                && (others == null || (others.lane != Lane.BLOCKING && laneOf(entry, others) == others.lane));
    }

    /**
     * Chooses the entry's lane. While pipelined calls are in flight to the primary, a replica read goes there too, so that alternating
     * reads and writes do not need a round trip each.
     */
    private static Lane laneOf(Entry entry, @Nullable InFlight others) {
        if (entry.traits.join().blocks(entry.request)) {
            return Lane.BLOCKING;
        }
        return entry.isForReplicas() && (others == null || others.lane == Lane.REPLICAS) ? Lane.REPLICAS : Lane.PRIMARY;
    }

    private boolean tryAdmit(Entry entry) {
        while (true) {
            InFlight others = inFlight.get();
            if (!isLaneAvailable(entry, others)) {
                return false;
            }
            Lane lane = laneOf(entry, others);
            if (!entry.pipelined
                    || inFlight.compareAndSet(others, new InFlight(lane, others == null ? 1 : others.count + 1))) {
                entry.onAdmitted(lane);
                return true;
            }
        }
    }

    private void leavePipeline() {
        inFlight.updateAndGet(
                before -> before == null || before.count == 1 ? null : new InFlight(before.lane, before.count - 1));
    }

    private void scheduleDrain() {
        Entry head = waiting.peek();
        if (head != null
                && (head.isCompleted() || isLaneAvailable(head, inFlight.get()))
                && drainScheduled.compareAndSet(false, true)) {
            executor.execute(this::drain);
        }
    }

    private void drain() {
        drainScheduled.set(false);
        for (Entry head = waiting.peek(); head != null; head = waiting.peek()) {
            if (!head.isCompleted()) {
                if (!tryAdmit(head)) {
                    return;
                }
                head.send();
            }
            waiting.remove();
        }
    }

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

        private final AtomicReference<EntryState> state = new AtomicReference<>(EntryState.UNCOUNTED);

        /** The key in {@code blockingInFlight}; 0 for other commands. */
        private volatile long blockingId;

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
            return !isCompleted() && (pipelined || thread.equals(later.thread));
        }

        boolean isCompleted() {
            return state.get() == EntryState.COMPLETED;
        }

        /** The command may time out at any moment, so each step is undone if it has. */
        void onAdmitted(Lane lane) {
            if (pipelined && !state.compareAndSet(EntryState.UNCOUNTED, EntryState.COUNTED_IN_PIPELINE)) {
                leavePipeline();
            }
            if (lane == Lane.BLOCKING) {
                blockingId = blockingSequence.incrementAndGet();
                blockingInFlight.put(blockingId, this);
                if (isCompleted()) {
                    blockingInFlight.remove(blockingId);
                }
            } else if (pipelined && lane == Lane.PRIMARY && traits.join().isRead()) {
                dispatcher = dispatcher.withPolicy(dispatcher.policy().withFreshness(Freshness.PRIMARY));
            }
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
            if (state.getAndSet(EntryState.COMPLETED) == EntryState.COUNTED_IN_PIPELINE) {
                leavePipeline();
            }
            if (blockingId != 0) {
                blockingInFlight.remove(blockingId);
            }
            scheduleDrain();
        }
    }
}
