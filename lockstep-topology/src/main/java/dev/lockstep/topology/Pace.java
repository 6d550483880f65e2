package dev.lockstep.topology;

import java.time.Duration;
import java.util.Collection;

/** When a watcher asks the servers, and for what. Belongs to the watcher's thread. */
interface Pace {

    /** For routing calls: every node of a Redis Cluster reports its slot map once a second. */
    Pace ROUTING = new Pace() {
        private static final long LONGEST_WAIT = Duration.ofMillis(250).toNanos();
        private static final long MAP_POLL = Duration.ofSeconds(1).toNanos();

        @Override
        public long longestWait() {
            return LONGEST_WAIT;
        }

        @Override
        public long nextPoll(long last, long interval) {
            return last + interval;
        }

        @Override
        public long excused() {
            return 0;
        }

        @Override
        public void wantMaps(Collection<NodeProbe> probes, boolean changed, long now) {
            for (NodeProbe probe : probes) {
                if (now - probe.mapAskedAt() >= MAP_POLL) {
                    probe.wantMap();
                }
            }
        }

        @Override
        public boolean countsChanges() {
            return false;
        }

        @Override
        public void answered(NodeReport report) {}
    };

    /** The most nanoseconds between two turns of the watcher. */
    long longestWait();

    /** When the poll after one at {@code last} is due. */
    long nextPoll(long last, long interval);

    /** The nanoseconds so far that do not count towards the timeouts of polls. */
    long excused();

    /**
     * Marks the nodes of a Redis Cluster whose next poll includes the slot map.
     *
     * @param changed whether the decision about slots and members has changed since the last call
     */
    void wantMaps(Collection<NodeProbe> probes, boolean changed, long now);

    /** Whether the polls during a failover ask for {@link NodeReport#changes}. */
    boolean countsChanges();

    /** Takes each answer of a data node. */
    void answered(NodeReport report);
}
