package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Generates writes with predictable values for the source of a copy drill, and keeps reading those keys at the target to check that it
 * never shows a value that the source did not have. Thread-safe.
 */
final class KnownValueMonitor implements AutoCloseable {
    /* Write number n sets the list `witness:(n mod KEY_COUNT)` to [n, n] in one script. The intermediate state [n] is never visible at the
     * source, so it must not be visible at the target. A batch of the drill's writer contains at most one such write per key, so a key's
     * values only grow, even if cluster redirects reorder the batch. */

    static final int KEY_COUNT = 100;

    private static final String PREFIX = "witness:";
    private static final long POLL_INTERVAL_MILLIS = 20;
    private static final String WRITE_SCRIPT = "redis.call('DEL', KEYS[1]) redis.call('RPUSH', KEYS[1], ARGV[1])"
            + " return redis.call('RPUSH', KEYS[1], ARGV[1])";
    private static final String READ_ALL_SCRIPT = "local all = {} for i = 1, " + KEY_COUNT + " do"
            + " local list = redis.pcall('LRANGE', '" + PREFIX + "' .. (i - 1), 0, -1)"
            + " all[i] = list.err or table.concat(list, ' ') end return all";

    private final boolean mayRollBack;
    private final AtomicLong writeCount = new AtomicLong();
    private final ScheduledExecutorService reader = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().name("drill-reader").daemon().factory());
    private final String[] lastValues = new String[KEY_COUNT];
    private final long[] latestWriteNumbers = new long[KEY_COUNT];
    private final List<String> violations = new ArrayList<>();
    private long checkedCount;

    /** @param mayRollBack whether the source itself may return to older values, as it does in a failover */
    KnownValueMonitor(boolean mayRollBack) {
        this.mayRollBack = mayRollBack;
        Arrays.fill(lastValues, "");
    }

    /** The next write for the source. */
    CopyWrite nextWrite() {
        long number = writeCount.incrementAndGet();
        return CopyWrite.of("EVAL")
                .args(WRITE_SCRIPT, 1)
                .key(PREFIX + number % KEY_COUNT)
                .args(number);
    }

    /** Keeps reading the target on its own thread, until {@link #close}. */
    void start(LocalServer target) {
        var _ = reader.scheduleWithFixedDelay(() -> poll(target), 0, POLL_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Reads all keys once. */
    synchronized void poll(LocalServer target) {
        try {
            if (target.command("EVAL", READ_ALL_SCRIPT, "0") instanceof List<?> values) {
                for (int key = 0; key < values.size(); key++) {
                    checkValue(key, String.valueOf(values.get(key)));
                }
            }
        } catch (LocalRedisException _) {
            // A busy target may not answer in time. Too few reads make the verdict UNKNOWN.
        }
    }

    /** @param value the list's elements with spaces between them; empty if the key is missing */
    synchronized void checkValue(int key, String value) {
        boolean isNew = !value.isEmpty() && !value.equals(lastValues[key]);
        lastValues[key] = value;
        if (!isNew) {
            return;
        }
        checkedCount++;
        // A valid value is the same write number twice. 0 stands for any other value.
        long number = value.matches("(\\d{1,18}) \\1") ? Long.parseLong(value.substring(value.indexOf(' ') + 1)) : 0;
        if (number == 0 || number % KEY_COUNT != key || number > writeCount.get()) {
            violations.add(PREFIX + key + " was [" + value + "] in the target, a value that the source never had");
        } else if (number < latestWriteNumbers[key] && !mayRollBack) {
            violations.add(PREFIX + key + " in the target went back from version " + latestWriteNumbers[key]
                    + " to version " + number);
        } else {
            latestWriteNumbers[key] = number;
        }
    }

    synchronized CopyResult.Judged finding() {
        return CopyChecks.finding("values read at the target that the source did not have", checkedCount, violations);
    }

    @Override
    public void close() {
        reader.shutdownNow();
    }
}
