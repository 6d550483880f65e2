package dev.lockstep.client.internal.path;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.RefusedException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Policy;
import dev.lockstep.client.internal.command.CommandNames;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.route.ExclusiveLink;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.lettuce.Dispatcher;
import dev.lockstep.client.lettuce.ObservedCommand;
import dev.lockstep.client.lettuce.Recording;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.protocol.ProtocolKeyword;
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
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/** The path of the calls on an exclusive connection. None is executed twice. */
public final class ExclusivePath implements Dispatcher {

    /* A transaction must run whole or not at all. The server ensures that for the commands that it refuses itself. But it cannot know
     * of a command that the client refused, that ended before it was sent, or that could not be written. So the event loop sends EXEC
     * only if it has sent all commands of the transaction, and otherwise sends DISCARD. */

    /** One MULTI and the commands after it, up to its EXEC or DISCARD. */
    private static final class Transaction {
        final Call multi;

        /** In the order of their replies to EXEC. */
        final Queue<Call> calls = new ConcurrentLinkedQueue<>();

        /** The queued calls whose timeout has not begun. */
        final Queue<Call> untimed = new ConcurrentLinkedQueue<>();

        volatile boolean mayBeExecuted;

        /** Whether the server has refused the MULTI, and so executes each command at once. */
        volatile boolean refused;

        /** Why a command of the transaction was not sent; null while none is missing. */
        volatile @Nullable Throwable gap;

        Transaction(Call multi) {
            this.multi = multi;
        }

        void lacks(Throwable why) {
            if (gap == null) {
                gap = why;
            }
        }
    }

    /** A call and the transaction that it belongs to. */
    private final class Entry implements ExclusiveWriter.Outgoing {

        final Call call;

        /** Null outside a transaction. The EXEC counts as outside, since its reply is the outcome. */
        final @Nullable Transaction transaction;

        /** The transaction that an EXEC executes; null for all other commands. */
        final @Nullable Transaction executes;

        /** Completes when it is known which of the executed commands only read; null if all of them are listed. */
        @Nullable
        CompletableFuture<?> classified;

        Entry(Call call, @Nullable Transaction transaction, @Nullable Transaction executes) {
            this.call = call;
            this.transaction = transaction;
            this.executes = executes;
        }

        @Override
        public Call call() {
            return call;
        }

        @Override
        public RedisCommand<?, ?, ?> attempt(ExclusiveLink link) {
            return observed(call.command, this, link);
        }

        @Override
        public void send(ExclusiveLink link, Consumer<RedisCommand<?, ?, ?>> batch) {
            Throwable gap = executes == null ? null : executes.gap;
            if (executes != null && gap != null) {
                batch.accept(OwnCommand.text(CommandType.DISCARD));
                skip();
                failDiscarded(this, executes, gap);
            } else if (call.send(link.address())) {
                batch.accept(attempt(link));
                if (link.hasHistory() && transaction == null) {
                    classify(this, batch);
                }
            } else {
                skip();
                if (call.traits.access() == CommandTraits.Access.PREAMBLE) {
                    writer.close(); // the later calls would mean something else
                } else if (transaction != null) {
                    transaction.lacks(new NotSentException(call.name() + " had ended before it was sent"));
                }
            }
        }

        private void skip() {
            reusable = false;
            unanswered.decrementAndGet();
        }
    }

    private final ClientCore core;
    private final ExclusiveWriter writer;
    private final int slot;
    private volatile Policy policy;
    private final Queue<Entry> pending = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean closing = new AtomicBoolean();
    private volatile String closed = " is closed";

    /** Counts missing replies, since a call may end without one. */
    private final AtomicInteger unanswered = new AtomicInteger();

    private volatile boolean reusable = true;
    private volatile boolean watching;
    private volatile @Nullable Transaction begun;

    /** The command that {@link #refusal} has accepted. Confined to the thread that uses the connection. */
    private @Nullable Encoded encoded;

    private record Encoded(RedisCommand<?, ?, ?> command, Request request) {}

    /** Confined to the event loop. */
    private final Map<String, CompletableFuture<CommandLookup.Flags>> lookups = new HashMap<>();

    private ExclusivePath(ClientCore core, ExclusiveConnector.BorrowedLink borrowed, Policy policy) {
        this.core = core;
        this.slot = borrowed.slot();
        this.policy = policy;
        this.writer = new ExclusiveWriter(core, borrowed, this::lost, () -> !closing.get() && isIdle());
    }

