package dev.lockstep.readthrough.internal.follow;

import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.support.TimeAndRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One of two Redis keys whose holders follow the log. With two, a cache stays warm when one process ends. They only save work: nothing
 * goes wrong if more processes follow, or none. Confined to one thread.
 */
final class Seat {

    private static final Logger log = LoggerFactory.getLogger(Seat.class);

    private static final int SEATS = 2;
    private static final long LIFE_MILLIS = 5_000;

    private final FollowerScripts scripts;
    private final RedisEntries entries;
    private final LongSupplier clock;
    private final String holder;
    private @Nullable String held;
    private long renewedAt;

    Seat(FollowerScripts scripts, RedisEntries entries, TimeAndRandom sources) {
        this.scripts = scripts;
        this.entries = entries;
        this.clock = sources.clock();
        this.holder = sources.words().get();
    }

    /**
     * Renews its seat, or takes a free one. Returns whether it has one.
     *
     * @param group the same for all processes that follow the same caches by the same rules
     */
    boolean keep(String group) {
        String prefix = "lockstep:cache:followers:" + group + ":";
        long now = clock.getAsLong();
        if (held != null && held.startsWith(prefix)) {
            Boolean renewed = scripts.hold(held, holder, LIFE_MILLIS);
            if (renewed == null ? now - renewedAt < TimeUnit.MILLISECONDS.toNanos(LIFE_MILLIS) : renewed) {
                renewedAt = renewed == null ? renewedAt : now;
                return true;
            }
        }
        leave();
        for (int seat = 0; seat < SEATS && held == null; seat++) {
            if (Boolean.TRUE.equals(scripts.hold(prefix + seat, holder, LIFE_MILLIS))) {
                held = prefix + seat;
                log.debug("Acquired the follower lease {}", held);
                renewedAt = now;
            }
        }
        return held != null;
    }

    /** Does not wait for Redis. */
    CompletionStage<?> leave() {
        String key = held;
        held = null;
        if (key != null) {
            log.debug("Releasing the follower lease {}", key);
        }
        return key == null ? CompletableFuture.completedFuture(true) : entries.remove(key, holder);
    }
}
