package dev.lockstep.client.internal.path;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Request;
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
 * Holds back the calls of one connection or batch that would otherwise overtake an earlier one. Thread-safe.
 *
 * <p>Calls keep their order only within a lane. So a call of a pipeline waits until the calls in another lane have ended. While a
 * server is asked which lane a call needs, later calls wait too, except for other threads' reads from replicas.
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
    private final Queue<Turn> waiting = new ArrayDeque<>();

    @GuardedBy("this")
    private final Set<Turn> blocked = new HashSet<>();

    /** How many calls of a pipeline are under way, all in {@link #lane}. */
    @GuardedBy("this")
    private int running;

    @GuardedBy("this")
    private Lane lane = Lane.PRIMARY;

    @GuardedBy("this")
    private boolean releasing;

    @GuardedBy("this")
    private @Nullable Thread lastReleasedThread;

    /** Written under the lock. False only while nothing waits and no call of a pipeline runs. */
    private volatile boolean busy;

    /** @param executor sends the calls that have waited, on a thread that no caller blocks */
    CallQueue(CommandLookup lookup, Executor executor) {
        this.lookup = lookup;
        this.executor = executor;
    }

    /** Sends the command over the path, now or at its turn. */
    void add(CommandPath path, RedisCommand<?, ?, ?> command, Request request, boolean pipelined) {
        CommandTraits listed = CommandTraits.of(command);
        CompletableFuture<?> discovery = path.pendingDiscovery(command, request);
        if (!busy && !pipelined && discovery == null && listed.isKnown() && !listed.blocks(request)) {
            path.dispatchOrFail(command, request, listed);
            return;
        }
        CompletableFuture<CommandTraits> traits = listed.isKnown()
                ? CompletableFuture.completedFuture(listed)
                : lookup.traitsOf(command.getType(), request);
        if (discovery != null) {
            traits = traits.thenCombine(discovery, (known, done) -> known);
        }
        Turn turn = new Turn(path, command, request, traits, pipelined);
        if (startsAtOnce(turn)) {
            turn.send();
            return;
        }
        turn.held = path.hold(turn.command, request, listed);
        synchronized (this) {
            waiting.add(turn);
            busy = true;
        }
        if (!traits.isDone()) {
            traits.thenRun(this::wake);
        }
        wake();
    }

    /** Fails the calls that wait here or block in a server, since an application stops a consumer by closing its connection. */
    void close(CommandPath path) {
        List<Turn> unsent;
        List<Turn> sent;
        synchronized (this) {
            unsent = List.copyOf(waiting);
            sent = List.copyOf(blocked);
            waiting.clear();
        }
        unsent.forEach(turn -> turn.command.completeExceptionally(closed(turn.command)));
        sent.forEach(turn -> turn.command.completeExceptionally(new OutcomeUnknownException(turn.command.getType()
                + " was not answered before its connection was closed. It may have been executed")));
        if (!sent.isEmpty()) {
            path.dropEndedBlockingCalls();
        }
    }

    static NotSentException closed(RedisCommand<?, ?, ?> command) {
        return new NotSentException("Connection is closed, so " + command.getType()
                + " was not sent. Take another one from View.connection()");
    }

    private synchronized boolean startsAtOnce(Turn turn) {
        boolean now = mayStart(turn) && ((waiting.isEmpty() && !releasing) || mayOvertake(turn));
        if (now) {
            start(turn);
        }
        return now;
    }

    /** A look-up needs a primary, so it can last for a whole failover. */
    @GuardedBy("this")
    private boolean mayOvertake(Turn turn) {
        return !turn.pipelined
                && turn.isForReplicas()
                && !(releasing && turn.thread.equals(lastReleasedThread))
                && waiting.stream()
                        .noneMatch(other -> !other.ended && (other.pipelined || other.thread.equals(turn.thread)));
    }

    @GuardedBy("this")
    private boolean mayStart(Turn turn) {
        return turn.traits.isDone() && (running == 0 || (lane != Lane.BLOCKING && laneOf(turn) == lane));
    }

    /** A read follows earlier calls to the primary, so that alternating reads and writes do not need a round trip each. */
    @GuardedBy("this")
    private Lane laneOf(Turn turn) {
        if (turn.traits.join().blocks(turn.request)) {
            return Lane.BLOCKING;
        }
        return turn.isForReplicas() && (running == 0 || lane == Lane.REPLICAS) ? Lane.REPLICAS : Lane.PRIMARY;
    }

    @GuardedBy("this")
    private void start(Turn turn) {
        if (laneOf(turn) == Lane.BLOCKING) {
            blocked.add(turn);
        }
        if (turn.pipelined) {
            lane = laneOf(turn);
            turn.runs = true;
            running++;
            busy = true;
            if (lane == Lane.PRIMARY && turn.traits.join().isRead()) {
                turn.path = turn.path.with(turn.path.policy().reading(Freshness.PRIMARY));
            }
        }
    }

    private void wake() {
        synchronized (this) {
            if (releasing || !keepsReleasing()) {
                return;
            }
        }
        executor.execute(this::release);
    }

    @GuardedBy("this")
    private boolean keepsReleasing() {
        while (!waiting.isEmpty() && waiting.element().ended) {
            waiting.remove();
        }
        releasing = !waiting.isEmpty() && mayStart(waiting.element());
        busy = running > 0 || !waiting.isEmpty();
        return releasing;
    }

    private void release() {
        for (Turn turn = next(); turn != null; turn = next()) {
            turn.send();
        }
    }

    private synchronized @Nullable Turn next() {
        if (!keepsReleasing()) {
            return null;
        }
        Turn turn = waiting.remove();
        lastReleasedThread = turn.thread;
        start(turn);
        return turn;
    }

    /** The place of one command in the queue. */
    private final class Turn {

        final RedisCommand<?, ?, ?> command;
        final Request request;
        final CompletableFuture<CommandTraits> traits;
        final boolean pipelined;
        final Thread thread = Thread.currentThread();
        CommandPath path;

        /** Keeps the command's deadline while it waits; null if it never waited. */
        @Nullable
        Call held;

        // Under the lock of the queue.
        boolean runs;
        boolean ended;

        Turn(
                CommandPath path,
                RedisCommand<?, ?, ?> command,
                Request request,
                CompletableFuture<CommandTraits> traits,
                boolean pipelined) {
            this.command = new WatchedCommand<>(command, this::end);

            this.path = path;
            this.request = request;
            this.traits = traits;
            this.pipelined = pipelined;
        }

        boolean isForReplicas() {
            return path.isForReplicas(traits.join());
        }

        void send() {
            if (held == null) {
                path.dispatchOrFail(command, request, traits.join());
            } else if (!path.release(held, traits.join(), command)) {
                end();
            }
        }

        private void end() {
            synchronized (CallQueue.this) {
                running -= runs ? 1 : 0;
                runs = false;
                ended = true;
                blocked.remove(this);
            }
            wake();
        }
    }
}
