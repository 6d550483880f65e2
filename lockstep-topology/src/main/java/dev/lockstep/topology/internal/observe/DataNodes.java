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

/** The probes of all data nodes of a deployment: one per member, made and closed as the lists of members change. */
final class DataNodes {

    private static final Logger LOG = LoggerFactory.getLogger(DataNodes.class);

    private final ProbeContext context;
    private final Membership membership = new Membership();
    private final Map<NodeAddress, NodeProbe> probes = new LinkedHashMap<>();

    /** The addresses that lead to another server than their probe's. */
    private final Set<NodeAddress> moved = new HashSet<>();

    DataNodes(ProbeContext context) {
        this.context = context;
    }

    /** Opens and closes probes to match the present lists; see {@link Membership#update}. */
    void follow(Set<NodeAddress> listed, boolean informed, long now) {
        Set<NodeAddress> members = membership.update(listed, informed, now);
        for (NodeAddress member : members) {
            probes.computeIfAbsent(member, address -> {
                LOG.debug("Discovered data node {}", address);
                return new NodeProbe(address, context);
            });
        }
        probes.values().removeIf(probe -> {
            boolean gone = !members.contains(probe.address());
            if (gone) {
                LOG.debug("Forgot data node {}, nobody lists it", probe.address());
                probe.close();
            }
            return gone;
        });
    }

    /** Has the probe of this address see what new connections find there; see {@link Shards#missed}. */
    void missed(NodeAddress address, boolean hasMoved, long now) {
        NodeProbe probe = probes.get(address);
        if (probe != null) {
            probe.link.retryNow();
            probe.suspect(now);
            if (hasMoved && !probe.isDisconnected()) {
                moved.add(address);
            }
        }
    }

    /**
     * Dials again the addresses that have moved, and those that the caller doubts. Returns when to call again.
     *
     * @param doubted whether the probe's address may lead to a better server than the present one
     */
    long redial(Predicate<NodeProbe> doubted, long now) {
        long due = Long.MAX_VALUE;
        moved.retainAll(probes.keySet());
        for (NodeProbe probe : probes.values()) {
            if (probe.isAboutToIdentify()) {
                continue; // or a slow watcher would never learn where the connection has landed
            }
            if (doubted.test(probe) || moved.contains(probe.address())) {
                long next = probe.link.redial(now);
                if (next == Long.MAX_VALUE) {
                    moved.remove(probe.address());
                }
                due = Math.min(due, next);
            } else if (probe.reachable()) {
                probe.link.found();
            }
        }
        return due;
    }

    /** Drops these members at the next {@link #follow}, unless they are listed then. */
    void forget(Predicate<NodeProbe> which) {
        probes.values().stream().filter(which).map(NodeProbe::address).forEach(membership::forget);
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

    /** Whether there are some, and each has answered or failed. */
    boolean allTried() {
        return !probes.isEmpty() && probes.values().stream().allMatch(NodeProbe::tried);
    }
}
