package dev.lockstep.client.internal.runtime;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyWatcher;

/** What the client needs of a {@link TopologyWatcher}, which documents the methods. The simulation has its own source. */
public interface TopologySource {

    /** How many slots the shards share; 0 without a Redis Cluster. */
    int slots();

    Topology current();

    HistoryGraph histories();

    String problem();

    NodeAddress known(NodeAddress named);

    void suspect(NodeAddress node, String why);

    void learn(NodeAddress node, ReplicationInfo seen);

    void awaitPrimary();

    /** The source of a real deployment. */
    record Watched(TopologyWatcher watcher, int slots) implements TopologySource {
        @Override
        public Topology current() {
            return watcher.current();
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
