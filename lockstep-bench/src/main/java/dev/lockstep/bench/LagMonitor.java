package dev.lockstep.bench;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.Histogram;
import redis.clients.jedis.Jedis;

/**
 * Measures replication lag. The writer increments a marker key at the source; this class polls that key on a copy, and records how long
 * after its write each value arrived. Polling adds up to half a millisecond.
 */
final class LagMonitor {

    private static final long POLL_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

    private final Jedis server;
    private final MarkerTimes markers;
    private final Thread thread;
    private Histogram lags = new Histogram(3); // guarded by this
    private volatile long lastSeenMarker;
    private volatile boolean stopped;

    LagMonitor(int port, MarkerTimes markers) {
        this.server = new Jedis("127.0.0.1", port);
        this.markers = markers;
        this.thread = Thread.ofPlatform().daemon().name("bench-lag-" + port).start(this::poll);
    }

    private void poll() {
        while (!stopped) {
            String reply = server.get(MixedWrites.MARKER_KEY);
            long nowNanos = System.nanoTime();
            long latest = reply == null ? 0 : Long.parseLong(reply);
            synchronized (this) {
                for (long marker = lastSeenMarker + 1; marker <= latest; marker++) {
                    lags.recordValue(Math.max(0, nowNanos - markers.writtenAtNanos(marker)));
                }
            }
            lastSeenMarker = Math.max(lastSeenMarker, latest);
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    long lastSeenMarker() {
        return lastSeenMarker;
    }

    /** The lags since the last call of this method, in nanoseconds. */
    synchronized Histogram getAndReset() {
        Histogram taken = lags;
        lags = new Histogram(3);
        return taken;
    }

    void stop() throws InterruptedException {
        stopped = true;
        thread.join();
        server.close();
    }
}
