package dev.lockstep.local;

import java.nio.ByteBuffer;

/** One client connection through a test proxy. Only the proxy's thread uses it. */
interface ProxyConnection {
    /**
     * Transfers as many bytes as possible in both directions, without blocking.
     *
     * @param buffer a scratch buffer for this call
     * @return the {@link System#nanoTime} at which to call again even if no socket is ready; Long.MAX_VALUE for never
     */
    long pump(ByteBuffer buffer, long nowNanos);

    /** Breaks the connection at once: both ends see a reset. */
    void abort();
}
