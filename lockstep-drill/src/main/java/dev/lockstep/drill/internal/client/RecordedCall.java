package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.internal.report.Formats;
import java.io.Serializable;

/**
 * One call of a drill's workload, from its invocation to its end. Times are nanoseconds since the drill began.
 *
 * @param actor the calling thread
 * @param key the {@link Key#id()}
 * @param value the sequence number that was written, appended or read, or the result of an increment. A missing key reads as 0;
 *     {@link #FOREIGN} stands for a value that this workload cannot have written. Meaningless for a failed read or increment
 * @param invokedNanos when the command was issued
 * @param returnedNanos when the call ended
 * @param beganNanos earlier than {@code invoked} if the caller first waited for a session token, otherwise equal to it
 */
record RecordedCall(
        Actor actor,
        Op op,
        int key,
        long value,
        long invokedNanos,
        long returnedNanos,
        CallOutcome outcome,
        long beganNanos)
        implements Serializable {

    static final long FOREIGN = -1;

    RecordedCall(Actor actor, Op op, int key, long value, long invokedNanos, long returnedNanos, CallOutcome outcome) {
        this(actor, op, key, value, invokedNanos, returnedNanos, outcome, invokedNanos);
    }

    boolean ok() {
        return outcome.ok();
    }

    /** Describes this read: its thread or session, value, route and time. */
    String describe(Key key) {
        String route = switch (op) {
            case READ_PRIMARY -> " from the primary";
            case READ_REPLICA -> " via replica()";
            case READ_SESSION -> " via session()";
            case READ_BOUNDED -> " with a maximum staleness of " + actor.boundNanos() / 1_000_000 + " ms";
            case READ_NEAR -> " from the near cache";
            case READ_NEAR_BOUNDED ->
                " from the near cache with a maximum staleness of " + actor.boundNanos() / 1_000_000 + " ms";
            default -> "";
        };
        String valueText = value == 0 ? "no value" : "value " + value;
        return actor.label() + " read " + valueText + " for key " + key.name() + route + " at "
                + Formats.timestamp(returnedNanos);
    }
}
