package dev.lockstep.client.internal.runtime;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.KeySlot;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The client's interface to the {@link TopologyWatcher}, which discovers and probes the servers. The simulation tests have their own
 * implementation.
 */
public interface TopologySource {

    /** How many slots the shards share; 0 without a Redis Cluster, and until a single server has turned out to be one. */
    int slotCount();

    /** The last published topology. */
    Topology current();

    /** The latest probe results, which may not be verified or published yet. */
    default Topology latestObserved() {
        return current();
    }

    /** The known replication IDs and their ancestry. */
    HistoryGraph histories();

    /** Why no primary was ever found, or one that answers is refused; usually empty. */
    String discoveryError();

    /** Why no primary has been verified yet; null once one has, and before the first attempt. */
    default @Nullable TopologyException discoveryFailure() {
        return null;
    }

    /** The address under which the topology lists this node. */
    NodeAddress canonicalAddress(NodeAddress address);

    void requestProbe(NodeAddress node, String reason);

    /** Passes on an INFO reply that one of the client's connections has received. */
    void reportInfo(NodeAddress node, ReplicationInfo info);

    /** Reports whether a new connection has reached the expected server. */
    void reportConnection(NodeAddress address, boolean expected, @Nullable ReplicationInfo info);

    /** Whether a new connection has reached an unexpected primary, and the published topology does not reflect that yet. */
    default boolean isEvaluatingCompetingPrimary() {
        return false;
    }

    /** How long a failover takes according to the servers' configuration; null if that is unknown. */
    default @Nullable FailoverTiming failoverTiming() {
        return null;
    }

    /** The primary, if neither sentinels nor replicas confirm it any more; null otherwise. */
    default @Nullable NodeAddress isolatedPrimary() {
        return null;
    }

    /** The sentinels and their last answers; empty without sentinels. */
    default List<SentinelView> sentinels() {
        return List.of();
    }

    /** Whether the address leads only to replicas, and no failover is about to change that. */
    default boolean expectsNoPrimary() {
        return false;
    }

    /** The delay between connection attempts that keeps this client within its share of a server's load. */
    long reconnectDelayNanos();

    /** The same for polls of replication offsets. */
    long pollDelayNanos();

    /** False for a proxy that closes the connection at a command that it does not know. */
    boolean supportsHandshake();

    void awaitPrimary();

    /** Delegates to a real watcher. The watcher's methods have other names, but mean what the interface documents. */
    record WatcherAdapter(TopologyWatcher watcher) implements TopologySource {
        @Override
        public int slotCount() {
            return watcher.deployment().mode() == Deployment.Mode.CLUSTER ? KeySlot.COUNT : 0;
        }

        @Override
        public void reportConnection(NodeAddress address, boolean expected, @Nullable ReplicationInfo info) {
            watcher.landed(address, expected, info);
        }

        @Override
        public boolean isEvaluatingCompetingPrimary() {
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
        public List<SentinelView> sentinels() {
            return watcher.sentinels();
        }

        @Override
        public boolean expectsNoPrimary() {
            return watcher.expectsNoPrimary();
        }

        @Override
        public long reconnectDelayNanos() {
            return watcher.dialPause();
        }

        @Override
        public long pollDelayNanos() {
            return watcher.questionPause();
        }

        @Override
        public boolean supportsHandshake() {
            return watcher.deployment().supportsHandshake();
        }

        @Override
        public Topology current() {
            return watcher.current();
        }

        @Override
        public Topology latestObserved() {
            return watcher.seen();
        }

        @Override
        public HistoryGraph histories() {
            return watcher.histories();
        }

        @Override
        public String discoveryError() {
            return watcher.problem();
        }

        @Override
        public @Nullable TopologyException discoveryFailure() {
            return watcher.discoveryFailure();
        }

        @Override
        public NodeAddress canonicalAddress(NodeAddress address) {
            return watcher.known(address);
        }

        @Override
        public void requestProbe(NodeAddress node, String reason) {
            watcher.suspect(node, reason);
        }

        @Override
        public void reportInfo(NodeAddress node, ReplicationInfo info) {
            watcher.learn(node, info);
        }

        @Override
        public void awaitPrimary() {
            watcher.awaitPrimary();
        }
    }
}
