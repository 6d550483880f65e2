package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.link.WriteBatch;
import dev.lockstep.client.internal.route.ExclusiveLink;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Standing;
import dev.lockstep.topology.internal.ErrorReplies;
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

/** Writes the calls of one exclusive connection in order, and replaces a reused link that turns out to be unusable. */
final class ExclusiveWriter implements ExclusiveLink.Borrower {

    /* An idle link may have died, or its server may have been demoted. So a probe precedes the first call. MULTI and WATCH travel with the
     * probe, which saves a round trip. They change no data, so they count as unsent until its reply, and can be written again on a new
     * link. All other calls wait for that reply, except a whole transaction on a link that was in use a moment ago. */

    /** A call that waits to be written. Its methods run on the event loop. */
    interface Outgoing {

        Call call();

        /** A command whose reply on this link goes to the call. */
        RedisCommand<?, ?, ?> attempt(ExclusiveLink link);

        /** Marks the call as sent, and passes on the commands to write for it. */
        void send(ExclusiveLink link, Consumer<RedisCommand<?, ?, ?>> batch);
    }

    private static final int MAX_LINGERING_BYTES = 8 << 10;

    private static final long RECENT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final ClientCore core;
    private final ExclusiveConnector.BorrowedLink borrowed;
    private final Runnable onLoss;
    private final BooleanSupplier isIdle;
    private final Queue<Outgoing> outbox = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean scheduled = new AtomicBoolean();
    private volatile ExclusiveLink link;

    /** Once true, the link is never replaced. */
    private volatile boolean accepted;

    private volatile boolean hasExec;
    private volatile boolean demoted;
    private volatile boolean closed;

    /** The reused link, once its replies no longer count. */
    private volatile @Nullable ExclusiveLink rejected;

    private volatile @Nullable CompletableFuture<?> replacement;

    /** Confined to the thread that uses the connection. */
    private int lingeringBytes;

    // Confined to the event loop of the present link.
    private final List<Outgoing> speculative = new ArrayList<>(1);
    private @Nullable Long probedAt;
    private boolean usedLately;

    /**
     * @param onLoss fails the open calls; may run more than once
     * @param isIdle whether no call and no transaction is open
     */
    ExclusiveWriter(
            ClientCore core, ExclusiveConnector.BorrowedLink borrowed, Runnable onLoss, BooleanSupplier isIdle) {
        this.core = core;
        this.borrowed = borrowed;
        this.onLoss = onLoss;
        this.isIdle = isIdle;
        this.link = borrowed.link();
        this.accepted = borrowed.idleSince() == null;
        link.lendTo(this);
    }

    ExclusiveLink link() {
        return link;
    }

    boolean isOpen() {
        return !closed && (!accepted || link.isOpen());
    }

    /** Whether the probe has found a replica, after a transaction was written behind it. */
    boolean isDemoted(ExclusiveLink other) {
        return demoted && other == borrowed.link();
    }

    boolean isRejected(ExclusiveLink other) {
        return other == rejected;
    }

    /** @param mayLinger whether nobody waits for its reply before a later call's, so that it may be written with that call */
    void add(Outgoing outgoing, boolean mayLinger) {
        outbox.add(outgoing);
        if (outgoing.call().command.getType() == CommandType.EXEC) {
            hasExec = true;
        }
        lingeringBytes += outgoing.call().request.length();
        if (mayLinger && lingeringBytes < MAX_LINGERING_BYTES) {
            link.startTimer();
        } else {
            lingeringBytes = 0;
            wake();
        }
    }

    private void wake() {
        if (!scheduled.get() && scheduled.compareAndSet(false, true)) {
            ExclusiveLink target = link;
            target.execute(() -> {
                scheduled.set(false);
                if (target == link) {
                    drain(target);
                } else {
                    wake();
                }
            });
        }
    }

    private void drain(ExclusiveLink target) {
        if (closed || !target.isOpen()) {
            onLoss(target);
            return;
        }
        usedLately = true;
        WriteBatch batch = new WriteBatch(target.connection);
        if (!accepted) {
            validate(target, batch);
        }
        while (accepted && !closed && !outbox.isEmpty()) {
            Outgoing next = outbox.remove();
            next.send(target, command -> batch.add(command, next.call().request.length()));
        }
        batch.flush();
    }