    /** Waits for a primary within the policy's timeout; see {@link ExclusiveConnector#acquire}. */
    public static ExclusivePath open(ClientCore core, Policy policy, IntSupplier slotOfKeys) {
        return new ExclusivePath(core, ExclusiveConnector.acquire(core, slotOfKeys, policy.timeoutNanos()), policy);
    }

    @Override
    public @Nullable RuntimeException overdue(RedisCommand<?, ?, ?> command) {
        return CommandPath.overdue(command);
    }

    @Override
    public SocketAddress peer() {
        NodeAddress address = writer.link().address();
        return InetSocketAddress.createUnresolved(address.host(), address.port());
    }

    @Override
    public @Nullable RuntimeException refusal(RedisCommand<?, ?, ?> command) {
        RuntimeException refusal = refusalOf(command);
        Transaction open = begun;
        if (refusal != null && open != null) {
            open.lacks(refusal);
        }
        return refusal;
    }

    private @Nullable RuntimeException refusalOf(RedisCommand<?, ?, ?> command) {
        Request request;
        try {
            request = Request.of(command);
        } catch (RefusedException e) {
            return e;
        }
        encoded = new Encoded(CommandWrapper.unwrap(command), request);
        if (!writer.link().hasHistory()
                && policy.confirmation().replicas() > 0
                && CommandTraits.of(command).isWrite()) {
            return Call.notDurable(command.getType().toString(), policy);
        }
        if (slot < 0) {
            return null;
        }
        Set<Integer> slots = SlotPath.slots(command.getType(), request);
        slots.remove(slot);
        if (slots.isEmpty()) {
            return null;
        }
        slots.add(slot);
        return SlotPath.crossSlot(command.getType(), slots);
    }

    @Override
    public void dispatch(RedisCommand<?, ?, ?> command) {
        Encoded last = encoded;
        encoded = null;
        Request request =
                last != null && last.command == CommandWrapper.unwrap(command) ? last.request : Request.of(command);
        ExclusiveLink link = writer.link();
        ShardRoute shard = link.shard;
        Call call = new Call(command, request, CommandTraits.of(command), -1, policy, core.now());
        call.goesTo(shard);
        if (call.failsIfBlocking(link.connection)) {
            Transaction open = begun;
            if (open != null) {
                open.lacks(new RefusedException(call.name() + " was called on the thread that would bring its answer"));
            }
            return;
        }
        if (shard.primary.isIsolated()) {
            closed = " was closed: " + shard.trouble();
            reusable = false;
            close();
        }
        unanswered.incrementAndGet(); // before the check, so that close() does not release the link under this call
        if (!isOpen()) {
            unanswered.decrementAndGet();
            call.fail(new NotSentException(call.name() + " was not sent: this exclusive connection to " + link.address()
                    + (closing.get() ? closed : " was lost") + ". Close it, and begin again on another one"));
            return;
        }
        Transaction open = openTransaction();
        Transaction within = transactionOf(call);
        boolean queued = within != null && command.getType() != CommandType.MULTI;
        if (queued) {
            Objects.requireNonNull(within).calls.add(call);
        }
        trackState(call, open != null);
        Entry entry = new Entry(call, within, command.getType() == CommandType.EXEC ? open : null);
        for (Entry oldest = pending.peek(); oldest != null && oldest.call.isDone(); oldest = pending.peek()) {
            pending.remove(oldest);
        }
        pending.add(entry);
        if (!call.traits.isRead()) {
            call.fenceIfUnanswered(this::fence);
        }
        if (queued) {
            Objects.requireNonNull(within).untimed.add(call);
        } else {
            core.deadlines.add(call);
        }
        if (open != null && (within == null || open.refused)) {
            startDeadlines(open, call.deadline);
        }
        closeWhenUnanswered(call);
        writer.add(entry, queued);
    }

    private @Nullable Transaction openTransaction() {
        Transaction open = begun;
        if (open != null && open.refused) {
            begun = null;
        }
        return begun;
    }

    /** A queued command has no result before its EXEC, which the application may send at any later time. */
    private void startDeadlines(Transaction ended, long deadline) {
        for (Call queued = ended.untimed.poll(); queued != null; queued = ended.untimed.poll()) {
            queued.deadline = deadline;
            core.deadlines.add(queued);
        }
    }

