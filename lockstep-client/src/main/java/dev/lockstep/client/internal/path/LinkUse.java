package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.path.Transaction.Step;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * What the borrower of an exclusive link has left on it, and what the link still waits for. Together they decide whether the link can
 * return to the pool. Thread-safe: the caller, the event loop and the timer all use it.
 */
final class LinkUse {

    private static final int OPEN_TRANSACTION = 1;
    private static final int ONE_REPLY = 2;

    /**
     * The missing replies, even those of calls that have timed out, and whether a transaction is open. In one value, so that no thread sees
     * the link as idle between the commands of a transaction.
     */
    private final AtomicInteger awaited = new AtomicInteger();

    private final AtomicReference<LinkState> state = new AtomicReference<>(LinkState.CLEAN);

    void expectReply() {
        awaited.addAndGet(ONE_REPLY);
    }

    /** The reply has arrived, or its command will not be written. */
    void stopExpectingReply() {
        awaited.addAndGet(-ONE_REPLY);
    }

    int missingReplies() {
        return awaited.get() / ONE_REPLY;
    }

    void beginTransaction() {
        awaited.updateAndGet(value -> value | OPEN_TRANSACTION);
    }

    void endTransaction() {
        awaited.updateAndGet(value -> value & ~OPEN_TRANSACTION);
    }

    /** Whether no reply is missing, and no transaction is open. */
    boolean isIdle() {
        return awaited.get() == 0;
    }

    LinkState state() {
        return Objects.requireNonNull(state.get());
    }

    void onDispatched(Call call, Step step) {
        LinkState current = state();
        LinkState next = current.after(call.command.getType(), step, isStateful(call));
        if (next != current) {
            state.compareAndSet(current, next); // fails only if another thread has made it DIRTY, which is final
        }
    }

    /** @param error null if the command has succeeded */
    void onReply(Call call, @Nullable String error, boolean mayBeProxy) {
        if (error != null && LinkState.isDirtyAfter(error, isStateful(call), mayBeProxy)) {
            markDirty();
        }
        stopExpectingReply();
    }

    /** Keeps the link from returning to the pool. */
    void markDirty() {
        state.set(LinkState.DIRTY);
    }

    /** Whether the command uses the state of its connection. Shared connections refuse exactly these commands. */
    private static boolean isStateful(Call call) {
        return call.traits.refusal() != null;
    }
}
