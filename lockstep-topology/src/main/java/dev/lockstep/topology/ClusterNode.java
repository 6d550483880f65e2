package dev.lockstep.topology;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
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
record ClusterNode(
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

    private static final int FIRST_SLOT = 8;

    ClusterNode {
        slots = primary ? List.copyOf(slots) : List.of();
    }

    /**
     * Reads one line.
     *
     * @return null for a node that has no name yet: one in a handshake, or one about which nothing is known
     * @throws IllegalArgumentException if the line is not a line of {@code CLUSTER NODES}, with what was seen
     */
    static @Nullable ClusterNode parse(String line) {
        try {
            return read(words(line));
        } catch (IllegalArgumentException e) {
            String seen = line.length() > 120 ? line.substring(0, 120) + "…" : line;
            throw new IllegalArgumentException(
                    "CLUSTER NODES says \"" + seen + "\", which cannot be read (" + e.getMessage()
                            + "); expected id, address, flags, primary, times, epoch, link and slots",
                    e);
        }
    }

    private static @Nullable ClusterNode read(String[] words) {
        if (words.length < FIRST_SLOT) {
            throw new IllegalArgumentException("it has " + words.length + " words");
        }
        Set<String> flags = new HashSet<>(List.of(words[2].split(",", -1)));
        boolean primary = flags.contains("master");
        boolean own = flags.contains("myself");
        if (!primary && !flags.contains("slave")) {
            if (own) {
                throw new IllegalArgumentException("it is neither master nor slave");
            }
            return null;
        }
        if (flags.contains("handshake")) {
            return null;
        }
        List<SlotRange> slots = new ArrayList<>();
        for (int i = FIRST_SLOT; i < words.length; i++) {
            if (!words[i].startsWith("[")) {
                slots.add(range(words[i]));
            }
        }
        Where where = flags.contains("noaddr") ? Where.NOWHERE : Where.parse(words[1]);
        String follows = words[3].equals("-") ? null : words[3];
        return new ClusterNode(
                words[0],
                where.address,
                where.alias,
                own,
                primary,
                primary ? null : follows,
                epoch(words[6]),
                flags.contains("nofailover"),
                slots);
    }

    /** Adds the slots that a line marks as migrating or importing, such as {@code [7->-id]}. */
    static void readOpen(String line, BitSet open) {
        String[] words = line.contains("[") ? words(line) : new String[0];
        for (int i = FIRST_SLOT; i < words.length; i++) {
            if (words[i].startsWith("[")) {
                open.set(Integer.parseInt(words[i].substring(1, words[i].indexOf('-'))));
            }
        }
    }

    private static String[] words(String line) {
        // Java splits at a single character without a regular expression, and a large cluster has many lines.
        return line.strip().split(line.contains("  ") ? " +" : " ", -1);
    }

    private static long epoch(String word) {
        long epoch = Long.parseLong(word);
        if (epoch < 0) {
            throw new IllegalArgumentException("epoch " + epoch);
        }
        return epoch;
    }

    private static SlotRange range(String word) {
        int dash = word.indexOf('-');
        return dash < 0
                ? new SlotRange(Integer.parseInt(word), Integer.parseInt(word))
                : new SlotRange(Integer.parseInt(word.substring(0, dash)), Integer.parseInt(word.substring(dash + 1)));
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

    ClusterNode at(@Nullable NodeAddress otherAddress, @Nullable NodeAddress otherAlias) {
        return new ClusterNode(id, otherAddress, otherAlias, own, primary, follows, epoch, barred, slots);
    }

    /** The same line as another node would report it. */
    ClusterNode hearsay() {
        return own ? new ClusterNode(id, address, alias, false, primary, follows, epoch, barred, slots) : this;
    }
}
