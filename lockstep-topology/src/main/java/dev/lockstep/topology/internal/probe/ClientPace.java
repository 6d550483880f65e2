package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.PollBudget;
import java.time.Duration;
import java.util.Collection;
import java.util.function.BooleanSupplier;
import java.util.function.LongUnaryOperator;

/**
 * The pace of a client, which may be one of hundreds. It asks once a second at rest, and shares a {@link PollBudget} in an outage.
 * While nobody uses the client, it asks seldom.
 *
 * <p>All its polls fall on the same moments, so that its threads wake seldom. These moments differ from client to client.
 */
public final class ClientPace implements Pace {

    private static final long AT_REST = Duration.ofSeconds(1).toNanos();

    /** A sentinel's events bring the news, and a replica's map has only its own role first. Its INFO shows that too. */
    private static final long SELDOM = Duration.ofSeconds(5).toNanos();

    /** For a client that nobody uses. It still notices a lost connection at once, and its next call notices a silent server. */
    private static final long UNUSED = Duration.ofSeconds(10).toNanos();

    /** A turn looks at every node, so one turn takes all answers that come this soon after the polls. */
    private static final long LINGER = Duration.ofMillis(5).toNanos();

    /** Whether the user has set the heartbeat, which then overrides the slower intervals. */
    private final boolean hasHeartbeat;

    private final long atRest;
    private final BooleanSupplier callsWait;
    private final BooleanSupplier inUse;
    private final long startedAt;
    /** Of the primary that was counted last. */
    private volatile int connections = PollBudget.UNKNOWN;

    public ClientPace(
            Deployment deployment, boolean hasHeartbeat, BooleanSupplier callsWait, BooleanSupplier inUse, long now) {
        this.atRest = hasHeartbeat ? deployment.heartbeat().toNanos() : AT_REST;
        this.hasHeartbeat = hasHeartbeat;
        this.callsWait = callsWait;
        this.inUse = hasHeartbeat ? () -> true : inUse;
        this.startedAt = now;
    }

    @Override
    public long turn(LongUnaryOperator whole, boolean news, long now) {
        long lingersUntil = nextPoll(now, AT_REST) - AT_REST + LINGER;
        if (news && now - lingersUntil < 0 && now - startedAt > AT_REST) {
            return lingersUntil;
        }
        return Math.min(whole.applyAsLong(now), nextPoll(now, whileInUse(AT_REST)));
    }

    @Override
    public long rest(long until, LongUnaryOperator duty) {
        return until;
    }

    @Override
    public long nextPoll(long last, long interval) {
        return last - Math.floorMod(last - startedAt, interval) + interval;
    }

    @Override
    public long atRest(Deployment deployment) {
        return whileInUse(atRest);
    }

    @Override
    public long sentinelAtRest() {
        return whileInUse(SELDOM);
    }

    private long whileInUse(long interval) {
        return inUse.getAsBoolean() ? interval : UNUSED;
    }

    @Override
    public long inOutage(Deployment deployment, long away, int atNode) {
        long shared = PollBudget.poll(away, callsWait.getAsBoolean(), atNode);
        return hasHeartbeat ? Math.min(atRest, shared) : shared;
    }

    @Override
    public long dialPause(int attempts, boolean urgent) {
        return PollBudget.dial(attempts, urgent && callsWait.getAsBoolean(), connections);
    }

    @Override
    public long redialPause(int attempts) {
        return dialPause(attempts, true);
    }

    @Override
    public long questionPause() {
        return PollBudget.question(connections);
    }

    @Override
    public boolean countsConnections() {
        return true;
    }

    @Override
    public boolean readsNodeTimeout() {
        return true;
    }

    @Override
    public void primaryHas(int counted) {
        connections = counted;
    }

    @Override
    public void wantMaps(Collection<NodeProbe> probes, boolean changed, long now) {
        for (NodeProbe probe : probes) {
            long interval = whileInUse(probe.state().answersAsReplica() ? SELDOM : AT_REST);
            if (now - nextPoll(probe.mapAskedAt(), interval) >= 0) {
                probe.wantMap();
            }
        }
    }
}
