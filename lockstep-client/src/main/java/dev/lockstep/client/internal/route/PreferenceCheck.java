package dev.lockstep.client.internal.route;

import dev.lockstep.topology.NodeAddress;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Warns once if the replica preference matches nothing in any shard, which suggests a typo. Confined to the timer thread. */
public final class PreferenceCheck {

    private static final Logger log = LoggerFactory.getLogger(PreferenceCheck.class);

    /** Replicas report their zones only after they are connected. */
    private static final int CHECKS_BEFORE_WARNING = 5;

    private static final int MAX_LISTED = 6;

    private final RoutingTable routes;
    private int remainingChecks = CHECKS_BEFORE_WARNING;

    public PreferenceCheck(RoutingTable routes) {
        this.routes = routes;
    }

    /** To be called once a second. */
    public void run() {
        if (remainingChecks == 0 || routes.shards().stream().anyMatch(shard -> shard.replicas.matchesPreference())) {
            remainingChecks = 0;
            return;
        }
        List<NodeAddress> replicas = routes.shards().stream()
                .flatMap(shard -> shard.replicas.connectedAddresses().stream())
                .limit(MAX_LISTED)
                .toList();
        if (!replicas.isEmpty() && --remainingChecks == 0) {
            log.warn(
                    "No replica matches the configured preference, so reads go to any replica, such as {}. Check"
                            + " preferReplicas (in Spring Boot: read-from or lockstep.prefer-replicas). Subnets and regexes"
                            + " are matched against the replica's host, and zones against Valkey's availability-zone setting",
                    String.join(", ", replicas.stream().map(String::valueOf).toList()));
        }
    }
}
