package dev.lockstep.topology;

import java.time.Duration;
import java.util.Collection;
import java.util.List;

/**
 * Decides for a monitor which nodes of a Redis Cluster report their slot maps: one after the other, and all of them after a change.
 * Every map lists every node, so reading each map once a second would cost the square of the cluster's size.
 */
final class MapRounds {

    private static final long TURN = Duration.ofSeconds(1).toNanos();

    /** While slots move, the maps change all the time. A cluster of 200 nodes is then read every 10 seconds. */
    private static final long REST_PER_NODE = Duration.ofMillis(50).toNanos();

    private int next;
    private long turnAt;
    private long roundAt;
    private boolean changed;

    MapRounds(long now) {
        turnAt = now;
        roundAt = now;
    }

    /** Notes that the decision about slots and members has changed, so that the other nodes' maps are out of date. */
    void changed() {
        changed = true;
    }

    /** Marks the nodes whose next poll includes the map. */
    void duty(Collection<NodeProbe> probes, long now) {
        if (changed && now - roundAt >= REST_PER_NODE * probes.size()) {
            changed = false;
            roundAt = now;
            probes.forEach(NodeProbe::wantMap);
        } else if (now - turnAt >= TURN && !probes.isEmpty()) {
            turnAt = now;
            next = (next + 1) % probes.size();
            List.copyOf(probes).get(next).wantMap();
        }
    }
}
