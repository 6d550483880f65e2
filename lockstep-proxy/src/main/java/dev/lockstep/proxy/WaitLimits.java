package dev.lockstep.proxy;

import java.util.concurrent.TimeUnit;

/** Bounds the number of connections that wait for a primary, and the bytes that they hold. */
final class WaitLimits {
    static final int MAX_BYTES_PER_CONNECTION = 4 << 20;
    private static final long MAX_BYTES = 32 << 20;

    final long maxWaitNanos;
    private final int maxConnections;
    private int connections;
    private long bytes;
    private long refused;

    WaitLimits(ProxySettings settings) {
        maxWaitNanos = TimeUnit.NANOSECONDS.convert(settings.maxWait);
        maxConnections = settings.maxWaiting;
    }

    /** Counts a connection, and returns whether it is within the limit. */
    boolean addConnection() {
        return ++connections <= maxConnections;
    }

    /** Counts bytes, and returns whether they are within the limits. */
    boolean addBytes(int added, int totalOfConnection) {
        bytes += added;
        return bytes <= MAX_BYTES && totalOfConnection <= MAX_BYTES_PER_CONNECTION;
    }

    void removeConnection(int heldBytes) {
        connections--;
        bytes -= heldBytes;
    }

    void countRefusal() {
        refused++;
    }

    int connections() {
        return connections;
    }

    long bytes() {
        return bytes;
    }

    long refused() {
        return refused;
    }
}