    private void validate(ExclusiveLink target, WriteBatch batch) {
        if (target != borrowed.link()) {
            speculative.forEach(again -> batch.add(again.attempt(target), 0));
            accept(target);
            return;
        }
        if (probedAt == null) {
            probedAt = core.now();
            batch.add(probe(target), 0);
            target.startTimer();
        }
        while (!outbox.isEmpty() && isReplayable(outbox.element().call())) {
            Outgoing next = outbox.remove();
            speculative.add(next);
            batch.add(next.attempt(target), 0);
        }
        if (hasExec && core.now() - idleSince() < RECENT_NANOS) {
            accept(target);
        }
    }

    private static boolean isReplayable(Call call) {
        return call.command.getType() == CommandType.MULTI || call.command.getType() == CommandType.WATCH;
    }

    /** The calls after one that has timed out meanwhile might run without their MULTI or WATCH, so that closes the connection. */
    private void accept(ExclusiveLink target) {
        accepted = true;

        if (!speculative.stream().allMatch(sent -> sent.call().send(target.address()))) {
            close();
        }
        speculative.clear();
    }

    private RedisCommand<?, ?, ?> probe(ExclusiveLink target) {
        boolean showsRole = target.landing.standing().told() != null;
        var probe = new AsyncCommand<>(
                showsRole ? OwnCommand.text(CommandType.INFO, "replication") : OwnCommand.text(CommandType.PING));
        probe.whenComplete((reply, failure) -> {
            // The search spares the usual reply its parsing.
            demoted = failure == null
                    && showsRole
                    && !reply.contains("role:master")
                    && Standing.of(reply).role() != Role.PRIMARY;
            boolean failed = failure != null && (showsRole || !ErrorReplies.isForbidden(ErrorReplies.of(failure)));
            if (accepted) {
                return;
            }
            if (demoted || failed) {
                reject(target);
            } else if (!isRejected(target)) {
                if (target.isOpen()) {
                    accept(target);
                }
                drain(target);
            }
        });
        return probe;
    }

    private long idleSince() {
        return Objects.requireNonNull(borrowed.idleSince());
    }

    @Override
    public void onTimer(ExclusiveLink target) {
        if (!accepted && target == borrowed.link() && !isRejected(target) && probedAt != null) {
            if (core.now() - probedAt
                    < core.environment.deployment().socketTimeout().toNanos()) {
                target.startTimer();
            } else {
                reject(target);
            }
        } else if (!outbox.isEmpty()) {
            wake();
        }
    }

    @Override
    public void onLoss(ExclusiveLink target) {
        if (closed || (!isRejected(target) && (accepted || target != borrowed.link()))) {
            closed = true;
            onLoss.run();
        } else if (probedAt != null || !outbox.isEmpty()) {
            reject(target);
        }
    }

    private void reject(ExclusiveLink target) {
        if (isRejected(target)) {
            return;
        }
        rejected = target;
        if (closed) {
            close();
            return;
        }
        Outgoing first = speculative.isEmpty() ? outbox.element() : speculative.get(0);
        target.close();
        target.shard.idleExclusives.clear(); // the others have been idle for longer
        target.shard.context.suspect(target.address(), "an idle exclusive connection failed");
        CompletableFuture<ExclusiveConnector.BorrowedLink> next =
                ExclusiveConnector.connect(core, borrowed.slot(), first.call());
        replacement = next;
        next.whenComplete((opened, failure) -> {
            if (opened != null) {
                opened.link().lendTo(this);
                link = opened.link();
            }
            if (opened == null || closed) {
                close();
            } else {
                wake();
            }
        });
    }

    @Override
    public void keepAlive(ExclusiveLink target) {
        if (accepted && isOpen() && !usedLately && isIdle.getAsBoolean()) {
            target.connection.write(OwnCommand.text(CommandType.PING));
        }
        usedLately = false;
    }

    /** Gives the link back for reuse. No call may be open. */
    void release(boolean unwatch) {
        ExclusiveLink target = link;
        if (closed || !target.isOpen() || isDemoted(target)) {
            close();
        } else if (!unwatch) {
            target.release(accepted ? core.now() : idleSince());
        } else {
            var reply = new AsyncCommand<>(OwnCommand.text(CommandType.UNWATCH));
            reply.whenComplete((ok, failure) -> {
                if (failure != null) {
                    target.close();
                }
            });
            // The next borrower's probe follows it on the event loop.
            target.execute(() -> target.connection.write(reply));
            target.release(core.now() - RECENT_NANOS);
        }
    }

    void close() {
        closed = true;
        CompletableFuture<?> connecting = replacement;
        if (connecting != null) {
            connecting.cancel(false);
        }
        link.close();
        link.execute(onLoss); // the link may have been lost earlier
    }
}
