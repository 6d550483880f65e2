package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.link.Attempt;
import java.util.Objects;

/**
 * What to do with an unanswered call when its connection to the primary is lost: a pure function.
 *
 * <p>A written command may still wait in the socket of a frozen server. So after an unanswered write the client <em>fences</em> the
 * connection: it kills it on that server before sending anything newer there.
 */
enum LossOutcome {
    /** The call is retried before all queued calls. No server has executed it, or it is a read. */
    SEND_AGAIN,
    /** The same, with a fence. Its outcome is unknown if it then times out, or must not run twice on the next link's server. */
    FENCE_AND_REPEAT,
    /** The call fails with an {@code OutcomeUnknownException}, since it may have run and must not run twice. */
    FENCE_AND_FAIL,
    /** The call has ended already, but its write may still run. */
    FENCE_ONLY,
    /** The call has ended already, and can change nothing. */
    FORGET;

    /** What a second execution of the command would do. */
    enum Kind {
        READ,
        /** Leaves the same data and gives the same reply, as a plain {@code SET} does. */
        REPEATABLE_WRITE,
        /** Such as {@code INCR}. */
        OTHER_WRITE
    }

    /**
     * @param written whether any byte of the command may have reached the server
     * @param ended whether the call has timed out or was cancelled
     */
    static LossOutcome of(Kind kind, boolean written, boolean ended) {
        if (!written || kind == Kind.READ) {
            return ended ? FORGET : SEND_AGAIN;
        }
        if (ended) {
            return FENCE_ONLY;
        }
        return kind == Kind.REPEATABLE_WRITE ? FENCE_AND_REPEAT : FENCE_AND_FAIL;
    }

    static LossOutcome of(Call call, boolean mayHaveRun) {
        return of(kindOf(call), mayHaveRun, call.isDone());
    }

    static boolean failsIfLost(Attempt attempt) {
        return of(Objects.requireNonNull(attempt.call), attempt.mayHaveBeenSent()) == FENCE_AND_FAIL;
    }

    /** Whether this call, which is written and unanswered, cannot be sent to the same server again. */
    static boolean failsAtReconnect(Call call) {
        return !call.traits.isRepeatableOnSameServer();
    }

    private static Kind kindOf(Call call) {
        return call.traits.isRead()
                ? Kind.READ
                : call.traits.isRepeatable(call.request) ? Kind.REPEATABLE_WRITE : Kind.OTHER_WRITE;
    }

    boolean needsFence() {
        return this != SEND_AGAIN && this != FORGET;
    }
}
