package dev.lockstep.local;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Reserves a port of 127.0.0.1 for a test server, even while that server is down. A killed node must be able to restart on its port. No
 * other server may use the port meanwhile, because a Sentinel would mistake it for the node.
 *
 * <p>On Linux, the reservation is a socket that is bound but never listens. Connections to it are refused, and searches for a free port
 * skip it. A server that sets SO_REUSEADDR, as redis-server does, can still listen on the port.
 *
 * <p>Free ports are chosen below the operating system's ephemeral port range.
 */
record PortLease(int port, Socket holder) implements AutoCloseable {
    /** The offset of a cluster node's bus port from its data port, on servers that cannot configure the bus port. */
    static final int BUS_PORT_OFFSET = 10_000;

    private static final int MIN_PORT = 16_384;
    private static final int MAX_PORT = 32_767;
    private static final int MAX_ATTEMPTS = 200;
    private static final boolean LINUX = System.getProperty("os.name").startsWith("Linux");

    /** The randomly chosen ports of this JVM, on systems where no socket can reserve them. */
    private static final Set<Integer> CHOSEN_PORTS = ConcurrentHashMap.newKeySet();

    static InetSocketAddress loopback(int port) {
        return new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), port);
    }

    static PortLease any() {
        IOException lastFailure = new IOException("No port was tried");
        for (int i = 0; i < MAX_ATTEMPTS; i++) {
            int port = ThreadLocalRandom.current().nextInt(MIN_PORT, MAX_PORT + 1);
            if (!LINUX && !CHOSEN_PORTS.add(port)) {
                continue;
            }
            try {
                return lease(port, false);
            } catch (IOException e) {
                lastFailure = e;
            }
        }
        throw new LocalRedisException(
                "Cannot find a free port between " + MIN_PORT + " and " + MAX_PORT + " on 127.0.0.1 in " + MAX_ATTEMPTS
                        + " attempts",
                lastFailure);
    }

    static PortLease of(int port) {
        try {
            return lease(port, true);
        } catch (IOException e) {
            String problem = String.valueOf(e.getMessage()).contains("in use")
                    ? "is already in use. Stop the program that uses it, or choose another port."
                    : "is not available (" + e.getMessage() + "). Choose another port.";
            throw new LocalRedisException("Port " + port + " on 127.0.0.1 " + problem, e);
        }
    }

    /** Leases a data port (any free port for 0) and its cluster bus port, and returns them in that order. */
    static List<PortLease> withBus(int port) {
        if (port + BUS_PORT_OFFSET > 65_535) {
            throw new LocalRedisException("Port " + port
                    + " is too high: before Redis 7.0, the cluster bus listens on the port plus " + BUS_PORT_OFFSET
                    + ". Choose a port up to " + (65_535 - BUS_PORT_OFFSET) + ", or use a newer server.");
        }
        if (port != 0) {
            PortLease dataPort = of(port);
            try {
                return List.of(dataPort, of(port + BUS_PORT_OFFSET));
            } catch (RuntimeException e) {
                dataPort.close();
                throw e;
            }
        }
        for (int i = 0; ; i++) {
            PortLease dataPort = any();
            try {
                return List.of(dataPort, lease(dataPort.port + BUS_PORT_OFFSET, false));
            } catch (IOException e) {
                dataPort.close();
                if (i == MAX_ATTEMPTS) {
                    throw new LocalRedisException(
                            "Cannot find a free pair of ports on 127.0.0.1 in " + MAX_ATTEMPTS
                                    + " attempts. A cluster node needs port N for clients and port N + "
                                    + BUS_PORT_OFFSET + " for the cluster bus",
                            e);
                }
            }
        }
    }

    private static PortLease lease(int port, boolean reuseAddress) throws IOException {
        Socket holder = new Socket();
        try {
            // When searching for a free port, bind without SO_REUSEADDR, so that a port that is already leased is
            // rejected. Then enable it, so that the server can bind too.
            holder.setReuseAddress(reuseAddress);
            holder.bind(loopback(port));
            holder.setReuseAddress(true);
        } catch (IOException e) {
            holder.close();
            throw e;
        }
        if (!LINUX) {
            holder.close(); // on other systems, a server could not listen beside it
        }
        return new PortLease(port, holder);
    }

    @Override
    public void close() {
        CHOSEN_PORTS.remove(port);
        try {
            holder.close();
        } catch (IOException e) {
            throw new LocalRedisException("Cannot release port " + port, e);
        }
    }
}
