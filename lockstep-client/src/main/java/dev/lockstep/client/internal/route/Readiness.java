package dev.lockstep.client.internal.route;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import org.jspecify.annotations.Nullable;

/** Reports whether a client can send calls to the primaries of all shards, for start-up and health checks. */
public final class Readiness {

    private Readiness() {}

    /** Whether a primary is reachable for the topology watcher, but not yet connected for calls. */
    public static boolean isConnecting(RoutingTable routes) {
        return routes.shards().stream().anyMatch(shard -> {
            NodeAddress target = shard.primary.target();
            return shard.primary.openAddress() == null && target != null && shard.context.isReachablePrimary(target);
        });
    }

    /** A human-readable reason why calls cannot be sent now; null while calls for all keys can. */
    public static @Nullable String waitReason(RoutingTable routes) {
        Topology topology = routes.environment.topology().current();
        if (routes.isClosed()) {
            return "this Lockstep instance is closed";
        }
        for (ShardRoute shard : routes.shards()) {
            NodeAddress primary = shard.primary.openAddress();
            if (shard.ownsSlots && primary == null) {
                return shard.waitReason();
            }
            if (shard.ownsSlots && shard.isConnectedButFailingProbes() && !shard.primary.hasRecentPong()) {
                return "the primary of shard " + shard.name() + " (" + primary + ") did not respond";
            }
        }
        if (routes.shards().isEmpty()) {
            return "no shard was known yet" + routes.environment.discoveryErrorSuffix();
        }
        return routes.isCluster() && !topology.uncovered().isEmpty()
                ? "no shard owned the slots " + SlotRange.abbreviate(topology.uncovered())
                        + routes.environment.discoveryErrorSuffix()
                : null;
    }
}
