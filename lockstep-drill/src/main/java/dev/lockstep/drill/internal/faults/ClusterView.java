package dev.lockstep.drill.internal.faults;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * One cluster node's view of all nodes: the parts of its {@code CLUSTER NODES} that a drill needs.
 *
 * @param nodeCount how many nodes it knows, itself included
 * @param ownerPorts the ports of the primaries that own slots
 * @param problems the nodes that it has not met, cannot reach or considers failed, or why it gave no view; empty if there are none
 */
record ClusterView(int nodeCount, Set<Integer> ownerPorts, String problems) {
    private static final Set<String> UNHEALTHY_FLAGS = Set.of("handshake", "noaddr", "fail", "fail?");
    private static final int FIRST_SLOT_FIELD = 8;

    /** The view of a node that did not answer. */
    static final ClusterView NONE = new ClusterView(0, Set.of(), "not responding");

    static ClusterView parse(String text) {
        Set<Integer> ownerPorts = new HashSet<>();
        List<String> unhealthy = new ArrayList<>();
        List<String> lines = text.lines().filter(line -> !line.isBlank()).toList();
        for (String line : lines) {
            // Fields: 1 is the address, 2 the flags, 7 the link state.
            String[] fields = line.split(" ", -1);
            if (fields.length < FIRST_SLOT_FIELD) {
                return new ClusterView(0, Set.of(), "unexpected reply \"" + line + "\"");
            }
            Set<String> flags = Set.of(fields[2].split(","));
            if (!fields[7].equals("connected") || flags.stream().anyMatch(UNHEALTHY_FLAGS::contains)) {
                unhealthy.add(fields[1] + " is " + fields[2] + " and " + fields[7]);
            }
            if (flags.contains("master") && fields.length > FIRST_SLOT_FIELD) {
                ownerPorts.add(port(fields[1]));
            }
        }
        return new ClusterView(lines.size(), Set.copyOf(ownerPorts), String.join(", ", unhealthy));
    }

    /** The same view, for a node that reports the cluster as down. */
    ClusterView withClusterDown() {
        return new ClusterView(
                nodeCount, ownerPorts, problems.isEmpty() ? "the cluster is down" : "the cluster is down, " + problems);
    }

    /** Whether the node sees this many nodes, all of them healthy, and these primaries as the owners of slots. */
    boolean matches(int count, Set<Integer> primaries) {
        return problems.isEmpty() && nodeCount == count && ownerPorts.equals(primaries);
    }

    /** Parses {@code host:port@busport}, which may have more after a comma. */
    private static int port(String address) {
        String hostAndPort = address.split(",", 2)[0].split("@", 2)[0];
        return Integer.parseInt(hostAndPort.substring(hostAndPort.lastIndexOf(':') + 1));
    }
}
