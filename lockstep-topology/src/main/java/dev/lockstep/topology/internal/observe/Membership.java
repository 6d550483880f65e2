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

    static final long GRACE_NANOS = Duration.ofSeconds(3).toNanos();

    private final Map<NodeAddress, Long> lastListedNanos = new HashMap<>();

    /**
     * Updates the members from the servers' current lists.
     *
     * @param listed every server that is on some list now
     * @param authoritative whether a reliable list was received; if not, no member is dropped
     * @return the members, which include all that are listed
     */
    Set<NodeAddress> update(Set<NodeAddress> listed, boolean authoritative, long nowNanos) {
        if (!authoritative) {
            lastListedNanos.replaceAll((_, _) -> nowNanos);
        }
        for (NodeAddress address : listed) {
            lastListedNanos.put(address, nowNanos);
        }
        lastListedNanos.values().removeIf(listedNanos -> nowNanos - listedNanos > GRACE_NANOS);
        return new HashSet<>(lastListedNanos.keySet());
    }

    /** Drops a member without its grace period. It returns if it is listed again. */
    void forget(NodeAddress member) {
        lastListedNanos.remove(member);
    }
}
