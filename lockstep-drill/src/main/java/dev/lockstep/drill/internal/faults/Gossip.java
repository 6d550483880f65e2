package dev.lockstep.drill.internal.faults;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * One cluster node's view of all nodes: the parts of its {@code CLUSTER NODES} that a drill needs.
 *
 * @param nodes how many it knows, itself included
 * @param owners the ports of the primaries that own slots
 * @param trouble the nodes that it has not met, cannot reach or considers failed, or why it gave no view; empty if all is well
 */
record Gossip(int nodes, Set<Integer> owners, String trouble) {
    private static final Set<String> UNWELL = Set.of("handshake", "noaddr", "fail", "fail?");
    private static final int SLOTS_FROM = 8;

    /** The view of a node that did not answer. */
    static final Gossip NONE = new Gossip(0, Set.of(), "it does not answer");

    static Gossip parse(String text) {
        Set<Integer> owners = new HashSet<>();
        List<String> unwell = new ArrayList<>();
        List<String> lines = text.lines().filter(line -> !line.isBlank()).toList();
        for (String line : lines) {
            String[] words = line.split(" ", -1);
            if (words.length < SLOTS_FROM) {
                return new Gossip(0, Set.of(), "it says \"" + line + "\"");
            }
            Set<String> flags = Set.of(words[2].split(","));
            if (!words[7].equals("connected") || flags.stream().anyMatch(UNWELL::contains)) {
                unwell.add(words[1] + " is " + words[2] + " and " + words[7]);
            }
            if (flags.contains("master") && words.length > SLOTS_FROM) {
                owners.add(port(words[1]));
            }
        }
        return new Gossip(lines.size(), Set.copyOf(owners), String.join(", ", unwell));
    }

    /** The same view, for a node that reports the cluster as down. */
    Gossip withClusterDown() {
        return new Gossip(nodes, owners, trouble.isEmpty() ? "the cluster is down" : "the cluster is down, " + trouble);
    }

    /** Whether the node sees this many nodes, all of them healthy, and these primaries as the owners of slots. */
    boolean agrees(int count, Set<Integer> primaries) {
        return trouble.isEmpty() && nodes == count && owners.equals(primaries);
    }

    /** Parses {@code host:port@busport}, which may have more after a comma. */
    private static int port(String address) {
        String hostAndPort = address.split(",", 2)[0].split("@", 2)[0];
        return Integer.parseInt(hostAndPort.substring(hostAndPort.lastIndexOf(':') + 1));
    }
}
