package dev.lockstep.client.internal.command;

import dev.lockstep.topology.NodeAddress;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A node's answer that a call was not executed, since its slot is elsewhere, on the move, or nobody's now.
 *
 * @param slot the slot that it is about; -1 if it names none
 * @param node the node to go to; null if it names none, or one whose name the answering node does not know (?)
 * @param text the answer
 */
public record Redirect(Kind kind, int slot, @Nullable NodeAddress node, String text) {

    public enum Kind {
        /** The slot belongs to another node. */
        MOVED,
        /** This one key is at the node already that the slot moves to. */
        ASK,
        /** Some of the keys are here and some there, while their slot moves. */
        TRYAGAIN,
        /** The cluster serves nothing now, or not this slot. */
        CLUSTERDOWN
    }

    /**
     * Reads an error of a node of a Redis Cluster; null if it is none of these.
     *
     * @param from who answered, whose host is meant when the answer names none
     * @param translation from the address that nodes tell of each other to the one by which they are reached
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
     * Whether a node says with this error that it is no primary, or not yet, and so has changed nothing. Before Redis 7.0 a
     * script wraps what its first write was told.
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

    private static int slot(String error) {
        String[] words = error.split(" ", -1);
        try {
            return words.length > 1 ? Integer.parseInt(words[1]) : -1;
        } catch (NumberFormatException e) {
            return -1;
        }
    }

    /** Whether keys of its slot are on their way to another node: the one asked for, or some of those. */
    public boolean isUnderWay() {
        return kind == Kind.ASK || kind == Kind.TRYAGAIN;
    }

    /** The same, with the address under which this process knows the node. */
    public Redirect towards(UnaryOperator<NodeAddress> known) {
        return node == null ? this : new Redirect(kind, slot, known.apply(node), text);
    }

    /**
     * The last word of {@code MOVED slot host:port}. Without a host (cluster-preferred-endpoint-type unknown-endpoint) it is
     * the host that was asked; but nobody sends a call to himself: then several hosts use one port, and it is not known
     * which is meant. A ? stands for a node that has announced no name where names are preferred.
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
