package dev.lockstep.topology.internal.config;

import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Maps the addresses that servers announce to those at which this process reaches them, as behind NAT. The most specific entry wins.
 *
 * @param entries the most specific first
 */
record AddressTranslation(List<Entry> entries) implements UnaryOperator<NodeAddress> {

    private static final Pattern HOST_AND_PORT = Pattern.compile("(?:\\[([^\\]]+)]|([^:\\[\\]=]+))(?::(\\d{1,5}))?");
    private static final String FORMAT_HINT = "; expected comma-separated ANNOUNCED=REACHED pairs, such as"
            + " 10.0.0.5:6379=localhost:7001, or *=localhost to map all hosts and keep their ports";
    private static final int ANY_PORT = 0;
    private static final String ANY_HOST = "*";

    private record HostAndPort(String host, int port) {
        static HostAndPort parse(String text) {
            Matcher matcher = HOST_AND_PORT.matcher(text.strip());
            if (!matcher.matches()) {
                throw new IllegalArgumentException(
                        "Invalid address '" + text + "' in addressTranslation" + FORMAT_HINT);
            }
            String host = matcher.group(1) == null ? matcher.group(2) : matcher.group(1);
            return new HostAndPort(
                    host,
                    matcher.group(3) == null
                            ? ANY_PORT
                            : new NodeAddress(host, Integer.parseInt(matcher.group(3))).port());
        }
    }

    private record Entry(HostAndPort announced, HostAndPort reached) {
        boolean matches(NodeAddress address) {
            return (announced.host.equals(ANY_HOST) || announced.host.equalsIgnoreCase(address.host()))
                    && (announced.port == ANY_PORT || announced.port == address.port());
        }

        /** Lower for more specific entries. */
        int wildcardRank() {
            return (announced.host.equals(ANY_HOST) ? 2 : 0) + (announced.port == ANY_PORT ? 1 : 0);
        }
    }

    /** @throws IllegalArgumentException if the text is not a comma-separated list of {@code ANNOUNCED=REACHED} */
    static AddressTranslation parse(String text) {
        List<Entry> entries = new ArrayList<>();
        for (String part : text.split(",", -1)) {
            String[] sides = part.split("=", -1);
            if (sides.length != 2) {
                throw new IllegalArgumentException("Invalid entry '" + part + "' in addressTranslation" + FORMAT_HINT);
            }
            Entry entry = new Entry(HostAndPort.parse(sides[0]), HostAndPort.parse(sides[1]));
            if (entry.reached.host.equals(ANY_HOST)) {
                throw new IllegalArgumentException(
                        "addressTranslation does not allow '*' on the right side of '='" + FORMAT_HINT);
            }
            entries.add(entry);
        }
        entries.sort(Comparator.comparingInt(Entry::wildcardRank));
        return new AddressTranslation(List.copyOf(entries));
    }

    @Override
    public NodeAddress apply(NodeAddress announced) {
        for (Entry entry : entries) {
            if (entry.matches(announced)) {
                HostAndPort reached = entry.reached;
                return new NodeAddress(reached.host, reached.port == ANY_PORT ? announced.port() : reached.port);
            }
        }
        return announced;
    }
}
