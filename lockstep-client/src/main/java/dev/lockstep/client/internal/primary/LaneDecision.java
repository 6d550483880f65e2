package dev.lockstep.client.internal.primary;

import org.jspecify.annotations.Nullable;

/**
 * A transition of the state machine of {@link PrimaryLane}, the owner of the link to a shard's primary. A pure function of state and event.
 *
 * <p>The lane holds calls as soon as it doubts its link. That costs nothing if the primary was only slow. If the primary was dead, a held
 * call can safely go to the next one, while a written call would have an unknown outcome.
 */
record LaneDecision(State next, Action action) {

    enum State {
        /** The lane has no link. It waits for the topology to name a primary, or for its next try. */
        ABSENT,
        /** The lane opens a link, checks the server's role, and kills its former connections there. */
        CONNECTING,
        /** The lane has a link. Lost writes and rollbacks are reported before any call uses it. */
        PREPARING,
        /** The lane waits until the keys of lost writes are deleted. */
        REPAIRING,
        /** Calls go straight to the link. */
        OPEN,
        /** The link has not answered within the socket timeout. */
        SILENT,
        /** A proxy has refused a call, since a backend is unavailable. Calls on other keys may still be sent. */
        BACKEND_DOWN,
        /** The primary is cut off from sentinels and replicas, and may have been replaced. Not even deletions are sent. */
        ISOLATED,
        /** The lane waits until the old link has answered everything or is closed. */
        RETIRING,
        /** The shard has left the deployment, and other shards get its calls. */
        REMOVED,
        CLOSED
    }

    enum Event {
        /** The topology names the primary that the lane has or seeks. */
        SAME_PRIMARY,
        /** The topology names another node, or another process at the same address. */
        OTHER_PRIMARY,
        /** The topology shows the primary as isolated, and {@code holdWhenIsolated} is set. */
        PRIMARY_ISOLATED,
        PRIMARY_NOT_ISOLATED,
        RETRY_DUE,
        CONNECTED,
        CONNECT_FAILED,
        PREPARED,
        /** The link is prepared, but its primary is isolated. */
        PREPARED_ISOLATED,
        /** There are keys to delete, or the primary has answered a deletion. */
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
        /** A proxy has reported an unavailable backend. */
        PROXY_REFUSAL,
        /** An unresponsive link has replied, or a proxy's backend is available again. */
        REPLY,
        /** The server has refused a call because it is no primary, or has reported that it is a replica. */
        DEMOTED,
        LINK_LOST,
        REMOVE,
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
        if (event == Event.REMOVE || event == Event.CLOSE) {
            return to(event == Event.REMOVE ? State.REMOVED : State.CLOSED, Action.NOTHING);
        }
        LaneDecision transition = transition(state, event);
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
            case PREPARING ->
                switch (event) {
                    case PREPARED -> to(State.REPAIRING, Action.REPAIR);
                    case PREPARED_ISOLATED -> to(State.ISOLATED, Action.NOTHING);
                    default -> commonTransition(event);
                };
            case REPAIRING ->
                switch (event) {
                    case REPAIRED -> to(State.OPEN, Action.RELEASE);
                    case SILENCE, PROXY_REFUSAL -> to(State.REPAIRING, Action.SUSPECT);
                    default -> preparedTransition(event);
                };
            case OPEN ->
                switch (event) {
                    case SILENCE, LONG_SILENCE -> to(State.SILENT, Action.SUSPECT);
                    case PROXY_REFUSAL -> to(State.BACKEND_DOWN, Action.SUSPECT);
                    default -> preparedTransition(event);
                };
            case SILENT, BACKEND_DOWN ->
                event == Event.REPLY ? to(State.OPEN, Action.RELEASE) : preparedTransition(event);
            case ISOLATED ->
                switch (event) {
                    case PRIMARY_NOT_ISOLATED -> to(State.REPAIRING, Action.REPAIR);
                    case REPAIR_DUE -> null;
                    case SILENCE, PROXY_REFUSAL -> to(State.ISOLATED, Action.SUSPECT);
                    default -> preparedTransition(event);
                };
            case RETIRING -> event == Event.LINK_LOST ? to(State.CONNECTING, Action.CONNECT) : null;
            case REMOVED, CLOSED -> null;
        };
    }

    /** What the states with a prepared link have in common. */
    private static @Nullable LaneDecision preparedTransition(Event event) {
        return switch (event) {
            case REPAIR_DUE -> to(State.REPAIRING, Action.REPAIR);
            case PRIMARY_ISOLATED -> to(State.ISOLATED, Action.NOTHING);
            case LONG_SILENCE -> to(State.RETIRING, Action.DROP);
            default -> commonTransition(event);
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
