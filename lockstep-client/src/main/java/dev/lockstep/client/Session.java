package dev.lockstep.client;

import dev.lockstep.client.internal.call.CallPolicy;
import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.SessionPositions;
import io.lettuce.core.codec.StringCodec;

/**
 * One caller's sequence of calls. Its reads show its own writes and never go back in time, whichever node answers. To ensure this, the
 * session keeps a read floor for each shard: the lowest replication position that it may read from.
 *
 * <p>Another process can continue the session from its {@link #token()}. Thread-safe; needs no closing.
 */
public final class Session {

    private final ClientCore core;
    private final CallPolicy policy;
    private final SessionPositions positions;

    /** @param joined whether the session and the client's own views see each other's writes and reads */
    Session(ClientCore core, EventPublisher events, boolean joined) {
        this.core = core;
        this.policy = core.policy.withFloors(
                SessionFloors.ofSession(events.rollbackListenerFor(this), joined ? core.policy.floors() : null));
        this.positions = new SessionPositions(core, policy.floors(), core.routes.slotVersion());
    }

    /** The view that reads and writes on the primary. The session remembers what it sees there. */
    public View<String, String> primary() {
        return new View<>(core, policy, StringCodec.UTF8);
    }

    /**
     * The view whose reads wait for a replica to catch up with this session. Writes go to the primary, and so do reads if no replica
     * catches up.
     */
    public View<String, String> replica() {
        return new View<>(core, policy.withReplicaReads(), StringCodec.UTF8);
    }

    /** The view that reads from any node that has already caught up with this session. Writes go to the primary. */
    public View<String, String> session() {
        return new View<>(core, policy.withSessionReads(), StringCodec.UTF8);
    }

    /** The view that reads from the primary, and while that is unavailable from a replica that has caught up with this session. */
    public View<String, String> primaryPreferred() {
        return primary().reading(Consistency.primaryPreferred());
    }

    /** The lowest replication positions that this session may read from, by shard. */
    SessionFloors floors() {
        return policy.floors();
    }

    /**
     * Makes this session's reads also show what another session, of this or another process, had seen when it made {@code token}.
     * {@link Lockstep#newSession(SessionToken)} does the same for a new session.
     */
    public void continueFrom(SessionToken token) {
        positions.importPositions(token.positionsByShard());
    }

    /** Whether a server has executed a write of this session. */
    public boolean hasWritten() {
        return floors().hasWritten();
    }

    /**
     * What this session has seen so far, for another process to continue from. Waits until the primary has reported its position.
     *
     * @throws StaleReadException if the position does not become known within the default timeout
     */
    public SessionToken token() {
        return new SessionToken(positions.exportPositions());
    }
}
