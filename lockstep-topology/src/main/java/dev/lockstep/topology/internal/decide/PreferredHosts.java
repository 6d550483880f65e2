package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The endpoints that a node of a Redis Cluster prefers for itself and the others, from {@code CLUSTER SLOTS}. Immutable.
 *
 * @param hosts by the ids of nodes: a name or an IP address; empty for the host by which the reporting node itself is reached; ? for a
 *     name that the reporting node does not know
 * @param byName whether host names are preferred
 * @param unknown whether no host is reported at all
 */
public record PreferredHosts(Map<String, String> hosts, boolean byName, boolean unknown) {
    /* CLUSTER NODES reports every IP address and every name, but not which of them is meant for clients. That is
     * cluster-preferred-endpoint-type, which only CLUSTER SLOTS and redirections follow:
     *
     *   ip                the IP address, as in CLUSTER NODES
     *   hostname          the announced name; ? for a node that has announced none
     *   unknown-endpoint  nothing: what is between us and the nodes has one host and a port for each of them
     *
     * The first column of CLUSTER SLOTS is that host, and the last column has what else is known of the node: its IP address only if
     * it is not the preferred one. A node without slots is not in it; it is reached in the way of the others. */

    public static final PreferredHosts NONE = new PreferredHosts(Map.of(), false, false);

    private static final int FIRST_NODE = 2;
    private static final int ID = 2;
    private static final int MORE = 3;

    public PreferredHosts {
        hosts = Map.copyOf(hosts);
    }

    /** Reads the reply to {@code CLUSTER SLOTS}; an entry of an unexpected form is left out. */
    public static PreferredHosts parse(List<?> slots) {
        Map<String, String> hosts = new HashMap<>();
        boolean byName = false;
        boolean unknown = false;
        for (Object range : slots) {
            List<?> words = range instanceof List<?> list ? list : List.of();
            for (Object element : words.subList(Math.min(FIRST_NODE, words.size()), words.size())) {
                if (element instanceof List<?> node && node.size() > ID && node.get(ID) instanceof String id) {
                    Object host = node.get(0);
                    hosts.put(id, host instanceof String known ? known : "");
                    unknown |= host == null;
                    boolean addressBeside =
                            node.size() > MORE && node.get(MORE) instanceof List<?> more && more.contains("ip");
                    byName |= host != null && addressBeside;
                }
            }
        }
        return new PreferredHosts(hosts, byName, unknown);
    }

    /** Whether the reply named no node: the cluster has no slots yet, or the reply could not be read. */
    public boolean isEmpty() {
        return hosts.isEmpty();
    }

    /**
     * A node of the reporting node's map, with the address that this process is to use, and its other address as the alias.
     *
     * @param asked the address at which the reporting node was asked
     * @param translation outranks the preferred host: a user who translates a node's IP address knows how to reach it
     */
    ClusterNode placed(ClusterNode node, NodeAddress asked, UnaryOperator<NodeAddress> translation) {
        NodeAddress element = node.address();
        if (element == null) {
            return node;
        }
        NodeAddress plain = translation.apply(element);
        NodeAddress named = node.alias() == null ? null : translation.apply(node.alias());
        String host = host(node);
        if (host == null || !plain.equals(element)) {
            return node.at(plain, named);
        }
        if (host.isEmpty()) {
            NodeAddress beside = node.own() ? asked : new NodeAddress(asked.host(), element.port());
            boolean taken = !node.own() && beside.equals(asked); // two hosts that use the same port
            return taken ? node.at(plain, named) : node.at(beside, plain);
        }
        NodeAddress preferred = translation.apply(new NodeAddress(host, element.port()));
        return preferred.equals(plain) ? node.at(plain, named) : node.at(preferred, plain);
    }

    /** Null for the address that CLUSTER NODES reports. */
    private @Nullable String host(ClusterNode node) {
        String host = hosts.get(node.id());
        if (host == null && unknown) {
            return "";
        }
        if (host == null && byName && node.alias() != null) {
            return node.alias().host();
        }
        return host == null || host.equals("?") ? null : host;
    }
}
