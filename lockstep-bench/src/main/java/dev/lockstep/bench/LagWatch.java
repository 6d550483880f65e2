package dev.lockstep.bench;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.Histogram;
import redis.clients.jedis.Jedis;

/**
 * Polls a server for the latest mark, and records how long after its write each mark arrived. A mark counts when a poll sees it, which
 * is up to half a millisecond after it arrived.
 */
final class LagWatch {

    private static final long LOOK_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

    private final Jedis server;
    private final MarkTimes marks;
    private final Thread thread;
    private Histogram lags = new Histogram(3); // guarded by this
    private volatile long seen;
    private volatile boolean stopped;

    LagWatch(int port, MarkTimes marks) {
        this.server = new Jedis("127.0.0.1", port);
        this.marks = marks;
        this.thread = new Thread(this::poll, "bench-lag-" + port);
        thread.setDaemon(true);
        thread.start();
    }

    private void poll() {
        while (!stopped) {
            String reply = server.get(MixedWrites.MARK);
            long now = System.nanoTime();
            long latest = reply == null ? 0 : Long.parseLong(reply);
            synchronized (this) {
                for (long mark = seen + 1; mark <= latest; mark++) {
                    lags.recordValue(Math.max(0, now - marks.time(mark)));
                }
            }
            seen = Math.max(seen, latest);
            LockSupport.parkNanos(LOOK_NANOS);
        }
    }

    long seen() {
        return seen;
    }

    /** The lags since the last call of this method, in nanoseconds. */
    synchronized Histogram take() {
        Histogram taken = lags;
        lags = new Histogram(3);
        return taken;
    }

    void end() throws InterruptedException {
        stopped = true;
        thread.join();
        server.close();
    }
}
