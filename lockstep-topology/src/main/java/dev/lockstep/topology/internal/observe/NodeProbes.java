package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds one {@link NodeProbe} per data node of a deployment, and opens and closes them as nodes come and go. It also replaces ("redials") a
 * probe's connection if its address has moved, that is, DNS or a load balancer now routes it to another server.
 */
final class NodeProbes {

    private static final Logger LOG = LoggerFactory.getLogger(NodeProbes.class);

    private final ProbeContext context;
    /** The nodes to poll ("members"): those listed now or within the last few seconds. */
    private final Membership membership = new Membership();

    private final Map<NodeAddress, NodeProbe> probes = new LinkedHashMap<>();

    /** The addresses that are confirmed to lead to a different server now, and whose probes have yet to reconnect. */
    private final Set<NodeAddress> movedAddresses = new HashSet<>();

    NodeProbes(ProbeContext context) {
        this.context = context;
    }

    /**
     * Opens probes for new members, and closes those of nodes that have been unlisted for a grace period.
     *
     * @param listed the nodes that sentinels or other nodes list now
     * @param authoritative whether that list is reliable; if not, no member is dropped
     */
    void updateMembers(Set<NodeAddress> listed, boolean authoritative, long nowNanos) {
        Set<NodeAddress> members = membership.update(listed, authoritative, nowNanos);
        for (NodeAddress member : members) {
            probes.computeIfAbsent(member, address -> {
                LOG.debug("Discovered data node {}", address);
                return new NodeProbe(address, context);
            });
        }
        probes.values().removeIf(probe -> {
            boolean gone = !members.contains(probe.address());
            if (gone) {
                LOG.debug("Removed data node {}, which no server lists any longer", probe.address());
                probe.close();
            }
            return gone;
        });
    }

    /**
     * Called when a new connection to the address has reached a different server than the probe's connection. One mismatch does not prove a
     * move, since a load balancer may have several servers, so it only triggers an immediate poll.
     *
     * @param moveConfirmed whether the caller has concluded that the address was repointed; the probe then also reconnects
     */
    void onConnectionMismatch(NodeAddress address, boolean moveConfirmed, long nowNanos) {
        NodeProbe probe = probes.get(address);
        if (probe != null) {
            probe.connector.retryNow();
            probe.pollUntilAnswered(nowNanos);
            if (moveConfirmed && !probe.isDisconnected()) {
                movedAddresses.add(address);
            }
        }
    }

    /** Makes the probe reconnect, since the address leads to another server now. */
    void onAddressMoved(NodeAddress address, long nowNanos) {
        onConnectionMismatch(address, /* moveConfirmed= */ true, nowNanos);
    }

    /**
     * Reconnects the probes whose address has moved, or may have. Returns the time at which to call again; {@code Long.MAX_VALUE} if
     * nothing is due.
     */
    long redial(Predicate<NodeProbe> mayHaveMoved, long nowNanos) {
        long dueNanos = Long.MAX_VALUE;
        movedAddresses.retainAll(probes.keySet());
        for (NodeProbe probe : probes.values()) {
            // Wait for the first reply, which identifies the server. Otherwise a slow process could keep replacing
            // connections before any of them has replied.
            if (probe.isAwaitingFirstReply()) {
                continue;
            }
            if (mayHaveMoved.test(probe) || movedAddresses.contains(probe.address())) {
                long nextAttemptNanos = probe.connector.redial(nowNanos);
                boolean isReconnecting = nextAttemptNanos == Long.MAX_VALUE;
                if (isReconnecting) {
                    movedAddresses.remove(probe.address());
                }
                dueNanos = Math.min(dueNanos, nextAttemptNanos);
            } else if (probe.isReachable()) {
                probe.connector.resetRedialBackoff();
            }
        }
        return dueNanos;
    }

    /** Drops these members at the next {@link #updateMembers}, unless they are listed then. */
    void forget(Predicate<NodeProbe> filter) {
        probes.values().stream().filter(filter).map(NodeProbe::address).forEach(membership::forget);
    }

    void close() {
        probes.values().forEach(NodeProbe::close);
    }

    @Nullable
    NodeProbe get(@Nullable NodeAddress address) {
        return address == null ? null : probes.get(address);
    }

    Collection<NodeProbe> all() {
        return probes.values();
    }

    /** Whether there is at least one probe, and every probe has had a reply or a failure. */
    boolean allAttempted() {
        return !probes.isEmpty() && probes.values().stream().allMatch(NodeProbe::wasAttempted);
    }
}
