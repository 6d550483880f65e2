package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Keeps reading the lists at the target, in which each element is unique. So it finds a doubled write that a later full copy would hide
 * from the judges at the end. Thread-safe.
 */
final class ListReader implements AutoCloseable {
    /* It looks at each list by itself: during a full copy an element may be in an old list and in a new one. A node refuses the keys of
     * other nodes, which pcall ignores. */

    private static final long LOOK_MILLIS = 100;
    private static final String READ = "local found = {0} for _, key in ipairs(ARGV) do"
            + " local seen = {} local list = redis.pcall('LRANGE', key, 0, -1)"
            + " if #list > 0 then found[1] = found[1] + 1 end"
            + " for _, element in ipairs(list) do"
            + " if seen[element] then found[#found + 1] = element .. ' was twice in ' .. key end seen[element] = true"
            + " end end return found";
    private static final String[] COMMAND = Stream.concat(
                    Stream.of("EVAL", READ, "0"), CopyWorkload.listsOfCluster().stream())
            .toArray(String[]::new);

    private final CopySide target;
    private final ScheduledExecutorService reader =
            Executors.newSingleThreadScheduledExecutor(task -> Daemons.create("drill-reader", task));
    private final Set<String> wrong = new TreeSet<>();
    private long read;

    ListReader(CopySide target) {
        this.target = target;
    }

    /** Keeps reading on its own thread, until {@link #close}. */
    void start() {
        var unused = reader.scheduleWithFixedDelay(this::look, 0, LOOK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Reads all lists once. */
    synchronized void look() {
        for (LocalServer node : target.deployment().dataNodes()) {
            try {
                if (node.command(COMMAND) instanceof List<?> found) {
                    read += Long.parseLong(String.valueOf(found.get(0)));
                    found.stream().skip(1).map(String::valueOf).forEach(wrong::add);
                }
            } catch (LocalRedisException e) {
                // A fault has struck the node. The drill doubts a reader that has seen too little.
            }
        }
    }

    synchronized CopyResult.Judged finding() {
        return CopyJudge.finding("elements that a list of the target had twice at some time", read, List.copyOf(wrong));
    }

    @Override
    public void close() {
        reader.shutdownNow();
    }
}
