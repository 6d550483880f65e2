package dev.lockstep.spring.internal.cache.ordinary;

/**
 * The immutable state of one shard's outage. {@link #decide} says what a cache does with a call, and the {@code after...} methods return
 * the state after a failed call. {@link OutageTracker} does the I/O.
 */
record OutageState(Cause cause, Phase phase) {

    static final OutageState NONE = new OutageState(Cause.NONE, Phase.ENDED);
    static final OutageState INITIAL = new OutageState(Cause.NO_PRIMARY, Phase.WAITING);

    enum Cause {
        NONE,
        /** Only the topology shows the outage. Writes are still sent, so that they have taken effect for all processes when they return. */
        NO_PRIMARY,
        /** A call got no answer, or the topology has shown no primary for as long as a read would have waited. */
        UNREACHABLE,
        /** The primary answers reads, but refuses writes. */
        REFUSING,
        /** As {@link #REFUSING}, after {@link #UNREACHABLE}: a new primary may still wait for {@code min-replicas-to-write}. */
        REFUSING_LATER
    }

    enum Phase {
        /** The shard is not back yet. */
        WAITING,
        /** The shard is back, and the dirty keys are being deleted. Writes are sent, or the repair of a busy cache would never end. */
        REPAIRING,
        ENDED
    }

    enum Operation {
        READ,
        /** Nobody relies on a fill, so it never waits long. */
        FILL,
        /** An update waits for a failover, unless the application prefers to defer it. */
        UPDATE
    }

    enum Action {
        /** Send the command, and wait as long as any call of the client. */
        SEND,
        /** Send the command, and wait for {@code lockstep.caching.timeout} at most. */
        SEND_BRIEFLY,
        /** Send nothing. A read is a miss, and a write marks its key dirty. */
        SKIP
    }

    /**
     * @param dirty whether Redis may have an outdated value of the key
     * @param clearPending whether the key's cache waits to be cleared
     * @param replicaReads whether a replica can answer a read of the key
     */
    Action decide(Operation operation, boolean dirty, boolean clearPending, boolean replicaReads) {
        if (operation == Operation.READ) {
            return dirty || clearPending || (cause == Cause.UNREACHABLE && !replicaReads)
                    ? Action.SKIP
                    : Action.SEND_BRIEFLY;
        }
        if (phase == Phase.WAITING && (dirty || cause != Cause.NO_PRIMARY)) {
            return Action.SKIP;
        }
        // A pending clear makes all reads skip Redis, so an outage would be unnoticed: the write must not wait long.
        return operation == Operation.FILL || clearPending ? Action.SEND_BRIEFLY : Action.SEND;
    }

    boolean wasUnreachable() {
        return cause == Cause.UNREACHABLE || cause == Cause.REFUSING_LATER;
    }

    boolean isRefusing() {
        return cause == Cause.REFUSING || cause == Cause.REFUSING_LATER;
    }

    OutageState afterNoAnswer() {
        return new OutageState(Cause.UNREACHABLE, phase);
    }

    OutageState afterRefusal() {
        return new OutageState(wasUnreachable() ? Cause.REFUSING_LATER : Cause.REFUSING, phase);
    }

    OutageState withPhase(Phase next) {
        return new OutageState(cause, next);
    }
}
