package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings a client back to the user's address, after a failover has taken it to an address that a server announced. It would otherwise
 * never learn where the user's address leads next. Belongs to the watcher's thread.
 */
final class WayBack {

    private static final Logger LOG = LoggerFactory.getLogger(WayBack.class);

    private static final long FIRST_PAUSE = Duration.ofMillis(250).toNanos();
    private static final long LONGEST_PAUSE = Duration.ofSeconds(30).toNanos();

    private final ProbeContext context;
    private final DataNodes nodes;
    /** The history of the last primary at a seed. */
    private @Nullable String home;

    private @Nullable String rival;
    private long lookedAt;
    private int inVain;

    WayBack(ProbeContext context, DataNodes nodes) {
        this.context = context;
        this.nodes = nodes;
    }

    private List<NodeAddress> seeds() {
        List<NodeAddress> seeds = context.deployment().seeds();
        return context.firstSeedWrites() ? seeds.subList(0, 1) : seeds;
    }

    /** The seed at which the primary should be reached from now on, or null. An address that spreads over several servers will not do. */
    @Nullable
    NodeAddress found(NodeProbe primary) {
        NodeProbe seed = seeds().contains(primary.address()) ? null : seedAt(primary);
        return seed != null && seed.isOneServer() ? seed.address() : null;
    }

    private @Nullable NodeProbe seedAt(NodeProbe primary) {
        for (NodeAddress address : seeds()) {
            NodeProbe seed = nodes.get(address);
            if (seed != null && seed.state().answersAsPrimary() && isWanted(seed, primary)) {
                return seed;
            }
        }
        return null;
    }

    /** Whether the seed leads to the same process, or to the client's own data where the primary has none of them. */
    private boolean isWanted(NodeProbe seed, NodeProbe primary) {
        String theirs = seed.state().history();
        String ours = primary.state().history();
        if (theirs == null || ours == null) {
            return false;
        }
        HistoryGraph histories = context.histories();
        if (theirs.equals(ours)
                || (home != null && histories.descends(theirs, home) && !histories.related(ours, home))) {
            return seed.runId() != null;
        }
        if (!histories.related(theirs, ours) && !theirs.equals(rival)) {
            rival = theirs;
            LOG.warn(
                    "{} leads to a primary with other data. Calls stay at {}, to which a failover has taken them. If the address is"
                            + " right, restart this application",
                    seed.address(),
                    primary.address());
        }
        return false;
    }

    /** Has the seeds dialled again now and then, since an open connection stays where it is. Returns when to call again. */
    long duty(NodeProbe primary, long now) {
        if (seeds().contains(primary.address())) {
            home = primary.state().history();
            lookedAt = now;
            inVain = 0;
            return Long.MAX_VALUE;
        }
        boolean promising = seedAt(primary) != null;
        long pause = promising ? FIRST_PAUSE : Math.min(LONGEST_PAUSE, FIRST_PAUSE << Math.min(inVain, 10));
        long next = lookedAt + Math.max(pause, Scout.shortestPause(context));
        if (now - next < 0) {
            return next;
        }
        lookedAt = now;
        inVain += promising ? 0 : 1;
        seeds().forEach(seed -> nodes.missed(seed, true, now));
        return now;
    }
}
