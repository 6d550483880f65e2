package dev.lockstep.client.internal.path;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.RefusedException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallFailures;
import dev.lockstep.client.internal.call.CallPolicy;
import dev.lockstep.client.internal.command.BlockTime;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.lettuce.Dispatcher;
import dev.lockstep.client.internal.lettuce.ObservedCommand;
import dev.lockstep.client.internal.path.Transaction.Step;
import dev.lockstep.client.internal.route.ExclusiveLink;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.buffer.ByteBuf;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Dispatches the commands of an exclusive connection: a link to the primary that one caller borrows, mainly for transactions. No command is
 * executed twice.
 *
 * <p><b>States.</b> The connection is open until it has a {@link #closeReason} or loses its link. While it is open, it has at most one open
 * {@link Transaction}: QUEUING from MULTI on, then COMMITTING after EXEC, DISCARDED after DISCARD, or REFUSED if the server rejects the
 * MULTI. On close, an idle link returns to the pool if its {@link LinkState} is CLEAN or WATCHING. A busy or DIRTY link is closed.
 *
 * <p><b>Threads.</b> One caller at a time dispatches. The link's event loop sends, and handles replies and loss. Any thread may close, as
 * the timer does when a call times out.
 *
 * <p><b>When the link is lost,</b> all pending calls fail, and so do later ones. A transaction without an EXEC fails as not sent. A write
 * that was sent has an unknown outcome, and its connection is fenced, so that it cannot run late. Only a pooled link that fails its
 * validation at first use is replaced, by {@link ExclusiveWriter}.
 */
public final class ExclusiveDispatcher implements Dispatcher {

    private static final int TRANSACTION = 1;
    private static final int REPLY = 2;

    /** A call and its place in a transaction. */
    private final class Entry implements ExclusiveWriter.Outgoing {

        final Call call;
        final Step step;

        /** Null if the step is OUTSIDE. */
        private final @Nullable Transaction transaction;

        /** Completes when {@code COMMAND INFO} has shown which of the executed commands only read; null if no lookup is needed. */
        @Nullable
        CompletableFuture<?> classified;

        Entry(Call call, Step step, @Nullable Transaction transaction) {
            this.call = call;
            this.step = step;
            this.transaction = transaction;
        }

        Transaction transaction() {
            return Objects.requireNonNull(transaction);
        }

        /** The calls that the server executes when it gets this one. */
        List<Call> executedCalls() {
            return step == Step.EXEC ? transaction().queuedCalls() : List.of(call);
        }

        @Override
        public Call call() {
            return call;
        }

        @Override
        public RedisCommand<?, ?, ?> newAttempt(ExclusiveLink link) {
            return observe(this, link);
        }

        @Override
        public void send(ExclusiveLink link, Consumer<RedisCommand<?, ?, ?>> batch) {
            write(this, link, batch);
        }
    }

    private record Encoded(RedisCommand<?, ?, ?> command, EncodedRequest request) {}

    private final ClientCore core;
    private final ExclusiveWriter writer;
    private final int slot;
    private volatile CallPolicy policy;

    /** The calls that a loss of the link must fail. Calls that have ended are removed lazily. */
    private final Queue<Entry> pending = new ConcurrentLinkedQueue<>();

    /**
     * What the link still waits for: a REPLY for each unanswered call, even one that has timed out, plus TRANSACTION while one is open. In one
     * value, so that no thread sees the link as idle between the commands of a transaction.
     */
    private final AtomicInteger outstanding = new AtomicInteger();

    private final AtomicReference<LinkState> linkState = new AtomicReference<>(LinkState.CLEAN);

    /** The end of the message for calls after the close; null until then. */
    private final AtomicReference<@Nullable String> closeReason = new AtomicReference<>();

    /** Written by the caller. Read once for each step, since a reactive timeout may send DISCARD from another thread. */
    private volatile @Nullable Transaction openTransaction;

    /** The last command that {@code refusal} has encoded, kept for {@code dispatch}. Confined to the caller. */
    private @Nullable Encoded encoded;

    /** The unanswered {@code COMMAND INFO} lookups, by command name. Confined to the event loop. */
    private final Map<String, CompletableFuture<CommandLookup.Flags>> lookups = new HashMap<>();

    private ExclusiveDispatcher(ClientCore core, ExclusiveConnector.BorrowedLink borrowed, CallPolicy policy) {
        this.core = core;
        this.slot = borrowed.slot();
        this.policy = policy;
        this.writer =
                new ExclusiveWriter(core, borrowed, this::failPending, () -> closeReason.get() == null && isIdle());
    }

    /** Waits for a primary within the policy's timeout; see {@link ExclusiveConnector#acquire}. */
    public static ExclusiveDispatcher open(ClientCore core, CallPolicy policy, IntSupplier slotOfKeys) {
        return new ExclusiveDispatcher(core, ExclusiveConnector.acquire(core, slotOfKeys, policy), policy);
    }

    @Override
    public @Nullable RuntimeException overdue(RedisCommand<?, ?, ?> command) {
        return CallDispatcher.overdueException(command);
    }

    @Override
    public long blockNanos(RedisCommand<?, ?, ?> command) {
        return BlockTime.nanos(command);
    }

    @Override
    public SocketAddress peer() {
        NodeAddress address = writer.link().address();
        return InetSocketAddress.createUnresolved(address.host(), address.port());
    }

    @Override
    public void timeout(Duration timeout) {
        policy = policy.withTimeout(timeout);
    }

    // On the caller's thread

    /** Called before {@code dispatch}. Returns the exception for a command that must not be sent; null if it may be. */
    @Override
    public @Nullable RuntimeException refusal(RedisCommand<?, ?, ?> command) {
        RuntimeException refusal = refusalOf(command);
        if (refusal != null) {
            markTransactionIncomplete(refusal);
        }
        return refusal;
    }

    private void markTransactionIncomplete(Throwable cause) {
        Transaction open = openTransaction;
        if (open != null) {
            open.markIncomplete(cause);
        }
    }

    private @Nullable RuntimeException refusalOf(RedisCommand<?, ?, ?> command) {
        EncodedRequest request;
        try {
            request = EncodedRequest.of(command);
        } catch (RefusedException e) {
            return e;
        }
        encoded = new Encoded(CommandWrapper.unwrap(command), request);
        if (!writer.link().hasReplicationInfo()
                && policy.durability().replicas() > 0
                && CommandTraits.of(command).isWrite()) {
            return CallFailures.durabilityUnsupported(command.getType().toString(), policy);
        }
        if (slot < 0) {
            return null;
        }
        Set<Integer> slots = ClusterDispatcher.slotsOf(command.getType(), request);
        slots.remove(slot);
        if (slots.isEmpty()) {
            return null;
        }
        slots.add(slot);
        return ClusterDispatcher.crossSlotException(command.getType(), slots);
    }

    @Override
    public void dispatch(RedisCommand<?, ?, ?> command) {
        ExclusiveLink link = writer.link();
        Call call = new Call(command, takeEncoded(command), CommandTraits.of(command), -1, policy, core.nowNanos());
        call.setDestination(link.shard);
        if (!admit(call, link)) {
            return;
        }
        Entry entry = advanceTransaction(call);
        advanceLinkState(call, entry.step);
        addPending(entry);
        if (!call.traits.isRead()) {
            call.fenceIfUnanswered(this::fence);
        }
        if (entry.step == Step.OUTSIDE) {
            core.deadlines.add(call);
        } else {
            entry.transaction().add(call, entry.step);
        }
        closeWhenUnanswered(call);
        writer.add(entry, entry.step == Step.QUEUE);
    }

    @SuppressWarnings("ReferenceEquality")
    private EncodedRequest takeEncoded(RedisCommand<?, ?, ?> command) {
        Encoded last = encoded;
        encoded = null;
        return last != null && last.command == CommandWrapper.unwrap(command)
                ? last.request
                : EncodedRequest.of(command);
    }

    /** Counts the call as outstanding, or fails it and returns false. */
    private boolean admit(Call call, ExclusiveLink link) {
        if (call.failIfWouldDeadlock(link.connection)) {
            markTransactionIncomplete(new RefusedException(
                    call.name() + " was called synchronously on the I/O thread, which would" + " deadlock"));
            return false;
        }
        if (link.shard.primary.isIsolated()) { // it may have been replaced behind a network partition
            linkState.set(LinkState.DIRTY);
            close(" was closed because " + link.shard.waitReason());
        }
        outstanding.addAndGet(REPLY); // before the check, so that close() does not release the link under this call
        if (isOpen()) {
            return true;
        }
        outstanding.addAndGet(-REPLY);
        call.fail(new NotSentException(call.name() + " was not sent: this exclusive connection to "
                + link.address()
                + Objects.requireNonNullElse(closeReason.get(), " was lost")
                + (closeReason.get() == null
                        ? ". Close it and retry on a new one"
                        : ". Retry on a new exclusive connection")));
        return false;
    }

    /** Opens a transaction at MULTI. Ends it at EXEC or DISCARD, or once the server has refused it. */
    private Entry advanceTransaction(Call call) {
        Transaction open = openTransaction;
        if (open != null && open.state() == Transaction.State.REFUSED) {
            endTransaction();
            open = null;
        }
        Step step = Step.of(call.command.getType(), open != null);
        if (step == Step.BEGIN) {
            open = new Transaction(core.deadlines);
            openTransaction = open;
            outstanding.updateAndGet(value -> value | TRANSACTION);
        }
        Entry entry = new Entry(call, step, open);
        if (step == Step.EXEC || step == Step.DISCARD) {
            endTransaction();
        }
        return entry;
    }

    private void endTransaction() {
        openTransaction = null;
        outstanding.updateAndGet(value -> value & ~TRANSACTION);
    }

    private void advanceLinkState(Call call, Step step) {
        LinkState current = Objects.requireNonNull(linkState.get());
        LinkState next = current.after(call.command.getType(), step, isStateful(call));
        if (next != current) {
            linkState.compareAndSet(current, next); // fails only if another thread has made it DIRTY, which is final
        }
    }

    /** Whether the command uses the state of its connection. Shared connections refuse exactly these commands. */
    private static boolean isStateful(Call call) {
        return call.traits.refusal() != null;
    }

    private void addPending(Entry entry) {
        for (Entry oldest = pending.peek(); oldest != null && oldest.call.isDone(); oldest = pending.peek()) {
            pending.remove(oldest);
        }
        pending.add(entry);
    }

    // On the event loop

    /**
     * Writes the call. A transaction must run whole or not at all, but the server cannot know of a command that never reached it. So DISCARD
     * replaces the EXEC of an incomplete transaction.
     */
    private void write(Entry entry, ExclusiveLink link, Consumer<RedisCommand<?, ?, ?>> batch) {
        Call call = entry.call;
        NotSentException incomplete =
                entry.step == Step.EXEC ? entry.transaction().incompleteException() : null;
        if (incomplete != null) {
            batch.accept(InternalCommands.text(CommandType.DISCARD));
            skipReply();
            for (Entry each : pending) {
                if (each.transaction == entry.transaction) {
                    each.call.fail(incomplete);
                }
            }
        } else if (!call.markSent(link.address())) {
            skipReply();
            if (call.traits.access() == CommandTraits.Access.PREAMBLE) {
                writer.close(); // later calls must not run without this MULTI, WATCH, SELECT or the like
            } else if (entry.step.isInside()) {
                entry.transaction()
                        .markIncomplete(new NotSentException(
                                call.name() + " had failed or been cancelled before it could be sent"));
            }
        } else if (entry.step.isInside()) {
            batch.accept(observe(entry, link));
        } else {
            // Behind an unanswered command, the PING might have to wait as well.
            if (outstanding.get() / REPLY == 1 && call.traits.blocks(call.request)) {
                batch.accept(link.newDeliveryPing());
            }
            batch.accept(observe(entry, link));
            if (link.hasReplicationInfo()) {
                classify(entry, batch);
            }
        }
    }

    private void skipReply() {
        linkState.set(LinkState.DIRTY);
        outstanding.addAndGet(-REPLY);
    }

    /** Sends COMMAND INFO for unknown commands, to learn whether they write. It follows the call or EXEC, since MULTI would queue it. */
    private void classify(Entry entry, Consumer<RedisCommand<?, ?, ?>> batch) {
        List<CompletableFuture<?>> results = new ArrayList<>();
        for (Call call : entry.executedCalls()) {
            if (!call.traits.isKnown()) {
                results.add(core.commandLookup
                        .flagsOf(call.command.getType(), lookups, batch)
                        .thenAccept(flags -> flags.applyTo(call)));
            }
        }
        if (!results.isEmpty()) {
            entry.classified = CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new));
        }
    }

    /** The command to write for the entry. Its outcome is ignored if the writer has replaced the link meanwhile. */
    private RedisCommand<?, ?, ?> observe(Entry entry, ExclusiveLink link) {
        return new ObservedCommand<>(entry.call.command, new ObservedCommand.Sender() {
            @Override
            public void answered(ObservedCommand<?, ?, ?> reply) {
                if (writer.isRejected(link)) {
                    return;
                }
                if (entry.classified == null) {
                    onReply(entry, reply, link);
                } else {
                    entry.classified.thenRun(() -> onReply(entry, reply, link));
                }
            }

            @Override
            public void failed(Throwable reason) {
                if (entry.step.isInside() && !writer.isRejected(link)) {
                    entry.transaction().markIncomplete(reason);
                }
            }

            @Override
            public void encode(RedisCommand<?, ?, ?> original, ByteBuf buffer) {
                entry.call.request.writeTo(buffer);
            }
        });
    }

    private void onReply(Entry entry, ObservedCommand<?, ?, ?> reply, ExclusiveLink link) {
        Call call = entry.call;
        boolean inside = entry.step.isInside();
        boolean mayBeProxy = !link.hasReplicationInfo();
        String error = call.normalizeError(reply.reply().replyError());
        if (error != null && LinkState.isDirtyAfter(error, isStateful(call), mayBeProxy)) {
            linkState.set(LinkState.DIRTY);
        }
        outstanding.addAndGet(-REPLY);
        Redirect redirect = link.shard.context.parseRedirect(error, link.address());
        if (error == null && !inside && writer.isDemoted(link)) {
            writer.close(); // the pooled link's server has become a replica, so the reply may be stale
        } else if (redirect != null) {
            core.routes.onExclusiveRedirect(slot, redirect, link.shard);
            call.fail(new NotSentException(
                    call.name() + " was not executed: its slot is not currently served by " + link.address() + " ("
                            + redirect.text() + "). Close this exclusive connection and retry on a new one"));
        } else if (error != null
                && mayBeProxy
                && !inside
                && !call.traits.isRead()
                && ErrorReplies.isUpstreamFailure(error)) {
            call.fail(CallFailures.unansweredBehindProxy(call, link.address(), error));
        } else if (inside && entry.transaction().state() != Transaction.State.REFUSED) {
            if (error != null) {
                entry.transaction().onError(call, entry.step);
            }
            reply.deliver(); // the command is only queued; the reply to EXEC counts
        } else {
            complete(entry, reply, error, link);
        }
    }

    /** Records the outcome before the caller gets it, so that the session's later reads see the write. */
    private void complete(Entry entry, ObservedCommand<?, ?, ?> reply, @Nullable String error, ExclusiveLink link) {
        Call call = entry.call;
        ShardRoute shard = link.shard;
        call.takeFence(); // an answered call needs none
        PositionMark mark = shard.primary.currentMarkOn(link.identity.serverId());
        List<Call> executed = entry.executedCalls();
        ReplyAccounting.record(shard, call, entry.step == Step.EXEC ? executed : null, reply.reply(), mark);
        if (error == null
                && link.hasReplicationInfo()
                && call.isDurable()
                && executed.stream().anyMatch(Call::isWrite)) {
            pending.remove(entry); // the write is executed, so a loss of the connection must not fail it
            shard.expediteConfirmation();
            shard.groupCommit.awaitConfirmation(call, mark, reply::deliver, core.nowNanos());
        } else {
            reply.deliver();
        }
    }

    /** Called when the link is lost or closed. */
    private void failPending() {
        for (Entry entry = pending.poll(); entry != null; entry = pending.poll()) {
            NodeAddress address = writer.link().address();
            if (entry.step.isInside() && !entry.transaction().state().mayHaveExecuted()) {
                entry.call.fail(new NotSentException("The transaction on the exclusive connection to " + address
                        + " was not executed: the connection was lost before EXEC. It is safe to retry"));
            } else {
                entry.call.abort("before the connection was lost", "it was still queued for " + address);
            }
        }
    }

    // On any thread

    /** Closes the connection if the call ends without a reply. The command may still run, and affect later calls unnoticed. */
    private void closeWhenUnanswered(Call call) {
        if (call.command instanceof CompletableFuture<?> future) {
            future.whenComplete((result, failure) -> {
                if (failure instanceof RedisCommandTimeoutException
                        || failure instanceof OutcomeUnknownException
                        || failure instanceof CancellationException) {
                    linkState.set(LinkState.DIRTY);
                    call.runFence();
                    close(" was closed because an earlier " + call.name() + " received no reply");
                }
            });
        }
    }

    /** Kills the connection on the server. Skipped if no reply is missing, since the link may then have another borrower. */
    private void fence() {
        linkState.set(LinkState.DIRTY);
        if (outstanding.get() >= REPLY) {
            ExclusiveLink link = writer.link();
            link.shard.primary.fence(link.identity);
        }
    }

    private boolean isIdle() {
        return outstanding.get() == 0 && pending.stream().allMatch(entry -> entry.call.isDone());
    }

    @Override
    public boolean isOpen() {
        return closeReason.get() == null && writer.isOpen();
    }

    @Override
    public void close() {
        if (closeReason.compareAndSet(null, " is closed")) {
            giveUpLink();
        }
    }

    /** The reason replaces an earlier one. */
    private void close(String reason) {
        if (closeReason.getAndSet(reason) == null) {
            giveUpLink();
        }
    }

    private void giveUpLink() {
        LinkState state = isIdle() ? linkState.get() : LinkState.DIRTY;
        if (state == LinkState.DIRTY) {
            writer.close();
        } else {
            writer.release(state == LinkState.WATCHING);
        }
    }
}
