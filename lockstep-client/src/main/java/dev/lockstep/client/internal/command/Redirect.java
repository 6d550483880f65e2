package dev.lockstep.client.internal.command;

import dev.lockstep.topology.NodeAddress;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A node's error that says that it has not executed a call, because the slot is elsewhere, is moving, or has no owner.
 *
 * @param slot the slot that the error names; -1 if it names none
 * @param node the node to go to; null if the error names none, or has "?" for its host
 * @param text the error
 */
public record Redirect(Kind kind, int slot, @Nullable NodeAddress node, String text) {

    private static final Pattern REFUSAL =
            Pattern.compile("MOVED |ASK |TRYAGAIN|CLUSTERDOWN|READONLY|MASTERDOWN|LOADING");
    private static final Pattern SERVERS_REFUSAL =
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
    public static @Nullable Redirect read(String error, NodeAddress from, UnaryOperator<NodeAddress> translation) {
        if (error.startsWith("MOVED ")) {
            return new Redirect(Kind.MOVED, slot(error), target(error, from, translation), error);
        }
        if (error.startsWith("ASK ")) {
            return new Redirect(Kind.ASK, slot(error), target(error, from, translation), error);
        }
        if (error.startsWith("TRYAGAIN")) {
            return new Redirect(Kind.TRYAGAIN, -1, null, error);
        }
        return error.startsWith("CLUSTERDOWN") ? new Redirect(Kind.CLUSTERDOWN, -1, null, error) : null;
    }

    /**
     * Whether the error says that the node is no primary, or not yet, and so has changed nothing. Before Redis 7.0, a script wraps the
     * error of its first write in its own.
     */
    public static boolean isOfNoPrimary(@Nullable String error) {
        if (error == null) {
            return false;
        }
        return error.startsWith("READONLY")
                || error.startsWith("MASTERDOWN")
                || error.startsWith("LOADING")
                || (error.startsWith("ERR Error running script") && error.contains(": -READONLY "));
    }

    /** Whether the error begins like one that makes the client repeat a call, but is not in the servers' own words. */
    public static boolean isLookalike(String error) {
        return REFUSAL.matcher(error).lookingAt()
                && !SERVERS_REFUSAL.matcher(error).lookingAt();
    }

    private static int slot(String error) {
        String[] words = error.split(" ", -1);
        try {
            return words.length > 1 ? Integer.parseInt(words[1]) : -1;
        } catch (NumberFormatException e) {
            return -1;
        }
    }

    /** Whether the slot is moving, and some or all of the call's keys have left the node. */
    public boolean isUnderWay() {
        return kind == Kind.ASK || kind == Kind.TRYAGAIN;
    }

    /** Whether the cluster is up, but no shard owns the slot. */
    public boolean isOfUncoveredSlot() {
        return kind == Kind.CLUSTERDOWN && text.contains("not served");
    }

    /** The same redirect, with the address under which this client knows the node. */
    public Redirect towards(UnaryOperator<NodeAddress> known) {
        return node == null ? this : new Redirect(kind, slot, known.apply(node), text);
    }

    /**
     * Parses the last word of {@code MOVED slot host:port}. An empty host (cluster-preferred-endpoint-type unknown-endpoint) means the
     * host that answered. But no node redirects to itself: if the port is the same too, several hosts use that port, and the target is
     * unknown. The host is "?" if hostnames are preferred and the target has announced none.
     */
    private static @Nullable NodeAddress target(
            String error, NodeAddress from, UnaryOperator<NodeAddress> translation) {
        String place = error.substring(error.lastIndexOf(' ') + 1);
        int colon = place.lastIndexOf(':');
        try {
            String host = colon < 0 ? "" : place.substring(0, colon).replaceAll("[\\[\\]]", "");
            int port = Integer.parseInt(place.substring(colon + 1));
            if (host.equals("?")) {
                return null;
            }
            if (host.isEmpty()) {
                NodeAddress beside = new NodeAddress(from.host(), port);
                return beside.equals(from) ? null : beside;
            }
            return translation.apply(new NodeAddress(host, port));
        } catch (IllegalArgumentException e) {
            return null;
        }
    }
}
