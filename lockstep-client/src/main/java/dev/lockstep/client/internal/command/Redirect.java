package dev.lockstep.client.internal.command;

import dev.lockstep.topology.NodeAddress;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A parsed Redis Cluster error meaning that a command was not executed because its slot is elsewhere, migrating or unassigned.
 *
 * @param slot the slot in the error; -1 if there is none
 * @param node the target node; null if the error names none, or has "?" for its host
 * @param text the error
 */
public record Redirect(Kind kind, int slot, @Nullable NodeAddress node, String text) {

    private static final Pattern RETRYABLE_PREFIX =
            Pattern.compile("MOVED |ASK |TRYAGAIN|CLUSTERDOWN|READONLY|MASTERDOWN|LOADING");
    private static final Pattern GENUINE_SERVER_ERROR =
            Pattern.compile("(MOVED|ASK) \\d+ \\S*:\\d+$|TRYAGAIN Multiple keys request"
                    + "|CLUSTERDOWN (The cluster is down|Hash slot not served)|READONLY (You can't write against|Can not run script)"
                    + "|MASTERDOWN Link with|LOADING \\w+ is loading");

    public enum Kind {
        /** The slot belongs to another node. */
        MOVED,
        /** This key has already moved to the node that imports the slot. */
        ASK,
        /** The slot is moving, and only some of the keys have moved. */
        TRYAGAIN,
        /** The cluster is down, or does not serve this slot. */
        CLUSTERDOWN
    }

    /**
     * Parses the error of a Redis Cluster node; null if it is no redirect.
     *
     * @param from the node that answered. Its host applies if the error names none
     * @param translation maps the address that a node announces to the address at which the client reaches it
     */
    public static @Nullable Redirect parse(String error, NodeAddress from, UnaryOperator<NodeAddress> translation) {
        if (error.startsWith("MOVED ")) {
            return new Redirect(Kind.MOVED, parseSlot(error), parseTarget(error, from, translation), error);
        }
        if (error.startsWith("ASK ")) {
            return new Redirect(Kind.ASK, parseSlot(error), parseTarget(error, from, translation), error);
        }
        if (error.startsWith("TRYAGAIN")) {
            return new Redirect(Kind.TRYAGAIN, -1, null, error);
        }
        return error.startsWith("CLUSTERDOWN") ? new Redirect(Kind.CLUSTERDOWN, -1, null, error) : null;
    }

    /**
     * Whether the error means that the node is not a primary, or not ready, and so has changed nothing. Before Redis 7.0, a script wraps
     * the error of its first write in its own.
     */
    public static boolean isNotPrimaryError(@Nullable String error) {
        if (error == null) {
            return false;
        }
        return error.startsWith("READONLY")
                || error.startsWith("MASTERDOWN")
                || error.startsWith("LOADING")
                || (error.startsWith("ERR Error running script") && error.contains(": -READONLY "));
    }

    /** Whether the error has a retryable prefix but not the server's exact wording, as a script's own error may. */
    public static boolean isLookalike(String error) {
        return RETRYABLE_PREFIX.matcher(error).lookingAt()
                && !GENUINE_SERVER_ERROR.matcher(error).lookingAt();
    }

    private static int parseSlot(String error) {
        String[] words = error.split(" ", -1);
        try {
            return words.length > 1 ? Integer.parseInt(words[1]) : -1;
        } catch (NumberFormatException _) {
            return -1;
        }
    }

    /** Whether the slot is moving, and some or all of the call's keys have left the node. */
    public boolean isSlotMigrating() {
        return kind == Kind.ASK || kind == Kind.TRYAGAIN;
    }

    /** Whether the cluster is up, but no shard owns the slot. */
    public boolean isSlotUncovered() {
        return kind == Kind.CLUSTERDOWN && text.contains("not served");
    }

    /** The same redirect, with the address under which this client knows the node. */
    public Redirect mapNode(UnaryOperator<NodeAddress> mapper) {
        return node == null ? this : new Redirect(kind, slot, mapper.apply(node), text);
    }

    /**
     * Parses the last word of {@code MOVED slot host:port}. An empty host (cluster-preferred-endpoint-type unknown-endpoint) means the
     * host that answered. But no node redirects to itself: if the port is the same too, several hosts use that port, and the target is
     * unknown. The host is "?" if hostnames are preferred and the target has announced none.
     */
    private static @Nullable NodeAddress parseTarget(
            String error, NodeAddress from, UnaryOperator<NodeAddress> translation) {
        String hostAndPort = error.substring(error.lastIndexOf(' ') + 1);
        int colon = hostAndPort.lastIndexOf(':');
        try {
            String host = colon < 0 ? "" : hostAndPort.substring(0, colon).replaceAll("[\\[\\]]", "");
            int port = Integer.parseInt(hostAndPort.substring(colon + 1));
            if (host.equals("?")) {
                return null;
            }
            if (host.isEmpty()) {
                NodeAddress onSameHost = new NodeAddress(from.host(), port);
                return onSameHost.equals(from) ? null : onSameHost;
            }
            return translation.apply(new NodeAddress(host, port));
        } catch (IllegalArgumentException _) {
            return null;
        }
    }
}
