package dev.lockstep.client;

import dev.lockstep.client.internal.call.Policy;
import dev.lockstep.client.internal.history.Floors;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.SessionPositions;
import io.lettuce.core.codec.StringCodec;

/**
 * One caller's line of sight: its reads show its own writes and never go back in time, whichever copy answers.
 *
 * <p>Its {@link #token()} lets another process continue it. Thread-safe; needs no closing.
 */
public final class Session {

    private final ClientCore core;
    private final Policy policy;

    /** @param joined whether the session and the client's own views see each other's writes and reads */
    Session(ClientCore core, Listeners listeners, boolean joined) {
        this.core = core;
        this.policy = core.policy.ofSession(
                Floors.ofSession(listeners.rollbacksOf(this), joined ? core.policy.floors() : null));
    }

    /** Writes and reads on the primary, remembered by this session. */
    public View<String, String> primary() {
        return new View<>(core, policy, StringCodec.UTF8);
    }

    /**
     * Reads rather wait for a replica that has caught up with this session than ask the primary, which answers if none can;
     * writes go to the primary.
     */
    public View<String, String> replica() {
        return new View<>(core, policy.readingReplicas(true), StringCodec.UTF8);
    }

    /** Reads from whichever copy has caught up with this session now; writes go to the primary. */
    public View<String, String> session() {
        return new View<>(core, policy.readingReplicas(false), StringCodec.UTF8);
    }

    Floors floors() {
        return policy.floors();
    }

    /**
     * From now on its reads also see what another session, here or in another process, had seen when it gave {@code token}; as
     * {@link Lockstep#newSession(SessionToken)} from the start.
     */
    public void continueFrom(SessionToken token) {
        new SessionPositions(core, floors()).continueFrom(token.seen());
    }

    /** Whether a write of this session was executed. */
    public boolean hasWritten() {
        return floors().hasWritten();
    }

    /**
     * What this session has seen until now, for another process to continue from.
     *
     * <p>Waits for the primary to tell its position if it has not yet.
     *
     * @throws StaleReadException if the position does not become known within the default timeout
     */
    public SessionToken token() {
        return new SessionToken(new SessionPositions(core, floors()).seen());
    }
}
