package dev.lockstep.topology.internal;

/** Classifies and formats the host of an address. */
public final class Hosts {

    private Hosts() {}

    /** Whether the host is an IP address, which needs no DNS lookup. */
    public static boolean isIpLiteral(String host) {
        return host.indexOf(':') >= 0 || host.matches("[0-9.]+");
    }

    /** The host as it is written before a port: an IPv6 address in brackets. */
    public static String uriHost(String host) {
        return host.indexOf(':') >= 0 ? "[" + host + "]" : host;
    }
}
