package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.NodeLine;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One line of {@code CLUSTER NODES}: what the reporting node knows about one node. Immutable.
 *
 * @param id 40 hexadecimal digits; a node keeps its id over restarts
 * @param address where it is reached; null if the reporting node does not know
 * @param alias another address that leads to it: its host name if it is reached by its IP address, or the reverse
 * @param myself whether the line is about the reporting node itself
 * @param primary whether it is said to be a primary; else it is a replica
 * @param primaryId the id of the primary of a replica; null on a primary, or if the reporting node does not know
 * @param epoch the configuration epoch in which a primary claims its slots; on a replica that of its primary
 * @param noFailover whether it never takes over from its primary by itself ("nofailover")
 * @param slots what it is said to own, in the order of the line; a replica owns nothing
 */
public record ClusterNode(
        String id,
        @Nullable NodeAddress address,
        @Nullable NodeAddress alias,
        boolean myself,
        boolean primary,
        @Nullable String primaryId,
        long epoch,
        boolean noFailover,
        List<SlotRange> slots) {
    /* The line also has ping times, a link state and the reporting node's migrating slots ([7->-id], [7-<-id]). None of them decides
     * ownership. A node that is slow for others may answer this process, and a migrating slot belongs to its old owner until the new
     * one claims it. */

    public ClusterNode {
        slots = primary ? List.copyOf(slots) : List.of();
    }

    /**
     * Parses one line.
     *
     * @return null for a node that is still in a handshake, or has no role
     * @throws IllegalArgumentException if the line is malformed
     */
    static @Nullable ClusterNode parse(String line) {
        NodeLine parsed = NodeLine.parse(line);
        try {
            return of(parsed);
        } catch (IllegalArgumentException e) {
            throw NodeLine.parseError(line, e);
        }
    }

    private static @Nullable ClusterNode of(NodeLine line) {
        boolean hasRole = line.isPrimary() || line.flags().contains("slave");
        if (!hasRole && line.isMyself()) {
            throw new IllegalArgumentException("the node is flagged neither master nor slave");
        }
        if (!hasRole || line.flags().contains("handshake")) {
            return null;
        }
        Addresses addresses = line.flags().contains("noaddr") ? Addresses.UNKNOWN : Addresses.parse(line.address());
        return new ClusterNode(
                line.id(),
                addresses.address,
                addresses.alias,
                line.isMyself(),
                line.isPrimary(),
                line.isPrimary() ? null : line.primaryId(),
                line.epoch(),
                line.flags().contains("nofailover"),
                line.ranges());
    }

    /** {@code host:port@busport,hostname,more}; the host is empty or ? if unknown, and may be IPv6 without brackets. */
    private record Addresses(
            @Nullable NodeAddress address, @Nullable NodeAddress alias) {

        static final Addresses UNKNOWN = new Addresses(null, null);

        static Addresses parse(String field) {
            String[] parts = field.split(",", -1);
            int at = parts[0].indexOf('@');
            String hostAndPort = at < 0 ? parts[0] : parts[0].substring(0, at);
            int colon = hostAndPort.lastIndexOf(':');
            if (colon < 0) {
                throw new IllegalArgumentException("invalid address " + field);
            }
            int port = Integer.parseInt(hostAndPort.substring(colon + 1));
            String host = hostAndPort.substring(0, colon);
            boolean hostKnown = !host.isEmpty() && !host.equals("?");
            String name = parts.length > 1 && !parts[1].contains("=") && !parts[1].equals("?") ? parts[1] : "";
            if (port == 0) {
                return UNKNOWN;
            }
            NodeAddress byName = name.isEmpty() ? null : new NodeAddress(name, port);
            return hostKnown ? new Addresses(new NodeAddress(host, port), byName) : new Addresses(byName, null);
        }
    }

    public ClusterNode withAddresses(@Nullable NodeAddress otherAddress, @Nullable NodeAddress otherAlias) {
        return new ClusterNode(id, otherAddress, otherAlias, myself, primary, primaryId, epoch, noFailover, slots);
    }

    /** The same line as another node would report it. */
    ClusterNode withoutMyselfFlag() {
        return myself ? new ClusterNode(id, address, alias, false, primary, primaryId, epoch, noFailover, slots) : this;
    }
}
