package dev.lockstep.sync.internal.source;

import java.util.concurrent.TimeUnit;

/** Decides from the writes of two primaries whether the application uses the URI's server instead of the followed one. Pure. */
final class AbandonmentPolicy {

    /** The verdict ends this long after the URI's server last got a write, if the followed one gets writes, or after it last answered. */
    static final long SETTLE_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** It lasts this long if neither server gets writes, since the application may only be idle. */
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
    private long flushedAt;
    private long uriWrittenAt;
    private long uriAnsweredAt;

    /** @param now monotonic nanoseconds */
    void update(Activity uriServer, Activity followed, long now) {
        if (uriServer != Activity.UNREACHABLE) {
            uriAnsweredAt = now;
        }
        if (uriServer == Activity.WRITTEN) {
            uriWrittenAt = now;
            abandoned = true;
        }
        // A flush is a clean-up, and does not show which server the application uses.
        long maxIdleNanos = followed == Activity.WRITTEN ? SETTLE_NANOS : MAX_IDLE_NANOS;
        abandoned &= now - uriWrittenAt < maxIdleNanos && now - uriAnsweredAt < SETTLE_NANOS;
        flushedAt = followed == Activity.FLUSHED ? now : flushedAt;
        flushed = (flushed || followed == Activity.FLUSHED) && (abandoned || now - flushedAt < SETTLE_NANOS);
    }

    boolean isAbandoned() {
        return abandoned;
    }

    /** Whether the followed server has been flushed since it was abandoned, or just before. */
    boolean isFlushed() {
        return abandoned && flushed;
    }
}
