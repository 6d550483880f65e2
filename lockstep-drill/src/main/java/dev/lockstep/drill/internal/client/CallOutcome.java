package dev.lockstep.drill.internal.client;

import java.io.Serializable;

/**
 * How one call ended, as the client reported it to the caller.
 *
 * @param failure the reason in a few words, the same for all failures of a kind; empty if the call succeeded
 */
record CallOutcome(Kind kind, String failure) implements Serializable {

    enum Kind {
        OK,
        /** The call failed, and the client reported that it was not applied. */
        NOT_APPLIED,
        /** The call failed, and may have been applied or may yet be. */
        UNKNOWN,
        /** A durable write was executed, and the client reported that too few replicas hold it yet. */
        UNCONFIRMED,
        /** The client refused a read, and so reported that what the session had seen no longer exists. */
        ROLLED_BACK
    }

    static final CallOutcome OK = new CallOutcome(Kind.OK, "");

    boolean ok() {
        return kind == Kind.OK;
    }
}
