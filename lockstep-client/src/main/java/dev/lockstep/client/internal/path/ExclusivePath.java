package dev.lockstep.client.internal.path;

import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.RefusedException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Policy;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.link.LinkIdentity;
import dev.lockstep.client.internal.link.LinkOpener;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Durations;
import dev.lockstep.client.lettuce.Dispatcher;
import dev.lockstep.client.lettuce.ObservedCommand;
import dev.lockstep.client.lettuce.Recording;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/** The path of the calls on an exclusive connection. Each goes straight to the socket, has a deadline, and is never repeated. */
public final class ExclusivePath implements Dispatcher, ShardRoute.ExclusiveConnection {

    /* A transaction must run whole or not at all. The server ensures that for the commands that it refuses itself. But it cannot know
     * of a command that the client refused, that ended before it was sent, or that could not be written. So the event loop sends EXEC
     * only if it has sent all commands of the transaction, and otherwise sends DISCARD. */

    /** One MULTI and the commands after it, up to its EXEC or DISCARD. */
    private static final class Transaction {
        /** In the order of their replies to EXEC. */
        final Queue<Call> calls = new ConcurrentLinkedQueue<>();

        volatile boolean mayBeExecuted;

        /** Why a command of the transaction was not sent; null while none is missing. */
        volatile @Nullable Throwable gap;

        void lacks(Throwable why) {
            if (gap == null) {
                gap = why;
            }
        }
    }

    /**
     * A call and the transaction that it belongs to.
     *
     * @param transaction null outside a transaction. The EXEC counts as outside, since its reply is the outcome
     * @param executes the transaction that an EXEC executes; null for all other commands
     * @param classified completes when it is known which of the executed commands only read
     */
    private record Entry(
            Call call,
            @Nullable Transaction transaction,
            @Nullable Transaction executes,
            CompletableFuture<Boolean> classified) {}

    private static final long POLL = TimeUnit.MILLISECONDS.toNanos(2);

    private static final Backoff MISSES = new Backoff(1, 100, TimeUnit.MILLISECONDS);
    private static final Backoff FAILURES = new Backoff(2, 500, TimeUnit.MILLISECONDS);

    private final ClientCore core;
    private final NodeAddress address;
    private final LinkIdentity identity;
    private final boolean hasHistory;
    private final Connection connection;
    private final ShardRoute shard;
    private final int slot;
    private volatile Policy policy;

    private final Queue<Entry> pending = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean closing = new AtomicBoolean();
    private @Nullable Transaction begun; // confined to the thread that uses the connection
    private volatile boolean dead;
    private volatile String closed = " is closed";

    // Confined to the event loop.
    private final Map<String, CompletableFuture<CommandLookup.Flags>> lookups = new HashMap<>();
    private boolean usedLately;
    private boolean inTransaction;

    private ExclusivePath(
            ClientCore core, LinkOpener.Greeted greeted, String process, ShardRoute shard, int slot, Policy policy) {
        this.core = core;
        this.address = greeted.landing().address();
        this.identity = greeted.as(process);
        this.hasHistory = greeted.landing().standing().info() != null;
        this.connection = greeted.connection();
        this.shard = shard;
        this.slot = slot;
        this.policy = policy;
        shard.exclusives.add(this);
        onLoop(() -> connection.onLoss(this::lost));
    }

