package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** The servers of a deployment: those that a sentinel or a node lists now, or has listed within a grace period. */
final class Membership {
    /* Lists have gaps: a sentinel that has just switched its primary, or a primary that has just been promoted, lists its replicas
     * again only as they report. */

    static final long GRACE = Duration.ofSeconds(3).toNanos();

    private final Map<NodeAddress, Long> listedAt = new HashMap<>();

    /**
     * Takes the present lists.
     *
     * @param listed every server that is on some list now
     * @param informed whether a reliable list was received; if not, no member is dropped
     * @return the members, which include all that are listed
     */
    Set<NodeAddress> update(Set<NodeAddress> listed, boolean informed, long now) {
        if (!informed) {
            listedAt.replaceAll((address, at) -> now);
        }
        for (NodeAddress address : listed) {
            listedAt.put(address, now);
        }
        listedAt.values().removeIf(at -> now - at > GRACE);
        return new HashSet<>(listedAt.keySet());
    }

    /** Drops a member without its grace period. It returns if it is listed again. */
    void forget(NodeAddress member) {
        listedAt.remove(member);
    }
}
