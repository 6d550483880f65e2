package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyListener;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns when a single server's URI leads to a former primary. Without sentinels only the operator knows which server the application
 * uses. Confined to the topology's thread.
 */
final class OutdatedUriWarner implements TopologyListener {

    private static final Logger LOG = LoggerFactory.getLogger(OutdatedUriWarner.class);

    private final List<NodeAddress> seeds;
    private String lastWarning = "";

    OutdatedUriWarner(List<NodeAddress> seeds) {
        this.seeds = seeds;
    }

    @Override
    public void onTopology(Topology before, Topology after) {
        for (Shard shard : after.shards()) {
            String warning = warning(shard);
            if (!warning.isEmpty() && !warning.equals(lastWarning)) {
                LOG.warn("{}", warning);
            }
            lastWarning = warning;
        }
    }

    private String warning(Shard shard) {
        Node primary = shard.primary();
        if (primary == null || seeds.contains(primary.address())) {
            return "";
        }
        return ShardNodes.formerPrimaries(shard, seeds)
                .findFirst()
                .map(former -> former.reachable()
                        ? former.address() + " is responding as a primary again, but Lockstep has switched to "
                                + primary.address() + ". If your application uses " + former.address()
                                + ", restart this Lockstep process now. Otherwise make " + former.address()
                                + " a replica of " + primary.address()
                        : primary.address() + " was promoted in place of " + former.address()
                                + ". Update the URI to point to the new primary before the next start")
                .orElse("");
    }
}