    /**
     * Connects to the primary, and waits for one within the policy's timeout. An interrupt does not end the wait.
     *
     * @param slotOfKeys -1 without a Redis Cluster. It is asked at each attempt, since a single server may turn out to be one
     */
    public static ExclusivePath open(ClientCore core, Policy policy, IntSupplier slotOfKeys) {
        long deadline = core.now() + policy.timeoutNanos();
        boolean interrupted = false;
        AtomicReference<@Nullable String> obstacle = new AtomicReference<>();
        CompletableFuture<?> waiting = core.registerWaitingThread(Math.max(0, slotOfKeys.getAsInt()), null);
        try {
            for (int misses = 0, failures = 0; ; ) {
                interrupted |= Thread.interrupted();
                int slot = slotOfKeys.getAsInt();
                ShardRoute shard = core.routes.owner(slot);
                NodeAddress primary = shard == null ? null : shard.primary.address();
                LinkOpener.Greeted greeted = shard == null || primary == null
                        ? null
                        : connect(shard, primary, deadline - core.now(), obstacle::set);
                String process = shard == null || greeted == null ? null : shard.primary.admit(greeted.landing());
                if (shard != null && greeted != null && process != null) {
                    ExclusivePath path = new ExclusivePath(core, greeted, process, shard, slot, policy);
                    if (process.equals(shard.primary.process())
                            && slot == slotOfKeys.getAsInt()) { // from now on it learns of every change
                        return path;
                    }
                    path.close();
                } else if (shard != null && greeted != null) {
                    shard.context.opener.leave(greeted);
                    obstacle.set("new connections did not reach the present primary");
                    misses++;
                }
                if (core.routes.isClosed()) {
                    throw new NotSentException("No exclusive connection was opened: this Lockstep is closed");
                }
                if (core.now() - deadline > 0) {
                    throw new NoPrimaryException("No exclusive connection was opened within "
                            + Durations.text(policy.timeoutNanos()) + ": "
                            + (obstacle.get() != null
                                    ? obstacle.get()
                                    : (shard == null ? core.routes.destination(Math.max(0, slot)) : shard).trouble()));
                }
                if (waiting.isDone()) {
                    throw new NoPrimaryException(
                            "No exclusive connection was opened: there was no primary, and the limit of"
                                    + " waiting threads was reached (maxWaitingThreads)");
                }
                long pause = primary == null
                        ? POLL
                        : greeted == null ? FAILURES.nanos(failures++) : MISSES.nanos(misses / 2);
                core.environment
                        .scheduler()
                        .await(new CompletableFuture<>(), Math.min(pause, Math.max(POLL, deadline - core.now())));
            }
        } finally {
            waiting.cancel(false);
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Has a time limit of its own, since Lettuce's limit needs the event loop, which may be blocked or gone. */
    private static LinkOpener.@Nullable Greeted connect(
            ShardRoute shard, NodeAddress primary, long withinNanos, Consumer<String> failed) {
        CompletableFuture<LinkOpener.Greeted> connecting =
                shard.context.opener.connect(primary).toCompletableFuture();
        shard.context.scheduler.await(connecting, withinNanos);
        if (connecting.isDone() && !connecting.isCompletedExceptionally()) {
            return connecting.join();
        }
        connecting.whenComplete((late, failure) -> {
            if (late != null) {
                late.connection().drop();
            } else {
                failed.accept("the last connection to " + primary + " failed: " + Causes.rootText(failure));
            }
        });
        shard.context.suspect(primary, "no exclusive connection");
        return null;
    }

    @Override
    public @Nullable RuntimeException overdue(RedisCommand<?, ?, ?> command) {
        return CommandPath.overdue(command);
    }

    @Override
    public SocketAddress peer() {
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
        if (!hasHistory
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
        Call call = new Call(command, Request.of(command), CommandTraits.of(command), -1, policy, core.now());
        call.goesTo(shard);
        if (call.failsIfBlocking(connection)) {
            Transaction open = begun;
            if (open != null) {
                open.lacks(new RefusedException(call.name() + " was called on the thread that would bring its answer"));
            }
            return;
        }
        if (shard.primary.isIsolated()) {
            closed = " was closed: " + shard.trouble();
            close();
        }
        if (dead || closing.get()) {
            call.fail(new NotSentException(call.name() + " was not sent: this exclusive connection to " + address
                    + (closing.get() ? closed : " was lost") + ". Open another one with Lockstep.exclusive()"));
            return;
        }
        Transaction open = begun;
        Transaction within = transactionOf(command.getType());
        if (within != null && command.getType() != CommandType.MULTI) {
            within.calls.add(call);
        }
        Entry entry =
                new Entry(call, within, command.getType() == CommandType.EXEC ? open : null, new CompletableFuture<>());
        pending.removeIf(former -> former.call.isDone());
        pending.add(entry);
        if (!call.traits.isRead()) {
            call.fenceIfUnanswered(() -> shard.primary.fence(identity));
        }
        core.deadlines.add(call);
        closeWhenUnanswered(call);
        RedisCommand<?, ?, ?> observed = observed(command, entry);
        onLoop(() -> {
            usedLately = true;
            inTransaction = within != null;
            Transaction executed = entry.executes;
            Throwable gap = executed == null ? null : executed.gap;
            if (dead) {
                fail(entry);
            } else if (executed != null && gap != null) {
                discard(entry, executed, gap);
            } else if (call.send(address)) {
                connection.write(observed);
                classify(entry);
            } else if (within != null) {
                within.lacks(new NotSentException(call.name() + " had ended before it was sent"));
            }
        });
    }

    /** Looks up unlisted commands on this connection. The lookup follows the call, since a transaction would queue it. */
    private void classify(Entry entry) {
        List<CompletableFuture<?>> results = new ArrayList<>();
        if (hasHistory && entry.transaction == null) {
            for (Call call : entry.executes != null ? entry.executes.calls : List.of(entry.call)) {
                if (!call.traits.isKnown()) {
                    results.add(core.commandLookup
                            .flagsOf(call.command.getType(), lookups, connection::write)
                            .thenAccept(flags -> flags.applyTo(call)));
                }
            }
        }
        CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
                .thenRun(() -> entry.classified.complete(true));
    }

    /** Sends a DISCARD instead of the EXEC, and fails the transaction's calls. */
    private void discard(Entry exec, Transaction transaction, Throwable gap) {
        connection.write(OwnCommand.text(CommandType.DISCARD));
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
    private @Nullable Transaction transactionOf(ProtocolKeyword type) {
        if (type == CommandType.MULTI && begun == null) { // a nested MULTI fails, and the transaction goes on
            begun = new Transaction();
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
                    call.runFence();
                    close();
                }
            });
        }
    }

    private <K, V, T> RedisCommand<K, V, T> observed(RedisCommand<K, V, T> command, Entry entry) {
        return new ObservedCommand<>(command, new ObservedCommand.Sender() {
            @Override
            public void answered(ObservedCommand<?, ?, ?> reply) {
                if (entry.classified.isDone()) {
                    ExclusivePath.this.answered(entry, reply);
                } else {
                    entry.classified.thenRun(() -> ExclusivePath.this.answered(entry, reply));
                }
            }

            @Override
            public void failed(Throwable why) {
                Transaction within = entry.transaction;
                if (within != null) {
                    within.lacks(why);
                }
            }
        });
    }

    /** Runs on the event loop before the caller gets the reply, so that the session's later reads see the write. */
    private void answered(Entry entry, ObservedCommand<?, ?, ?> reply) {
        Call call = entry.call;
        String error = call.meaningOf(reply.reply().replyError());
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
        if (entry.transaction != null) {
            if (error != null) {
                entry.transaction.calls.remove(call);
            }
            reply.deliver(); // the command is only queued; the reply to EXEC counts
            return;
        }
        call.takeFence();
        Mark mark = shard.primary.nowOn(identity.process());
        List<Call> executed = entry.executes == null ? List.of(call) : List.copyOf(entry.executes.calls);
        if (mark == null) {
            call.floor(shard.history).lose(); // the node that executed the call is no longer the primary
        } else {
            executed.forEach(each -> call.floor(shard.history).raise(each.buckets, mark));
        }
        if (entry.executes != null && error == null && !reply.reply().isDiscarded()) {
            journal(entry.executes, reply.reply().elements(), mark);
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
    private void journal(Transaction executed, List<Recording.Element> replies, @Nullable Mark mark) {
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
        dead = true;
        shard.exclusives.remove(this);
        for (Entry entry = pending.poll(); entry != null; entry = pending.poll()) {
            fail(entry);
        }
        if (!closing.get()) {
            shard.context.suspect(address, "exclusive connection lost");
        }
    }

    private void fail(Entry entry) {
        if (entry.transaction != null && !entry.transaction.mayBeExecuted) {
            entry.call.fail(new NotSentException("The transaction on the exclusive connection to " + address
                    + " was not executed: the connection was lost before EXEC. It is safe to begin it again"));
        } else {
            entry.call.giveUp("before the connection was lost", "the exclusive connection to " + address + " was lost");
        }
    }

    private void onLoop(Runnable action) {
        try {
            connection.execute(action);
        } catch (RejectedExecutionException | IllegalStateException closedOrLost) {
            dead = true;
            shard.exclusives.remove(this);
        }
    }

    /** Closes the connection if another process has become the primary, since its writes would be lost. */
    @Override
    public void movedTo(String process) {
        if (!identity.process().equals(process)) {
            closed = " was lost";
            close();
        }
    }

    @Override
    public void keepAlive() {
        onLoop(() -> {
            if (isOpen() && !usedLately && !inTransaction && pending.stream().allMatch(entry -> entry.call.isDone())) {
                connection.write(OwnCommand.text(CommandType.PING));
            }
            usedLately = false;
        });
    }

    @Override
    public void timeout(Duration timeout) {
        policy = policy.within(timeout);
    }

    @Override
    public boolean isOpen() {
        return !dead && !closing.get();
    }

    @Override
    public void close() {
        if (closing.compareAndSet(false, true)) {
            connection.drop();
        }
    }
}
