package dev.lockstep.topology;

import org.jspecify.annotations.Nullable;

/** What is said of a replica that its primary has in step, and that is not reached where it says that it is. */
final class AnnouncedAddress {
    /* A server in a container tells the address that it has among its neighbours, unless it is told another one. It lives, so
     * "bring it back" would be no help. */

    /** Replicas acknowledge every second. One that died or froze is attached for up to a minute more. */
    private static final long RECENT_SECONDS = 3;

    private AnnouncedAddress() {}

    /**
     * The node with more to say of why it is not reached, if that may be due to the address by which others name it.
     *
     * @param leads what its primary tells; null without a primary that answers, and for a primary
     */
    static Node explained(Node node, @Nullable ReplicationInfo leads, Deployment deployment) {
        String problem = String.valueOf(node.problem());
        if (leads != null && isInStep(leads, node.address())) {
            return node.explained(
                    "it " + problem(node.address(), problem, deployment.mode() == Deployment.Mode.CLUSTER));
        }
        // Servers that were set up on one machine name each other by an address that is another machine for each who
        // asks
        boolean elsewhere =
                node.address().isLoopback() && deployment.seeds().stream().noneMatch(NodeAddress::isLoopback);
        return elsewhere
                ? node.explained(problem
                        + ". The other servers name this address, which cannot be reached from here: let"
                        + " the server announce one that clients reach, or add addressTranslation to the URI")
                : node;
    }

    /** Whether the primary has heard from a replica just now, and has it in step. */
    static boolean isInStep(ReplicationInfo leads, NodeAddress replica) {
        return leads.replicas().stream()
                .anyMatch(attached -> attached.address().equals(replica)
                        && attached.online()
                        // The primary calls it online once the copy is sent. Only an acknowledgement shows that it was
                        // loaded.
                        && (attached.offset() > 0 || leads.position().offset() == 0)
                        && attached.lagSeconds() >= 0
                        && attached.lagSeconds() <= RECENT_SECONDS
                        && leads.position().offset() - attached.offset() <= ReplicaCheck.FAR_BEHIND);
    }

    /**
     * What is the matter with it and what to do, in words that follow its address.
     *
     * @param why it is not reached
     * @param cluster whether it is a node of a Redis Cluster, where the setting has another name
     */
    static String problem(NodeAddress announced, String why, boolean cluster) {
        return "is in step with its primary, but not reached from here at the address that it announces: " + why
                + ". Add addressTranslation=" + announced + "=HOST:PORT to the URI, with the address by which you reach"
                + " it, or set its " + (cluster ? "cluster" : "replica")
                + "-announce-ip to an address that all clients reach";
    }
}
