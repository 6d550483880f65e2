package dev.lockstep.client.internal.primary;

import org.jspecify.annotations.Nullable;

/**
 * A transition of the state machine of {@link PrimaryLane}, the owner of the link (connection) to a shard's primary. A pure function of
 * state and event.
 *
 * <p>The lane holds (queues) calls in every state but OPEN and CLOSED. That costs nothing if the primary was only slow. If the primary was
 * dead, a held call can safely go to the next one, while a written call would have an unknown outcome.
 */
record LaneDecision(State next, Action action) {

    enum State {
        /** The lane has no link. It waits for the topology to name a primary, or for its next try. */
        ABSENT,
        /** The lane opens a link, checks the server's role, and kills its former connections there. */
        CONNECTING,
        /** The lane has a link. Lost writes and rollbacks are reported before any call uses it. */
        PREPARING,
        /**
         * The lane waits until the keys of lost writes are deleted, and until the primary is not isolated (cut off from sentinels and
         * replicas).
         */
        REPAIRING,
        /** Calls go straight to the link. */
        OPEN,
        /** The link has not answered within the socket timeout. */
        SILENT,
        /** The lane waits until the old link has answered everything or is closed. */
        RETIRING,
        CLOSED
    }

    enum Event {
        /** The topology names the primary that the lane has or seeks. */
        SAME_PRIMARY,
        /** The topology names another node, or another process at the same address. */
        OTHER_PRIMARY,
        RETRY_DUE,
        CONNECTED,
        CONNECT_FAILED,
        PREPARED,
        /** There are keys to delete, the primary has answered a deletion, or its isolation has begun or ended. */
        REPAIR_DUE,
        /** No key is left to delete. */
        REPAIRED,
        /** No reply has arrived within the socket timeout. */
        SILENCE,
        /**
         * The link has been unresponsive for seconds, and either the server answers on other connections, or a slot migration waits for the
         * link's replies.
         */
        LONG_SILENCE,
        /** An unresponsive link has replied. */
        REPLY,
        /** The server has refused a call because it is no primary, or has reported that it is a replica. */
        DEMOTED,
        LINK_LOST,
        CLOSE
    }

    enum Action {
        NOTHING,
        /** Open a link to the topology's primary, in place of any link that is being opened. */
        CONNECT,
        RETRY_LATER,
        /** Adopt the new link, and determine which writes its server lacks. */
        PREPARE,
        /** Send the deletions, if there are any. */
        REPAIR,
        /** Send the held calls in order. */
        RELEASE,
        /** Have the topology probe the primary. */
        SUSPECT,
        /** Request the old primary's final replication offset, and close the link after a grace period. */
        RETIRE,
        /** Close the link without a grace period. */
        DROP
    }

    static LaneDecision of(State state, Event event) {
        LaneDecision transition = event == Event.CLOSE ? to(State.CLOSED, Action.NOTHING) : transition(state, event);
        return transition == null ? to(state, Action.NOTHING) : transition;
    }

    /** Null if the event changes nothing. */
    private static @Nullable LaneDecision transition(State state, Event event) {
        return switch (state) {
            case ABSENT ->
                switch (event) {
                    case SAME_PRIMARY, OTHER_PRIMARY, RETRY_DUE -> to(State.CONNECTING, Action.CONNECT);
                    default -> null;
                };
            case CONNECTING ->
                switch (event) {
                    case OTHER_PRIMARY -> to(State.CONNECTING, Action.CONNECT);
                    case CONNECTED -> to(State.PREPARING, Action.PREPARE);
                    case CONNECT_FAILED -> to(State.ABSENT, Action.RETRY_LATER);
                    default -> null;
                };
            case PREPARING -> event == Event.PREPARED ? to(State.REPAIRING, Action.REPAIR) : commonTransition(event);
            case REPAIRING ->
                switch (event) {
                    case REPAIR_DUE -> to(State.REPAIRING, Action.REPAIR);
                    case REPAIRED -> to(State.OPEN, Action.RELEASE);
                    case SILENCE -> to(State.REPAIRING, Action.SUSPECT);
                    case LONG_SILENCE -> to(State.RETIRING, Action.DROP);
                    default -> commonTransition(event);
                };
            case OPEN ->
                switch (event) {
                    case REPAIR_DUE -> to(State.REPAIRING, Action.REPAIR);
                    case SILENCE, LONG_SILENCE -> to(State.SILENT, Action.SUSPECT);
                    default -> commonTransition(event);
                };
            case SILENT ->
                switch (event) {
                    case REPAIR_DUE -> to(State.REPAIRING, Action.REPAIR);
                    case REPLY -> to(State.OPEN, Action.RELEASE);
                    case LONG_SILENCE -> to(State.RETIRING, Action.DROP);
                    default -> commonTransition(event);
                };
            case RETIRING -> event == Event.LINK_LOST ? to(State.CONNECTING, Action.CONNECT) : null;
            case CLOSED -> null;
        };
    }

    /** The events that end the use of a link in every state. */
    private static @Nullable LaneDecision commonTransition(Event event) {
        return switch (event) {
            case OTHER_PRIMARY, DEMOTED -> to(State.RETIRING, Action.RETIRE);
            case LINK_LOST -> to(State.CONNECTING, Action.CONNECT);
            default -> null;
        };
    }

    private static LaneDecision to(State next, Action action) {
        return new LaneDecision(next, action);
    }
}
