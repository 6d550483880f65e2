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
import dev.lockstep.client.internal.lettuce.Dispatcher;
import dev.lockstep.client.internal.path.Transaction.Step;
import dev.lockstep.client.internal.route.ExclusiveLink;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.protocol.RedisCommand;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Dispatches the commands of an exclusive connection: a link to the primary that one caller borrows, mainly for transactions. No command is
 * executed twice.
 *
 * <p>It refuses commands, tracks the open {@link Transaction}, and closes the connection. Each {@link ExclusiveCall} writes itself and
 * handles its reply. On close, {@link LinkUse} says whether the link can return to the pool.
 *
 * <p><b>Threads.</b> One caller at a time dispatches. The link's event loop sends, and handles replies and loss. Any thread may close, as
 * the timer does when a call times out.
 *
 * <p><b>When the link is lost,</b> all pending calls fail, and so do later ones. A transaction without an EXEC fails as not sent. A write
 * that was sent has an unknown outcome, and its connection is fenced, so that it cannot run late. Only a pooled link that fails its
 * validation at first use is replaced, by {@link ExclusiveWriter}.
 */
public final class ExclusiveDispatcher implements Dispatcher {

    /** Why the connection was closed. */
    private sealed interface Closure {
        record ByCaller() implements Closure {}

        /** The primary may have been replaced behind a network partition. */
        record PrimaryIsolated(String description) implements Closure {}

        /** The command may still run, and affect later calls unnoticed. */
        record Unanswered(String command) implements Closure {}
    }

    private static final Closure CLOSED_BY_CALLER = new Closure.ByCaller();

    private record Encoded(RedisCommand<?, ?, ?> command, EncodedRequest request) {}

    private final ClientCore core;
    private final ExclusiveWriter writer;
    private final int slot;
    private final LinkUse use = new LinkUse();
    private final Queue<ExclusiveCall> pending = new ConcurrentLinkedQueue<>();
    private final ExclusiveCall.Shared shared;
    private volatile CallPolicy policy;

    /** Null until it is closed. */
    private final AtomicReference<@Nullable Closure> closure = new AtomicReference<>();

    /** Written by the caller. Read once for each step, since a reactive timeout may send DISCARD from another thread. */
    private volatile @Nullable Transaction openTransaction;

    /** The last command that {@code refusal} has encoded, kept for {@code dispatch}. Confined to the caller. */
    private @Nullable Encoded encoded;

    private ExclusiveDispatcher(ClientCore core, ExclusiveConnector.BorrowedLink borrowed, CallPolicy policy) {
        this.core = core;
        this.slot = borrowed.slot();
        this.policy = policy;
        this.writer = new ExclusiveWriter(core, borrowed, this::failPending, () -> closure.get() == null && isIdle());
        this.shared = new ExclusiveCall.Shared(core, writer, use, slot, pending, new HashMap<>());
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
        ExclusiveCall entry = advanceTransaction(call);
        use.onDispatched(call, entry.step());
        addPending(entry);
        if (!call.traits.isRead()) {
            call.fenceIfUnanswered(this::fence);
        }
        if (entry.step() == Step.OUTSIDE) {
            core.deadlines.add(call);
        } else {
            entry.transaction().add(call, entry.step());
        }
        closeWhenUnanswered(call);
        writer.add(entry, entry.step() == Step.QUEUE);
    }

    @SuppressWarnings("ReferenceEquality")
    private EncodedRequest takeEncoded(RedisCommand<?, ?, ?> command) {
        Encoded last = encoded;
        encoded = null;
        return last != null && last.command == CommandWrapper.unwrap(command)
                ? last.request
                : EncodedRequest.of(command);
    }

    /** Expects a reply to the call, or fails it and returns false. */
    private boolean admit(Call call, ExclusiveLink link) {
        if (call.failIfWouldDeadlock(link.connection)) {
            markTransactionIncomplete(new RefusedException(
                    call.name() + " was called synchronously on the I/O thread, which would" + " deadlock"));
            return false;
        }
        if (link.shard.primary.isIsolated()) {
            use.markDirty();
            close(new Closure.PrimaryIsolated(link.shard.waitReason()));
        }
        use.expectReply(); // before the check, so that close() does not release the link under this call
        if (isOpen()) {
            return true;
        }
        use.stopExpectingReply();
        call.fail(new NotSentException(
                call.name() + " was not sent: this exclusive connection to " + link.address() + " " + describeEnd()));
        return false;
    }

    private String describeEnd() {
        String advice = ". Retry on a new exclusive connection";
        return switch (closure.get()) {
            case null -> "was lost. Close it and retry on a new one";
            case Closure.ByCaller() -> "is closed" + advice;
            case Closure.PrimaryIsolated(String description) -> "was closed because " + description + advice;
            case Closure.Unanswered(String command) ->
                "was closed because an earlier " + command + " received no reply" + advice;
        };
    }

    /** Opens a transaction at MULTI. Ends it at EXEC or DISCARD, or once the server has refused it. */
    private ExclusiveCall advanceTransaction(Call call) {
        Transaction open = openTransaction;
        if (open != null && open.state() == Transaction.State.REFUSED) {
            endTransaction();
            open = null;
        }
        Step step = Step.of(call.command.getType(), open != null);
        if (step == Step.BEGIN) {
            open = new Transaction(core.deadlines);
            openTransaction = open;
            use.beginTransaction();
        }
        ExclusiveCall entry = new ExclusiveCall(shared, call, step, open);
        if (step == Step.EXEC || step == Step.DISCARD) {
            endTransaction();
        }
        return entry;
    }

    private void endTransaction() {
        openTransaction = null;
        use.endTransaction();
    }

    private void addPending(ExclusiveCall entry) {
        for (ExclusiveCall oldest = pending.peek();
                oldest != null && oldest.call().isDone();
                oldest = pending.peek()) {
            pending.remove(oldest);
        }
        pending.add(entry);
    }

    // On the event loop

    private void failPending() {
        for (ExclusiveCall entry = pending.poll(); entry != null; entry = pending.poll()) {
            entry.onLinkLost();
        }
    }

    // On any thread

    /** Closes the connection if the call ends without a reply.  */
    private void closeWhenUnanswered(Call call) {
        if (call.command instanceof CompletableFuture<?> future) {
            future.whenComplete((_, failure) -> {
                if (failure instanceof RedisCommandTimeoutException
                        || failure instanceof OutcomeUnknownException
                        || failure instanceof CancellationException) {
                    use.markDirty();
                    call.runFence();
                    close(new Closure.Unanswered(call.name()));
                }
            });
        }
    }

    /** Kills the connection on the server. Skipped if no reply is missing, since the link may then have another borrower. */
    private void fence() {
        use.markDirty();
        if (use.missingReplies() > 0) {
            ExclusiveLink link = writer.link();
            link.shard.primary.fence(link.identity);
        }
    }

    private boolean isIdle() {
        return use.isIdle() && pending.stream().allMatch(entry -> entry.call().isDone());
    }

    @Override
    public boolean isOpen() {
        return closure.get() == null && writer.isOpen();
    }

    @Override
    public void close() {
        if (closure.compareAndSet(null, CLOSED_BY_CALLER)) {
            giveUpLink();
        }
    }

    /** The reason replaces an earlier one. */
    private void close(Closure reason) {
        if (closure.getAndSet(reason) == null) {
            giveUpLink();
        }
    }

    private void giveUpLink() {
        LinkState state = isIdle() ? use.state() : LinkState.DIRTY;
        if (state == LinkState.DIRTY) {
            writer.close();
        } else {
            writer.release(state == LinkState.WATCHING);
        }
    }
}
