package dev.lockstep.localdatabase;

import java.util.function.IntFunction;
import java.util.function.IntSupplier;

/**
 * A separate proxy address through which one process reaches a {@link DatabasePair}, so that network faults can affect that process alone.
 * Thread-safe.
 */
public final class DatabaseRoute {

    final TcpForwarder forwarder;
    private final IntSupplier currentPort;
    private final String url;
    /** The port that the route still leads to; 0 while it follows the primary. */
    private volatile int pinnedPort;

    DatabaseRoute(IntSupplier currentPort, IntFunction<String> urlOfPort) {
        this.currentPort = currentPort;
        forwarder = new TcpForwarder(() -> {
            int port = pinnedPort;
            return port == 0 ? currentPort.getAsInt() : port;
        });
        url = urlOfPort.apply(forwarder.port());
    }

    /** The JDBC address for this process, with the application's user. It never changes. */
    public String url() {
        return url;
    }

    /** Holds every byte until {@link #heal}. Connections stay open, and new ones are accepted. */
    public void cut() {
        forwarder.setHeld(true);
    }

    /** Ends {@link #cut}: what was held arrives. */
    public void heal() {
        forwarder.setHeld(false);
    }

    /**
     * Holds every byte of one connection for good, as a firewall does that has forgotten it.
     *
     * @param clientPort the connection's client port as the server reports it
     */
    public void cutConnection(int clientPort) {
        forwarder.drop(clientPort);
    }

    /** Keeps leading to the present primary after a switchover, as a cached DNS answer does. No effect behind Pgpool-II. */
    public void stay() {
        pinnedPort = currentPort.getAsInt();
    }

    /** Ends {@link #stay}. Open connections stay where they are. */
    public void follow() {
        pinnedPort = 0;
    }
}
