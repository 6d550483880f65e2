package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.runtime.TopologySource;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyException;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reports whether a client can send calls to the primaries of all shards, for start-up and health checks. */
public final class Readiness {

    /** A server with one of these problems may only be slow. */
    private static final Set<ProblemCause> MAY_ANSWER = Set.of(
            ProblemCause.NONE,
            ProblemCause.NOT_POLLED,
            ProblemCause.SLOW_REPLY,
            ProblemCause.TIMEOUT,
            ProblemCause.BUSY_SCRIPT,
            ProblemCause.BUSY_FUNCTION);

    private Readiness() {}

    /** Whether no primary is connected, or only slow, or about to be replaced. */
    public static boolean isDown(RoutingTable routes) {
        TopologySource topology = routes.environment.topology();
        Stream<ProblemCause> causes = topology.current().shards().stream()
                .flatMap(shard -> Stream.ofNullable(shard.primary()))
                .map(Node::cause);
        if (topology.current().version() == 0) {
            TopologyException failure = topology.discoveryFailure();
            causes = failure == null ? Stream.of(ProblemCause.NOT_POLLED) : failure.causes().stream();
        }
        return routes.shards().stream().allMatch(shard -> shard.primary.openAddress() == null)
                && causes.noneMatch(MAY_ANSWER::contains)
                && !routes.failover.isPossible();
    }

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
