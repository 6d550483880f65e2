package dev.lockstep.sync.internal.transfer.source;

import java.util.concurrent.TimeUnit;

/**
 * Decides whether the server that a copy follows is abandoned. After a replica's promotion there may be two primaries: the followed one,
 * and the one that the source URI names. The followed one is abandoned if the application writes to the other. If somebody then flushes it
 * to clean up, that flush must not reach the target. Does no I/O.
 */
final class AbandonmentPolicy {

    /**
     * The abandoned state ends when the URI's server has been unreachable for this long, or has had no writes for this long while the
     * followed server gets writes.
     */
    static final long SETTLE_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** If neither server gets writes, the abandoned state lasts this long, since the application may only be idle. */
    static final long MAX_IDLE_NANOS = TimeUnit.HOURS.toNanos(1);

    /** What a poll has seen of a server since the poll before. */
    enum Activity {
        UNREACHABLE,
        IDLE,
        WRITTEN,
        FLUSHED
    }

    private boolean abandoned;
    private boolean flushed;
    private long flushedAtNanos;
    private long uriWrittenAtNanos;
    private long uriAnsweredAtNanos;

    /** @param nowNanos monotonic nanoseconds */
    void update(Activity uriServer, Activity followed, long nowNanos) {
        if (uriServer != Activity.UNREACHABLE) {
            uriAnsweredAtNanos = nowNanos;
        }
        if (uriServer == Activity.WRITTEN) { // not FLUSHED: a clean-up does not show which server the application uses
            uriWrittenAtNanos = nowNanos;
            abandoned = true;
        }
        long maxIdleNanos = followed == Activity.WRITTEN ? SETTLE_NANOS : MAX_IDLE_NANOS;
        abandoned &= nowNanos - uriWrittenAtNanos < maxIdleNanos && nowNanos - uriAnsweredAtNanos < SETTLE_NANOS;
        if (followed == Activity.FLUSHED) {
            flushedAtNanos = nowNanos;
            flushed = true;
        }
        // A flush is remembered while the server is abandoned, and otherwise for SETTLE_NANOS.
        flushed &= abandoned || nowNanos - flushedAtNanos < SETTLE_NANOS;
    }

    boolean isAbandoned() {
        return abandoned;
    }

    /** Whether the followed server has been flushed since it was abandoned, or just before. */
    boolean isFlushed() {
        return abandoned && flushed;
    }
}
