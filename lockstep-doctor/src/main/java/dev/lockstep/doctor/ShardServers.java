package dev.lockstep.doctor;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Shard;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One shard, with its servers' replies to the health check's queries.
 *
 * @param shard its state in the topology
 * @param primary null if it has none
 */
record ShardServers(Shard shard, @Nullable Server primary, List<Server> replicas) {

    Stream<Server> all() {
        return Stream.concat(Stream.ofNullable(primary), replicas.stream());
    }

    /** The same shard with each server replaced or dropped by {@code change}. */
    ShardServers with(Function<Server, Optional<Server>> change) {
        return new ShardServers(
                shard,
                Optional.ofNullable(primary).flatMap(change).orElse(null),
                replicas.stream().map(change).flatMap(Optional::stream).toList());
    }

    /** How many full syncs its primary has begun since it started. */
    long fullSyncs() {
        return primary == null ? 0 : primary.info().number("sync_full", 0);
    }

    /** Whether the primary has begun more full syncs than its replicas account for. */
    boolean hasRepeatedFullSyncs() {
        return fullSyncs() > replicas.size() + 1;
    }

    List<Server> reachableReplicas() {
        return replicas.stream().filter(Server::isReachable).toList();
    }

    /** The reachable replicas that a failover may promote. */
    List<Server> promotableReplicas() {
        return replicas.stream()
                .filter(replica -> replica.isReachable() && replica.node().promotable())
                .toList();
    }

    /** The replication state of the server at this address; empty unless it is a reachable member. */
    Optional<ReplicationInfo> infoOf(NodeAddress address) {
        return shard.nodes()
                .filter(node -> node.reachable() && node.address().equals(address))
                .findFirst()
                .map(Node::info);
    }

    boolean hasReachablePrimary() {
        return primary != null && primary.isReachable();
    }

    String name() {
        return shard.name();
    }

    Location where() {
        return new Location(name(), null, shard.labelMessage());
    }
}