    /** Notes what the command leaves behind on the connection. What a shared view allows leaves nothing, but for SCRIPT DEBUG. */
    private void trackState(Call call, boolean inTransaction) {
        ProtocolKeyword type = call.command.getType();
        if (type == CommandType.WATCH) {
            watching = true;
        } else if (inTransaction
                ? type == CommandType.EXEC || type == CommandType.DISCARD
                : type == CommandType.UNWATCH) {
            watching = false;
        } else if (type == CommandType.SCRIPT
                || (call.traits.refusal() != null
                        && type != CommandType.MULTI
                        && !CommandNames.of(type).startsWith("WAIT"))) {
            reusable = false;
        }
    }

    /** Without a missing reply nothing can run late, and the link may have another borrower. */
    private void fence() {
        reusable = false;
        if (unanswered.get() > 0) {
            ExclusiveLink link = writer.link();
            link.shard.primary.fence(link.identity);
        }
    }

    /** Looks up unlisted commands on this connection. The lookup follows the call, since a transaction would queue it. */
    private void classify(Entry entry, Consumer<RedisCommand<?, ?, ?>> batch) {
        List<CompletableFuture<?>> results = new ArrayList<>();
        for (Call call : entry.executes != null ? entry.executes.calls : List.of(entry.call)) {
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

    private void failDiscarded(Entry exec, Transaction transaction, Throwable gap) {
        String why =
                "The transaction was not executed, and is discarded: a command of it was not sent. " + gap.getMessage();
        NotSentException failure =
                gap instanceof RefusedException ? new RefusedException(why, gap) : new NotSentException(why, gap);
        for (Entry entry : pending) {
            if (entry.transaction == transaction) {
                entry.call.fail(failure);
            }
        }
        exec.call.fail(failure);
    }

    /** The transaction that the command belongs to. Must be called for each command, in order. */
    private @Nullable Transaction transactionOf(Call call) {
        ProtocolKeyword type = call.command.getType();
        if (type == CommandType.MULTI && begun == null) { // a nested MULTI fails, and the transaction goes on
            begun = new Transaction(call);
        }
        Transaction current = begun;
        if (current != null && (type == CommandType.EXEC || type == CommandType.DISCARD)) {
            current.mayBeExecuted = type == CommandType.EXEC;
            begun = null;
            return null;
        }
        return current;
    }

    /** Closes the connection if the call ends without a reply. The command may still run, and affect later calls unnoticed. */
    private void closeWhenUnanswered(Call call) {
        if (call.command instanceof CompletableFuture<?> future) {
            future.whenComplete((result, failure) -> {
                if (failure instanceof RedisCommandTimeoutException
                        || failure instanceof OutcomeUnknownException
                        || failure instanceof CancellationException) {
                    closed = " was closed, since " + call.name() + " had ended without a reply";
                    reusable = false;
                    call.runFence();
                    close();
                }
            });
        }
    }

    private <K, V, T> RedisCommand<K, V, T> observed(RedisCommand<K, V, T> command, Entry entry, ExclusiveLink link) {
        return new ObservedCommand<>(command, new ObservedCommand.Sender() {
            @Override
            public void answered(ObservedCommand<?, ?, ?> reply) {
                if (writer.isRejected(link)) {
                    return;
                }
                if (entry.classified == null) {
                    ExclusivePath.this.answered(entry, reply, link);
                } else {
                    entry.classified.thenRun(() -> ExclusivePath.this.answered(entry, reply, link));
                }
            }

            @Override
            public void failed(Throwable why) {
                Transaction within = entry.transaction;
                if (within != null && !writer.isRejected(link)) {
                    within.lacks(why);
                }
            }

            @Override
            public void encode(RedisCommand<?, ?, ?> same, ByteBuf buffer) {
                entry.call.request.writeTo(buffer);
            }
        });
    }

    /** Runs on the event loop before the caller gets the reply, so that the session's later reads see the write. */
    private void answered(Entry entry, ObservedCommand<?, ?, ?> reply, ExclusiveLink link) {
        Call call = entry.call;
        ShardRoute shard = link.shard;
        NodeAddress address = link.address();
        boolean hasHistory = link.hasHistory();
        String error = call.meaningOf(reply.reply().replyError());
        if (error != null && (!hasHistory || (call.traits.refusal() != null && !error.startsWith("EXECABORT")))) {
            reusable = false; // a refused MULTI, EXEC or UNWATCH leaves the state unknown
        }
        unanswered.decrementAndGet();
        if (error == null && entry.transaction == null && writer.isDemoted(link)) {
            writer.close(); // a replica's reply may be old
            return;
        }
        Redirect redirect = shard.context.redirect(error, address);
        if (redirect != null) {
            core.routes.moved(slot, redirect, shard);
            call.fail(new NotSentException(
                    call.name() + " was not executed: its slot is not served by " + address + " now (" + redirect.text()
                            + "). Close this exclusive connection and begin again on another one"));
            return;
        }
        if (!hasHistory
                && error != null
                && ErrorReplies.isNotAnswered(error)
                && entry.transaction == null
                && !call.traits.isRead()) {
            call.failAtProxy(address, error);
            return;
        }
        if (entry.transaction != null && !entry.transaction.refused) {
            if (error != null) {
                entry.transaction.calls.remove(call);
                if (call == entry.transaction.multi) {
                    entry.transaction.refused = true;
                    startDeadlines(entry.transaction, call.deadline);
                }
            }
            reply.deliver(); // the command is only queued; the reply to EXEC counts
            return;
        }
        call.takeFence();
        Mark mark = shard.primary.nowOn(link.identity.process());
        List<Call> executed = entry.executes == null ? List.of(call) : List.copyOf(entry.executes.calls);
        if (mark == null) {
            call.floor(shard.history).lose(); // the node that executed the call is no longer the primary
        } else {
            executed.forEach(each -> call.floor(shard.history).raise(each.buckets, mark));
        }
        if (entry.executes != null && error == null && !reply.reply().isDiscarded()) {
            journal(shard, entry.executes, reply.reply().elements(), mark);
            executed.forEach(each -> policy.floors().wrote(each.buckets, mark, shard.history));
        } else if (call.mayHaveWritten(error)) {
            if (!call.foundKeyTaken(reply.reply()::isBare)) {
                shard.losses.wrote(call, mark);
            }
            policy.floors().wrote(call.buckets, mark, shard.history);
        }
        boolean writes = executed.stream().anyMatch(Call::isWrite);
        if (hasHistory && call.isDurable() && error == null && writes) {
            pending.remove(entry); // the write is executed, so a loss of the connection must not fail it
            shard.hurry();
            shard.commit.await(call, mark, reply::deliver, core.now());
        } else {
            reply.deliver();
        }
    }

    /** Leaves out the commands that failed without writing, since a repair would delete their keys. */
    private static void journal(
            ShardRoute shard, Transaction executed, List<Recording.Element> replies, @Nullable Mark mark) {
        List<Call> calls = List.copyOf(executed.calls);
        for (int i = 0; i < calls.size(); i++) {
            Call call = calls.get(i);
            Recording.Element reply =
                    replies.size() == calls.size() ? replies.get(i) : new Recording.Element(null, false);
            if (call.mayHaveWritten(call.meaningOf(reply.error())) && !call.foundKeyTaken(reply::nilOrZero)) {
                shard.losses.wrote(call, mark);
            }
        }
    }

    private void lost() {
        for (Entry entry = pending.poll(); entry != null; entry = pending.poll()) {
            fail(entry);
        }
    }

    private void fail(Entry entry) {
        NodeAddress address = writer.link().address();
        if (entry.transaction != null && !entry.transaction.mayBeExecuted && !entry.transaction.refused) {
            entry.call.fail(new NotSentException("The transaction on the exclusive connection to " + address
                    + " was not executed: the connection was lost before EXEC. It is safe to begin it again"));
        } else {
            entry.call.giveUp("before the connection was lost", "the exclusive connection to " + address + " was lost");
        }
    }

    /** Reads the transaction before the calls, since its EXEC is counted before it ends. */
    private boolean isIdle() {
        return begun == null && unanswered.get() == 0 && pending.stream().allMatch(entry -> entry.call.isDone());
    }

    @Override
    public void timeout(Duration timeout) {
        policy = policy.within(timeout);
    }

    @Override
    public boolean isOpen() {
        return !closing.get() && writer.isOpen();
    }

    @Override
    public void close() {
        if (closing.compareAndSet(false, true)) {
            // Counts first too, since a concurrent MULTI is counted before it begins its transaction.
            if (unanswered.get() == 0 && isIdle() && reusable) {
                writer.release(watching);
            } else {
                writer.close();
            }
        }
    }
}
