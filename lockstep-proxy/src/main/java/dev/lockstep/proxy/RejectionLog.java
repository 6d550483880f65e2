package dev.lockstep.proxy;

import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Names rejected clients in the log, at a limited rate, since anybody who can connect can cause a line. */
final class RejectionLog {
    static final int LINES_PER_MINUTE = 10;

    private static final Logger LOG = LoggerFactory.getLogger(RejectionLog.class);

    private long minuteEndNanos;
    private long rejections;

    void add(String client, String reason, long nowNanos) {
        update(nowNanos);
        if (rejections == 0) {
            minuteEndNanos = nowNanos + TimeUnit.MINUTES.toNanos(1);
        }
        if (++rejections <= LINES_PER_MINUTE) {
            LOG.warn("Connection from client {} failed: {}", client, reason);
        }
    }

    /** Sums up a minute that has ended. */
    void update(long nowNanos) {
        if (rejections > 0 && nowNanos - minuteEndNanos >= 0) {
            if (rejections > LINES_PER_MINUTE) {
                LOG.warn(
                        "Additional client connections that failed in the last minute (not logged"
                                + " individually): {}",
                        rejections - LINES_PER_MINUTE);
            }
            rejections = 0;
        }
    }
}
