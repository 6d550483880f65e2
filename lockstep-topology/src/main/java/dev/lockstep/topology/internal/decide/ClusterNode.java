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
 * @param own whether the line is about the reporting node itself
 * @param primary whether it is said to be a primary; else it is a replica
 * @param follows the id of the primary of a replica; null on a primary, or if the reporting node does not know
 * @param epoch the configuration epoch in which a primary claims its slots; on a replica that of its primary
 * @param barred whether it never takes over from its primary by itself ({@code nofailover})
 * @param slots what it is said to own, in the order of the line; a replica owns nothing
 */
public record ClusterNode(
        String id,
        @Nullable NodeAddress address,
        @Nullable NodeAddress alias,
        boolean own,
        boolean primary,
        @Nullable String follows,
        long epoch,
        boolean barred,
        List<SlotRange> slots) {
    /* The line also has ping times, a link state and the reporting node's migrating slots ([7->-id], [7-<-id]). None of them decides
     * ownership. A node that is slow for others may answer this process, and a migrating slot belongs to its old owner until the new
     * one claims it. */

    public ClusterNode {
        slots = primary ? List.copyOf(slots) : List.of();
    }

    /**
     * Reads one line.
     *
     * @return null for a node that has no name yet: one in a handshake, or one about which nothing is known
     * @throws IllegalArgumentException if the line is not a line of {@code CLUSTER NODES}, with what was seen
     */
    static @Nullable ClusterNode parse(String line) {
        NodeLine parsed = NodeLine.parse(line);
        try {
            return of(parsed);
        } catch (IllegalArgumentException e) {
            throw NodeLine.unreadable(line, e);
        }
    }

    private static @Nullable ClusterNode of(NodeLine line) {
        boolean hasRole = line.isPrimary() || line.flags().contains("slave");
        if (!hasRole && line.isMyself()) {
            throw new IllegalArgumentException("it is neither master nor slave");
        }
        if (!hasRole || line.flags().contains("handshake")) {
            return null;
        }
        Where where = line.flags().contains("noaddr") ? Where.NOWHERE : Where.parse(line.address());
        return new ClusterNode(
                line.id(),
                where.address,
                where.alias,
                line.isMyself(),
                line.isPrimary(),
                line.isPrimary() ? null : line.primaryId(),
                line.epoch(),
                line.flags().contains("nofailover"),
                line.ranges().stream()
                        .map(range -> new SlotRange(range.first(), range.last()))
                        .toList());
    }

    /** {@code host:port@busport,hostname,more}; the host is empty or ? if unknown, and may be IPv6 without brackets. */
    private record Where(
            @Nullable NodeAddress address, @Nullable NodeAddress alias) {

        static final Where NOWHERE = new Where(null, null);

        static Where parse(String word) {
            String[] parts = word.split(",", -1);
            int at = parts[0].indexOf('@');
            String clientSide = at < 0 ? parts[0] : parts[0].substring(0, at);
            int colon = clientSide.lastIndexOf(':');
            if (colon < 0) {
                throw new IllegalArgumentException("address " + word);
            }
            int port = Integer.parseInt(clientSide.substring(colon + 1));
            String host = clientSide.substring(0, colon);
            boolean hostKnown = !host.isEmpty() && !host.equals("?");
            String name = parts.length > 1 && !parts[1].contains("=") && !parts[1].equals("?") ? parts[1] : "";
            if (port == 0) {
                return NOWHERE;
            }
            NodeAddress byName = name.isEmpty() ? null : new NodeAddress(name, port);
            return hostKnown ? new Where(new NodeAddress(host, port), byName) : new Where(byName, null);
        }
    }

    public ClusterNode at(@Nullable NodeAddress otherAddress, @Nullable NodeAddress otherAlias) {
        return new ClusterNode(id, otherAddress, otherAlias, own, primary, follows, epoch, barred, slots);
    }

    /** The same line as another node would report it. */
    ClusterNode hearsay() {
        return own ? new ClusterNode(id, address, alias, false, primary, follows, epoch, barred, slots) : this;
    }
}
