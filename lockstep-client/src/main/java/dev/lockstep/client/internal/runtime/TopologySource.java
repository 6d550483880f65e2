package dev.lockstep.client.internal.runtime;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.KeySlot;
import org.jspecify.annotations.Nullable;

/** What the client needs of a {@link TopologyWatcher}, which documents the methods. The simulation has its own source. */
public interface TopologySource {

    /** How many slots the shards share; 0 without a Redis Cluster, and until a single server has turned out to be one. */
    int slots();

    Topology current();

    default Topology seen() {
        return current();
    }

    HistoryGraph histories();

    String problem();

    NodeAddress known(NodeAddress named);

    void suspect(NodeAddress node, String why);

    void learn(NodeAddress node, ReplicationInfo seen);

    void landed(NodeAddress address, boolean expected, @Nullable ReplicationInfo seen);

    default boolean isWeighingRival() {
        return false;
    }

    default @Nullable FailoverTiming failoverTiming() {
        return null;
    }

    default @Nullable NodeAddress isolatedPrimary() {
        return null;
    }

    long dialPause();

    long questionPause();

    /** See {@link Deployment#isGreeted()}. */
    boolean isGreeted();

    void awaitPrimary();

    /** The source of a real deployment. */
    record Watched(TopologyWatcher watcher) implements TopologySource {
        @Override
        public int slots() {
            return watcher.deployment().mode() == Deployment.Mode.CLUSTER ? KeySlot.COUNT : 0;
        }

        @Override
        public void landed(NodeAddress address, boolean expected, @Nullable ReplicationInfo seen) {
            watcher.landed(address, expected, seen);
        }

        @Override
        public boolean isWeighingRival() {
            return watcher.isWeighingRival();
        }

        @Override
        public @Nullable FailoverTiming failoverTiming() {
            return watcher.failoverTiming();
        }

        @Override
        public @Nullable NodeAddress isolatedPrimary() {
            return watcher.isolatedPrimary();
        }

        @Override
        public long dialPause() {
            return watcher.dialPause();
        }

        @Override
        public long questionPause() {
            return watcher.questionPause();
        }

        @Override
        public boolean isGreeted() {
            return watcher.deployment().isGreeted();
        }

        @Override
        public Topology current() {
            return watcher.current();
        }

        @Override
        public Topology seen() {
            return watcher.seen();
        }

        @Override
        public HistoryGraph histories() {
            return watcher.histories();
        }

        @Override
        public String problem() {
            return watcher.problem();
        }

        @Override
        public NodeAddress known(NodeAddress named) {
            return watcher.known(named);
        }

        @Override
        public void suspect(NodeAddress node, String why) {
            watcher.suspect(node, why);
        }

        @Override
        public void learn(NodeAddress node, ReplicationInfo seen) {
            watcher.learn(node, seen);
        }

        @Override
        public void awaitPrimary() {
            watcher.awaitPrimary();
        }
    }
}
