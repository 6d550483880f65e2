package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.link.WriteBatch;
import dev.lockstep.client.internal.route.ExclusiveLink;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.Standing;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.RedisCommand;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Writes the calls of one exclusive (single-caller) connection in order. Validates a link taken from the idle pool, and transparently
 * replaces it if it is unusable.
 */
final class ExclusiveWriter implements ExclusiveLink.Borrower {

    /* A pooled link may have died, or its server may have become a replica. So a probe (INFO replication or PING) is written before the
     * first call:
     * - MULTI and WATCH are written together with the probe, which saves a round trip. They change no data, so they can be written again on
     * a new link if the probe fails.
     * - All other calls wait for the probe's reply.
     * - As an exception, a complete transaction does not wait if the link was used very recently. */

    /** A call that waits to be written. Its methods run on the event loop. */
    interface Outgoing {

        Call call();

        /** A command whose reply on this link goes to the call. */
        RedisCommand<?, ?, ?> newAttempt(ExclusiveLink link);

        /** Marks the call as sent, and passes on the commands to write for it. */
        void send(ExclusiveLink link, Consumer<RedisCommand<?, ?, ?>> batch);
    }

    /** Commands inside a transaction are buffered (linger) up to this size, so that they can be written together. */
    private static final int MAX_LINGERING_BYTES = 8 << 10;

    /** If a link was idle for less than this, a complete transaction does not wait for the probe's reply. */
    private static final long RECENT_USE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final ClientCore core;
    private final ExclusiveConnector.BorrowedLink borrowed;
    private final Runnable failPendingCalls;
    private final BooleanSupplier isIdle;
    private final Queue<Outgoing> outbox = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean drainScheduled = new AtomicBoolean();
    private volatile ExclusiveLink link;

    /** Whether all calls may be written to the link. Once true, the link is never replaced. */
    private volatile boolean validated;

    private volatile boolean hasExec;
    private volatile boolean demoted;
    private volatile boolean closed;

    /** The pooled link, if it has failed its validation. Its replies are then ignored. */
    private volatile @Nullable ExclusiveLink rejectedLink;

    private volatile @Nullable CompletableFuture<?> replacement;

    /** Confined to the thread that uses the connection. */
    private int lingeringBytes;

    // These three fields are confined to the current link's event loop. The speculative calls are the MULTI and WATCH
    // commands that were written before the probe's reply.
    private final List<Outgoing> speculative = new ArrayList<>(1);
    private @Nullable Long probedAtNanos;
    private boolean usedSinceKeepAlive;

    /**
     * @param failPendingCalls fails the open calls; may run more than once
     * @param isIdle whether no call and no transaction is open
     */
    ExclusiveWriter(
            ClientCore core,
            ExclusiveConnector.BorrowedLink borrowed,
            Runnable failPendingCalls,
            BooleanSupplier isIdle) {
        this.core = core;
        this.borrowed = borrowed;
        this.failPendingCalls = failPendingCalls;
        this.isIdle = isIdle;
        this.link = borrowed.link();
        this.validated = borrowed.idleSinceNanos() == null;
        link.lendTo(this);
    }

    ExclusiveLink link() {
        return link;
    }

    boolean isOpen() {
        return !closed && (!validated || link.isOpen());
    }

    /** Whether this is the pooled link, and its probe has found a replica. A transaction may already have been written to it. */
    boolean isDemoted(ExclusiveLink other) {
        return demoted && other == borrowed.link();
    }

    boolean isRejected(ExclusiveLink other) {
        return other == rejectedLink;
    }

    /**
     * Queues a call for writing.
     *
     * @param mayLinger whether the call may be buffered until a later call is written, as a command inside MULTI may
     */
    void add(Outgoing outgoing, boolean mayLinger) {
        outbox.add(outgoing);
        if (outgoing.call().command.getType() == CommandType.EXEC) {
            hasExec = true;
        }
        lingeringBytes += outgoing.call().request.length();
        if (mayLinger && lingeringBytes < MAX_LINGERING_BYTES) {
            // onTimer() writes the buffered calls shortly afterwards, if no later call does.
            link.startTimer();
        } else {
            lingeringBytes = 0;
            scheduleDrain();
        }
    }

    private void scheduleDrain() {
        if (!drainScheduled.get() && drainScheduled.compareAndSet(false, true)) {
            ExclusiveLink target = link;
            target.execute(() -> {
                drainScheduled.set(false);
                if (target == link) {
                    drain(target);
                } else {
                    scheduleDrain();
                }
            });
        }
    }

    private void drain(ExclusiveLink target) {
        if (closed || !target.isOpen()) {
            onLoss(target);
            return;
        }
        usedSinceKeepAlive = true;
        WriteBatch batch = new WriteBatch(target.connection);
        if (!validated) {
            validate(target, batch);
        }
        while (validated && !closed && !outbox.isEmpty()) {
            Outgoing next = outbox.remove();
            next.send(target, command -> batch.add(command, next.call().request.length()));
        }
        batch.flush();
    }

