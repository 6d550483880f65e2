package dev.lockstep.client.internal.primary;

/**
 * What a {@link PrimaryLane} does next: a pure function of its state and of what happened.
 *
 * <p>The lane holds calls in every state but OPEN and CLOSED. That costs nothing if the primary was only slow. If the primary was dead,
 * a held call can safely go to the next one, while a written call would have an unknown outcome.
 */
record LaneDecision(State next, Action action) {

    enum State {
        /** The lane has no link. It waits for the topology to name a primary, or for its next try. */
        ABSENT,
        /** The lane opens a link, checks the server's role, and fences its former connections there. */
        CONNECTING,
        /** The lane has a link. The sessions learn what was lost before any call uses it. */
        PREPARING,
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
        SILENCE,
        /** The silence lasts for seconds, although the server answers elsewhere or slots wait to leave the shard. */
        LONG_SILENCE,
        /** A silent link has answered. */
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
        /** Take the new link, and check what its history lacks. */
        PREPARE,
        /** Send the repairs, and then the held calls in order. */
        RELEASE,
        /** Have the topology probe the primary. */
        SUSPECT,
        /** Ask the old primary for its last position, and give it a moment to answer. */
        RETIRE,
        /** Close the link without a grace period. */
        DROP
    }

    static LaneDecision of(State state, Event event) {
        LaneDecision stay = new LaneDecision(state, Action.NOTHING);
        LaneDecision connect = new LaneDecision(State.CONNECTING, Action.CONNECT);
        LaneDecision release = new LaneDecision(State.OPEN, Action.RELEASE);
        LaneDecision retire = new LaneDecision(State.RETIRING, Action.RETIRE);
        LaneDecision suspect = new LaneDecision(State.SILENT, Action.SUSPECT);
        boolean usesLink = state == State.PREPARING || state == State.OPEN || state == State.SILENT;
        boolean connecting = state == State.CONNECTING;
        return switch (event) {
            case SAME_PRIMARY, RETRY_DUE -> state == State.ABSENT ? connect : stay;
            case OTHER_PRIMARY -> state == State.ABSENT || connecting ? connect : usesLink ? retire : stay;
            case CONNECTED -> connecting ? new LaneDecision(State.PREPARING, Action.PREPARE) : stay;
            case CONNECT_FAILED -> connecting ? new LaneDecision(State.ABSENT, Action.RETRY_LATER) : stay;
            case PREPARED -> state == State.PREPARING ? release : stay;
            case SILENCE -> state == State.OPEN ? suspect : stay;
            case LONG_SILENCE ->
                state == State.SILENT
                        ? new LaneDecision(State.RETIRING, Action.DROP)
                        : state == State.OPEN ? suspect : stay;
            case REPLY -> state == State.SILENT ? release : stay;
            case DEMOTED -> usesLink ? retire : stay;
            case LINK_LOST -> usesLink || state == State.RETIRING ? connect : stay;
            case CLOSE -> new LaneDecision(State.CLOSED, Action.NOTHING);
        };
    }
}
