package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Warns of a seed whose data is unrelated to the primary's. Without sentinels or a cluster nothing lists a deployment's members, so the
 * server may belong to another deployment, or be a former primary that has restarted. Confined to one thread; does no I/O.
 */
public final class UnrelatedSeedDetector {

    private final HistoryGraph histories;
    private final Consumer<String> warnings;
    private final Map<NodeAddress, Long> unrelatedSinceNanos = new HashMap<>();
    private final Set<NodeAddress> warnedSeeds = new HashSet<>();

    public UnrelatedSeedDetector(HistoryGraph histories, Consumer<String> warnings) {
        this.histories = histories;
        this.warnings = warnings;
    }

    /** Warns once, until the seed has had the primary's data again. */
    public void check(NodeState seed, NodeState primary, long nowNanos) {
        ReplicationInfo info = seed.info();
        String primaryReplicationId = primary.replicationId();
        // A disconnected replica may be waiting for its first snapshot.
        if (info == null
                || primaryReplicationId == null
                || !primary.isReachablePrimary()
                || !(seed.isReachablePrimary() || (seed.isReachableReplica() && info.linkUp()))) {
            unrelatedSinceNanos.remove(seed.address());
            return;
        }
        if (histories.areRelated(info.position().replicationId(), primaryReplicationId)) {
            unrelatedSinceNanos.remove(seed.address());
            warnedSeeds.remove(seed.address());
            return;
        }
        // Either reply may be from before a restart of the primary, so both must be repeated.
        long sinceNanos = unrelatedSinceNanos.computeIfAbsent(seed.address(), _ -> nowNanos);
        if (seed.polledAtNanos() - sinceNanos > 0
                && primary.polledAtNanos() - sinceNanos > 0
                && warnedSeeds.add(seed.address())) {
            warnings.accept(
                    seed.address() + " has unrelated data: its replication history does not match that of primary "
                            + primary.address()
                            + ". Ignoring the address; if it belongs to another deployment, correct the URI or its DNS records");
        }
    }
}
