package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** Keys whose values at the source are all known, and a reader that checks that the target shows no other values. Thread-safe. */
final class KnownValues implements AutoCloseable {
    /* Write number n makes the list `witness:(n mod KEYS)` hold n twice. Between the commands of its script the list has one element,
     * which nobody can see at the source. A batch of the writer has fewer of these writes than there are keys, so the values of one
     * key only grow, even if a cluster redirects some writes. */

    static final int KEYS = 100;

    private static final String PREFIX = "witness:";
    private static final long LOOK_MILLIS = 20;
    private static final String WRITE = "redis.call('DEL', KEYS[1]) redis.call('RPUSH', KEYS[1], ARGV[1])"
            + " return redis.call('RPUSH', KEYS[1], ARGV[1])";
    private static final String READ = "local all = {} for i = 1, " + KEYS + " do"
            + " local list = redis.pcall('LRANGE', '" + PREFIX + "' .. (i - 1), 0, -1)"
            + " all[i] = list.err or table.concat(list, ' ') end return all";

    private final boolean mayGoBack;
    private final AtomicLong written = new AtomicLong();
    private final ScheduledExecutorService reader =
            Executors.newSingleThreadScheduledExecutor(task -> Daemons.create("drill-reader", task));
    private final String[] shown = new String[KEYS];
    private final long[] latest = new long[KEYS];
    private final List<String> wrong = new ArrayList<>();
    private long judged;

    /** @param mayGoBack whether the source itself may return to older values, as it does in a failover */
    KnownValues(boolean mayGoBack) {
        this.mayGoBack = mayGoBack;
        Arrays.fill(shown, "");
    }

    /** The next write for the source. */
    CopyWrite next() {
        long number = written.incrementAndGet();
        return CopyWrite.of("EVAL").words(WRITE, 1).key(PREFIX + number % KEYS).words(number);
    }

    /** Keeps reading the target on its own thread, until {@link #close}. */
    void watch(LocalServer target) {
        var unused = reader.scheduleWithFixedDelay(() -> look(target), 0, LOOK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Reads all keys once. */
    synchronized void look(LocalServer target) {
        try {
            if (target.command("EVAL", READ, "0") instanceof List<?> values) {
                for (int key = 0; key < values.size(); key++) {
                    see(key, String.valueOf(values.get(key)));
                }
            }
        } catch (LocalRedisException e) {
            // A busy target may not answer in time. The drill doubts a reader that has seen too little.
        }
    }

    /** @param value the list's elements with spaces between them; empty if the key is missing */
    synchronized void see(int key, String value) {
        boolean isNew = !value.isEmpty() && !value.equals(shown[key]);
        shown[key] = value;
        if (!isNew) {
            return;
        }
        judged++;
        long number = value.matches("(\\d{1,18}) \\1") ? Long.parseLong(value.substring(value.indexOf(' ') + 1)) : 0;
        if (number == 0 || number % KEYS != key || number > written.get()) {
            wrong.add(PREFIX + key + " was [" + value + "] in the target, and never in the source");
        } else if (number < latest[key] && !mayGoBack) {
            wrong.add(PREFIX + key + " went back from write " + latest[key] + " to write " + number);
        } else {
            latest[key] = number;
        }
    }

    synchronized CopyResult.Judged finding() {
        return CopyJudge.finding("values read at the target that the source did not have", judged, wrong);
    }

    @Override
    public void close() {
        reader.shutdownNow();
    }
}