    private void validate(ExclusiveLink target, WriteBatch batch) {
        if (target != borrowed.link()) {
            // This is a new link that replaces the pooled one. It needs no probe, but the speculative calls must be
            // written again.
            speculative.forEach(outgoing -> batch.add(outgoing.newAttempt(target), 0));
            markValidated(target);
            return;
        }
        if (probedAtNanos == null) {
            probedAtNanos = core.nowNanos();
            batch.add(newProbe(target), 0);
            target.startTimer();
        }
        while (!outbox.isEmpty() && isReplayable(outbox.element().call())) {
            Outgoing next = outbox.remove();
            speculative.add(next);
            batch.add(next.newAttempt(target), 0);
        }
        if (hasExec && core.nowNanos() - idleSinceNanos() < RECENT_USE_NANOS) {
            markValidated(target);
        }
    }

    private static boolean isReplayable(Call call) {
        return call.command.getType() == CommandType.MULTI || call.command.getType() == CommandType.WATCH;
    }

    /**
     * Marks the speculative calls as sent. If one has timed out meanwhile, closes the connection, since later calls might run without their
     * MULTI or WATCH.
     */
    private void markValidated(ExclusiveLink target) {
        validated = true;

        if (!speculative.stream().allMatch(sent -> sent.call().markSent(target.address()))) {
            close();
        }
        speculative.clear();
    }

    private RedisCommand<?, ?, ?> newProbe(ExclusiveLink target) {
        boolean reportsRole = target.reachedServer.standing().reportedRole() != null;
        var probe = new AsyncCommand<>(
                reportsRole
                        ? InternalCommands.text(CommandType.INFO, "replication")
                        : InternalCommands.text(CommandType.PING));
        probe.whenComplete((reply, failure) -> {
            // The substring check avoids parsing in the common case.
            demoted = failure == null
                    && reportsRole
                    && !reply.contains("role:master")
                    && Standing.of(reply).role() != Role.PRIMARY;
            boolean failed =
                    failure != null && (reportsRole || !ErrorReplies.isUnsupportedOrDenied(ErrorReplies.of(failure)));
            if (validated) {
                return;
            }
            if (demoted || failed) {
                replaceLink(target);
            } else if (!isRejected(target)) {
                if (target.isOpen()) {
                    markValidated(target);
                }
                drain(target);
            }
        });
        return probe;
    }

    private long idleSinceNanos() {
        return Objects.requireNonNull(borrowed.idleSinceNanos());
    }

    /** Enforces the timeout of an unanswered probe, or else writes the buffered calls. */
    @Override
    public void onTimer(ExclusiveLink target) {
        if (!validated && target == borrowed.link() && !isRejected(target) && probedAtNanos != null) {
            if (core.nowNanos() - probedAtNanos
                    < core.environment.deployment().socketTimeout().toNanos()) {
                target.startTimer();
            } else {
                replaceLink(target);
            }
        } else if (!outbox.isEmpty()) {
            scheduleDrain();
        }
    }

    @Override
    public void onLoss(ExclusiveLink target) {
        // The loss of a validated or replacement link fails the calls. A pooled link that is lost before its
        // validation is replaced as soon as a call needs it.
        if (closed || (!isRejected(target) && (validated || target != borrowed.link()))) {
            closed = true;
            failPendingCalls.run();
        } else if (probedAtNanos != null || !outbox.isEmpty()) {
            replaceLink(target);
        }
    }

    private void replaceLink(ExclusiveLink target) {
        if (isRejected(target)) {
            return;
        }
        rejectedLink = target;
        if (closed) {
            close();
            return;
        }
        Outgoing first = speculative.isEmpty() ? outbox.element() : speculative.getFirst();
        target.close();
        target.shard.idleExclusives.clear(); // the others have been idle for longer
        target.shard.context.requestProbe(target.address(), "an idle exclusive connection failed");
        CompletableFuture<ExclusiveConnector.BorrowedLink> next =
                ExclusiveConnector.connect(core, borrowed.slot(), first.call());
        replacement = next;
        next.whenComplete((opened, _) -> {
            if (opened != null) {
                opened.link().lendTo(this);
                link = opened.link();
            }
            if (opened == null || closed) {
                close();
            } else {
                scheduleDrain();
            }
        });
    }

    @Override
    public void keepAlive(ExclusiveLink target) {
        if (validated && isOpen() && !usedSinceKeepAlive && isIdle.getAsBoolean()) {
            target.connection.write(InternalCommands.text(CommandType.PING));
        }
        usedSinceKeepAlive = false;
    }

    /** Gives the link back for reuse. No call may be open. */
    void release(boolean unwatch) {
        ExclusiveLink target = link;
        if (closed || !target.isOpen() || isDemoted(target)) {
            close();
        } else if (!unwatch) {
            target.release(validated ? core.nowNanos() : idleSinceNanos());
        } else {
            var reply = new AsyncCommand<>(InternalCommands.text(CommandType.UNWATCH));
            reply.whenComplete((_, failure) -> {
                if (failure != null) {
                    target.close();
                }
            });
            // The next borrower's probe follows it on the event loop.
            target.execute(() -> target.connection.write(reply));
            // Backdating the last use makes the next borrower wait for its probe, and so for the outcome of the
            // UNWATCH.
            target.release(core.nowNanos() - RECENT_USE_NANOS);
        }
    }

    void close() {
        closed = true;
        CompletableFuture<?> connecting = replacement;
        if (connecting != null) {
            connecting.cancel(false);
        }
        link.close();
        link.execute(failPendingCalls); // the link may have been lost earlier
    }
}
