package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.internal.report.Words;
import java.io.Serializable;

/**
 * One call of the workload, from its invocation to its end. Times are nanoseconds since the drill began.
 *
 * @param key the {@link Key#id()}
 * @param value what was written or appended, or what was read or counted: a sequence number. A register that does not
 *     exist reads as 0; {@link #FOREIGN} stands for a value that this workload cannot have written. Without meaning for
 *     a read or an increment that failed
 * @param began before {@code invoked} if the caller first waited for a token
 */
record RecordedCall(
        Actor actor, Op op, int key, long value, long invoked, long returned, CallOutcome outcome, long began)
        implements Serializable {

    static final long FOREIGN = -1;

    RecordedCall(Actor actor, Op op, int key, long value, long invoked, long returned, CallOutcome outcome) {
        this(actor, op, key, value, invoked, returned, outcome, invoked);
    }

    boolean ok() {
        return outcome.ok();
    }

    /** Describes this read: its thread or session, value, route and time. */
    String describe(Key key) {
        String how = switch (op) {
            case READ_PRIMARY -> " from the primary";
            case READ_REPLICA -> " by replica()";
            case READ_SESSION -> " by session()";
            case READ_BOUNDED -> " bounded to " + actor.boundNanos() / 1_000_000 + " ms";
            case READ_NEAR -> " from the near cache";
            case READ_NEAR_BOUNDED -> " from the near cache bounded to " + actor.boundNanos() / 1_000_000 + " ms";
            default -> "";
        };
        String what = value == 0 ? "nothing" : String.valueOf(value);
        return actor.label() + " read " + what + how + " in " + key.name() + " at " + Words.at(returned);
    }
}
