package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The hosts that clients should use for the nodes of a Redis Cluster, from one node's {@code CLUSTER SLOTS}. Immutable.
 *
 * @param hostByNodeId a name or an IP address; empty means the host at which the reporting node was reached; {@code ?} means an unknown
 *     name
 * @param prefersHostNames whether {@code cluster-preferred-endpoint-type} is {@code hostname}
 * @param unknownEndpoint whether it is {@code unknown-endpoint}
 */
public record PreferredHosts(Map<String, String> hostByNodeId, boolean prefersHostNames, boolean unknownEndpoint) {
    /* CLUSTER NODES reports every IP address and host name, but not which is meant for clients. Only CLUSTER SLOTS and redirections follow
     * cluster-preferred-endpoint-type:
     * - ip: the IP address, as in CLUSTER NODES
     * - hostname: the announced name, or ? if there is none
     * - unknown-endpoint: null, because a proxy has one host, with a port for each node
     *
     * A CLUSTER SLOTS entry is [first slot, last slot, node...], and a node is [host, port, ID, metadata]. The metadata contains the IP
     * address only if that is not the preferred host. A node without slots is not listed, and is addressed like the others. */

    public static final PreferredHosts NONE = new PreferredHosts(Map.of(), false, false);

    private static final int FIRST_NODE_INDEX = 2;
    private static final int NODE_ID_INDEX = 2;
    private static final int METADATA_INDEX = 3;

    public PreferredHosts {
        hostByNodeId = Map.copyOf(hostByNodeId);
    }

    /** Reads the reply to {@code CLUSTER SLOTS}; an entry of an unexpected form is left out. */
    public static PreferredHosts parse(List<?> slots) {
        Map<String, String> hostByNodeId = new HashMap<>();
        boolean prefersHostNames = false;
        boolean unknownEndpoint = false;
        for (Object range : slots) {
            List<?> fields = range instanceof List<?> list ? list : List.of();
            for (Object element : fields.subList(Math.min(FIRST_NODE_INDEX, fields.size()), fields.size())) {
                if (element instanceof List<?> node
                        && node.size() > NODE_ID_INDEX
                        && node.get(NODE_ID_INDEX) instanceof String id) {
                    Object host = node.getFirst();
                    hostByNodeId.put(id, host instanceof String known ? known : "");
                    unknownEndpoint |= host == null;
                    boolean ipInMetadata = node.size() > METADATA_INDEX
                            && node.get(METADATA_INDEX) instanceof List<?> metadata
                            && metadata.contains("ip");
                    prefersHostNames |= host != null && ipInMetadata;
                }
            }
        }
        return new PreferredHosts(hostByNodeId, prefersHostNames, unknownEndpoint);
    }

    /** Whether the reply named no node: the cluster has no slots yet, or the reply could not be read. */
    public boolean isEmpty() {
        return hostByNodeId.isEmpty();
    }

    /**
     * Returns the node with the address that this process should connect to, and its other address as the alias.
     *
     * @param polledAddress the address of the node that sent the reply
     * @param translation the user's address translation. If it changes the node's announced address, it overrides the preferred host
     */
    ClusterNode withReachableAddress(
            ClusterNode node, NodeAddress polledAddress, UnaryOperator<NodeAddress> translation) {
        NodeAddress announced = node.address();
        if (announced == null) {
            return node;
        }
        NodeAddress translated = translation.apply(announced);
        NodeAddress translatedAlias = node.alias() == null ? null : translation.apply(node.alias());
        String host = preferredHost(node);
        if (host == null || !translated.equals(announced)) {
            return node.withAddresses(translated, translatedAlias);
        }
        if (host.isEmpty()) {
            NodeAddress onPolledHost =
                    node.myself() ? polledAddress : new NodeAddress(polledAddress.host(), announced.port());
            boolean collides = !node.myself() && onPolledHost.equals(polledAddress); // two hosts that use the same port
            return collides
                    ? node.withAddresses(translated, translatedAlias)
                    : node.withAddresses(onPolledHost, translated);
        }
        NodeAddress preferred = translation.apply(new NodeAddress(host, announced.port()));
        return preferred.equals(translated)
                ? node.withAddresses(translated, translatedAlias)
                : node.withAddresses(preferred, translated);
    }

    /** The node's preferred host. Empty means the polled host, and null means the address from CLUSTER NODES. */
    private @Nullable String preferredHost(ClusterNode node) {
        String host = hostByNodeId.get(node.id());
        if (host == null && unknownEndpoint) {
            return "";
        }
        if (host == null && prefersHostNames && node.alias() != null) {
            return node.alias().host();
        }
        return host == null || host.equals("?") ? null : host;
    }
}
