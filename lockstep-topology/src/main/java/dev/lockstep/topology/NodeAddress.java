package dev.lockstep.topology;

import dev.lockstep.topology.internal.Hosts;

/**
 * The host and port under which clients reach one server process.
 *
 * @param host a name or an IP address, without brackets
 * @param port 1 to 65535
 */
public record NodeAddress(String host, int port) implements Comparable<NodeAddress> {

    public NodeAddress {
        if (host.isBlank()) {
            throw new IllegalArgumentException("The host of a node address is empty; expected a name or an IP address");
        }
        if (port < 1 || port > 65535) {
            throw new IllegalArgumentException("Invalid port " + port + " for host " + host + ": expected 1 to 65535");
        }
    }

    /**
     * Reads {@code host:port}, with an IPv6 host in brackets.
     *
     * @throws IllegalArgumentException if the text is no address, with what was expected
     */
    public static NodeAddress parse(String text) {
        int colon = text.lastIndexOf(':');
        String host = colon < 0 ? "" : text.substring(0, colon);
        boolean bracketed = host.startsWith("[") && host.endsWith("]");
        if (host.isBlank()
                || (!bracketed && host.indexOf(':') >= 0)
                || !text.substring(colon + 1).matches("\\d{1,5}")) {
            throw new IllegalArgumentException(
                    "Invalid server address '" + text + "': expected host:port such as 127.0.0.1:6379 or [::1]:6379");
        }
        return new NodeAddress(
                bracketed ? host.substring(1, host.length() - 1) : host, Integer.parseInt(text.substring(colon + 1)));
    }

    /** Whether the host is {@code localhost} or a loopback IP address. */
    public boolean isLoopback() {
        return host.startsWith("127.") || host.equals("::1") || host.equalsIgnoreCase("localhost");
    }

    @Override
    public int compareTo(NodeAddress other) {
        int byHost = host.compareTo(other.host);
        return byHost != 0 ? byHost : Integer.compare(port, other.port);
    }

    /** {@code host:port}, with an IPv6 host in brackets. */
    @Override
    public String toString() {
        return Hosts.uriHost(host) + ":" + port;
    }
}
