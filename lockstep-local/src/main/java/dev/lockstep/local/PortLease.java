package dev.lockstep.local;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A port of 127.0.0.1 that stays ours while its server is down.
 *
 * <p>A killed node must be able to come back on its port, and until then no other server may answer there: a Sentinel would mistake
 * that server for its node. So on Linux a socket that is bound but never listens stays on the port. It refuses callers, it lets a
 * server that sets SO_REUSEADDR (as redis-server does) listen beside it, and it makes the port look taken to every other search for a
 * free one. Free ports are taken from below the range from which operating systems pick the ports of outgoing connections.
 */
final class PortLease implements AutoCloseable {
    /** The offset of a cluster node's bus port from its data port, on servers that cannot configure the bus port. */
    static final int TO_BUS = 10_000;

    private static final int LOWEST = 16_384;
    private static final int HIGHEST = 32_767;
    private static final int TRIES = 200;
    private static final boolean LINUX = System.getProperty("os.name").startsWith("Linux");

    private final int port;
    private final Socket holder;

    private PortLease(int port, Socket holder) {
        this.port = port;
        this.holder = holder;
    }

    static InetSocketAddress loopback(int port) {
        try {
            return new InetSocketAddress(InetAddress.getByAddress(new byte[] {127, 0, 0, 1}), port);
        } catch (UnknownHostException e) {
            throw new IllegalStateException(e); // four bytes are always an address
        }
    }

    static PortLease any() {
        IOException last = new IOException("no port tried");
        for (int i = 0; i < TRIES; i++) {
            int port = ThreadLocalRandom.current().nextInt(LOWEST, HIGHEST + 1);
            try {
                return lease(port, false);
            } catch (IOException e) {
                last = e;
            }
        }
        throw new LocalRedisException(
                "No free port between " + LOWEST + " and " + HIGHEST + " on 127.0.0.1 in " + TRIES + " tries", last);
    }

    static PortLease of(int port) {
        try {
            return lease(port, true);
        } catch (IOException e) {
            throw new LocalRedisException(
                    "Port " + port + " of 127.0.0.1 is in use (" + e.getMessage()
                            + "). Stop the program that listens there, or choose another port.",
                    e);
        }
    }

    /** A port, any if 0 is given, and the one for the bus above it. */
    static List<PortLease> withBus(int port) {
        if (port + TO_BUS > 65_535) {
            throw new LocalRedisException(
                    "A node of a server before 7.0 also listens " + TO_BUS + " above its port; got " + port
                            + ". Choose one up to " + (65_535 - TO_BUS) + ", or a newer server.");
        }
        if (port != 0) {
            PortLease one = of(port);
            try {
                return List.of(one, of(port + TO_BUS));
            } catch (RuntimeException e) {
                one.close();
                throw e;
            }
        }
        for (int i = 0; ; i++) {
            PortLease one = any();
            try {
                return List.of(one, lease(one.port + TO_BUS, false));
            } catch (IOException e) {
                one.close();
                if (i == TRIES) {
                    throw new LocalRedisException(
                            "No two free ports of 127.0.0.1 that are " + TO_BUS + " apart in " + TRIES + " tries", e);
                }
            }
        }
    }

    private static PortLease lease(int port, boolean besideClosedConnections) throws IOException {
        Socket holder = new Socket();
        try {
            holder.setReuseAddress(besideClosedConnections);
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

    int port() {
        return port;
    }

    @Override
    public void close() {
        try {
            holder.close();
        } catch (IOException e) {
            throw new LocalRedisException("Cannot release port " + port, e);
        }
    }
}
