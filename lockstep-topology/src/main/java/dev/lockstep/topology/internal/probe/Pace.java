package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.DataListener;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeReport;
import dev.lockstep.topology.internal.PollBudget;
import java.time.Duration;
import java.util.Collection;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/** When a watcher asks the servers, and for what. Belongs to the watcher's thread. */
public interface Pace {

    /** For a tool that routes commands: every node of a Redis Cluster reports its slot map once a second. */
    Pace ROUTING = new Pace() {
        private static final long LONGEST_WAIT = Duration.ofMillis(250).toNanos();
        private static final long MAP_POLL = Duration.ofSeconds(1).toNanos();

        @Override
        public long turn(LongUnaryOperator whole, boolean news, long now) {
            return Math.min(whole.applyAsLong(now), now + LONGEST_WAIT);
        }

        @Override
        public long rest(long until, LongUnaryOperator duty) {
            return until;
        }

        @Override
        public long nextPoll(long last, long interval) {
            return last + interval;
        }

        @Override
        public void wantMaps(Collection<NodeProbe> probes, boolean changed, long now) {
            for (NodeProbe probe : probes) {
                if (now - probe.mapAskedAt() >= MAP_POLL) {
                    probe.wantMap();
                }
            }
        }
    };

    /**
     * Takes a turn of the watcher, and returns when the next one is due.
     *
     * @param whole polls, decides and publishes. It takes the time, and returns when it is due again
     * @param news whether an answer or a request has come since the last turn
     */
    long turn(LongUnaryOperator whole, boolean news, long now);

    /**
     * Notes that a probe has nothing to do until its next poll. Returns when the probe needs a whole turn.
     *
     * @param duty sends that poll without a whole turn; see {@link ServerProbe#duty}
     */
    long rest(long until, LongUnaryOperator duty);

    /** When the poll after one at {@code last} is due. */
    long nextPoll(long last, long interval);

    /** The nanoseconds between two polls of a healthy data node. */
    default long atRest(Deployment deployment) {
        return deployment.heartbeat().toNanos();
    }

    /** The nanoseconds between two polls of a sentinel while the primary answers. */
    default long sentinelAtRest() {
        return Duration.ofSeconds(1).toNanos();
    }

    /**
     * The nanoseconds between two polls of a data node whose shard may be failing over.
     *
     * @param away for how long the primary has not answered
     * @param connections how many connections the node had at rest; see {@link #countsConnections}
     */
    default long inOutage(Deployment deployment, long away, int connections) {
        return Math.min(atRest(deployment), PollBudget.poll(away, true, PollBudget.UNKNOWN));
    }

    /** The nanoseconds between two attempts to connect, after this many attempts in a row. Any thread may ask. */
    default long dialPause(int attempts, boolean urgent) {
        return PollBudget.growing(attempts, Duration.ofMillis(250).toNanos());
    }

    /** As {@link #dialPause}, for an address that answers, but may lead to a better server. */
    default long redialPause(int attempts) {
        return PollBudget.growing(attempts, PollBudget.LONGEST_DIAL_PAUSE);
    }

    /** See {@code TopologyWatcher.questionPause}. Any thread may ask. */
    default long questionPause() {
        return 0;
    }

    /** Whether the probes ask now and then how many connections their nodes have. */
    default boolean countsConnections() {
        return false;
    }

    /** Takes that number from a primary. */
    default void primaryHas(int connections) {}

    /** Whether the probes of a Redis Cluster read {@code cluster-node-timeout}. */
    default boolean readsNodeTimeout() {
        return false;
    }

    /**
     * Marks the nodes of a Redis Cluster whose next poll includes the slot map.
     *
     * @param changed whether the decision about slots and members has changed since the last call
     */
    void wantMaps(Collection<NodeProbe> probes, boolean changed, long now);

    /** Takes each answer of a data node. Null if nobody wants them: then no poll asks for {@link NodeReport#changes}. */
    default @Nullable Consumer<NodeReport> reports() {
        return null;
    }

    /** Null if nobody wants to know about the primaries' data. */
    default @Nullable DataListener dataListener() {
        return null;
    }
}
