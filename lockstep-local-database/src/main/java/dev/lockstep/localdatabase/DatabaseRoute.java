package dev.lockstep.localdatabase;

import java.util.function.IntFunction;
import java.util.function.IntSupplier;

/** The way of one process to a {@link DatabasePair}, with faults that no other process sees. Thread-safe. */
public final class DatabaseRoute {

    final Address address;
    private final IntSupplier current;
    private final String url;
    /** The port that the route still leads to; 0 while it follows the primary. */
    private volatile int stale;

    DatabaseRoute(IntSupplier current, IntFunction<String> urlOfPort) {
        this.current = current;
        address = new Address(() -> {
            int port = stale;
            return port == 0 ? current.getAsInt() : port;
        });
        url = urlOfPort.apply(address.port());
    }

    /** The JDBC address for this process, with the application's user. It never changes. */
    public String url() {
        return url;
    }

    /** Holds every byte until {@link #heal}. Connections stay open, and new ones are accepted. */
    public void cut() {
        address.hold(true);
    }

    /** Ends {@link #cut}: what was held arrives. */
    public void heal() {
        address.hold(false);
    }

    /** Keeps leading to the present primary after a switchover, as a cached DNS answer does. No effect behind Pgpool-II. */
    public void stay() {
        stale = current.getAsInt();
    }

    /** Ends {@link #stay}. Open connections stay where they are. */
    public void follow() {
        stale = 0;
    }
}
