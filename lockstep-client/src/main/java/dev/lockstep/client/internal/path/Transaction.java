package dev.lockstep.client.internal.path;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.RefusedException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.DeadlineSweeper;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** One MULTI and the commands after it, up to its EXEC or DISCARD. The caller adds commands while the event loop reports errors. */
final class Transaction {

    /** What a command means for the transaction of its connection. */
    enum Step {
        /** Any command but MULTI while no transaction is open. */
        OUTSIDE,
        BEGIN,
        /** The server queues the command until EXEC. */
        QUEUE,
        /** The server refuses a second MULTI, and the transaction goes on. */
        NESTED_MULTI,
        EXEC,
        DISCARD;

        static Step of(ProtocolKeyword command, boolean inTransaction) {
            if (command == CommandType.MULTI) {
                return inTransaction ? NESTED_MULTI : BEGIN;
            }
            if (!inTransaction) {
                return OUTSIDE;
            }
            return command == CommandType.EXEC ? EXEC : command == CommandType.DISCARD ? DISCARD : QUEUE;
        }

        /** Whether the transaction is open after this step, so that the reply is not an outcome yet. */
        boolean isInside() {
            return this == BEGIN || this == QUEUE || this == NESTED_MULTI;
        }
    }

    enum State {
        /** Leads to COMMITTING at the caller's EXEC, and to DISCARDED at its DISCARD. */
        QUEUING,
        COMMITTING,
        DISCARDED,
        /** Follows any state when the server rejects the MULTI, and so executes each command at once. Final. */
        REFUSED;

        State after(Step step) {
            return this != QUEUING ? this : step == Step.EXEC ? COMMITTING : step == Step.DISCARD ? DISCARDED : QUEUING;
        }

        boolean mayHaveExecuted() {
            return this == COMMITTING || this == REFUSED;
        }
    }

    private final DeadlineSweeper deadlines;
    private final AtomicReference<State> state = new AtomicReference<>(State.QUEUING);

    /** In the order of their replies to EXEC. */
    private final Queue<Call> queued = new ConcurrentLinkedQueue<>();

    /** The queued calls whose timeout has not begun, because the application may take any time to send EXEC. */
    private final Queue<Call> untimed = new ConcurrentLinkedQueue<>();

    /** Why a command was not sent; null while none is missing. */
    private volatile @Nullable Throwable sendFailure;

    Transaction(DeadlineSweeper deadlines) {
        this.deadlines = deadlines;
    }

    State state() {
        return Objects.requireNonNull(state.get());
    }

    /** Takes the caller's next command, and starts the timeouts that begin with it. */
    void add(Call call, Step step) {
        if (!step.isInside()) {
            State current = state();
            state.compareAndSet(current, current.after(step)); // fails only if it is REFUSED now
        }
        if (step == Step.QUEUE) {
            queued.add(call);
            untimed.add(call);
        } else {
            deadlines.add(call);
        }
        if (state() != State.QUEUING) {
            startTimeouts(call.deadlineNanos());
        }
    }

    /** The server has answered a command inside the transaction with an error, and so has not queued it. */
    void onError(Call call, Step step) {
        queued.remove(call);
        if (step == Step.BEGIN) {
            state.set(State.REFUSED);
            startTimeouts(call.deadlineNanos());
        }
    }

    private void startTimeouts(long deadlineNanos) {
        for (Call call = untimed.poll(); call != null; call = untimed.poll()) {
            call.setDeadline(deadlineNanos);
            deadlines.add(call);
        }
    }

    List<Call> queuedCalls() {
        return List.copyOf(queued);
    }

    void markIncomplete(Throwable reason) {
        if (sendFailure == null) {
            sendFailure = reason;
        }
    }

    /** The exception for the calls of an incomplete transaction; null if every command was sent. */
    @Nullable
    NotSentException incompleteException() {
        Throwable cause = sendFailure;
        if (cause == null) {
            return null;
        }
        String reason = "The transaction was discarded because one of its commands was not sent. " + cause.getMessage();
        return cause instanceof RefusedException
                ? new RefusedException(reason, cause)
                : new NotSentException(reason, cause);
    }
}
