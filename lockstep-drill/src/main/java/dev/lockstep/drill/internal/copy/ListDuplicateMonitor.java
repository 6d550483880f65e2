package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.faults.DrillRunner;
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
 * Keeps checking the lists at a copy drill's target for duplicates. Each element is pushed only once, so this detects a write that was
 * applied twice, which a later full copy would hide from the final checks. Thread-safe.
 */
final class ListDuplicateMonitor implements DrillRunner.Resource {
    /* Each list is checked separately: the workload moves elements between lists, so during a full copy an element may be in both its old
     * and its new list. The script runs on every node, and pcall ignores the errors for keys that belong to other nodes. */

    private static final long POLL_INTERVAL_MILLIS = 100;
    /** ARGV: the list keys. Returns the number of non-empty lists, followed by a message for each duplicate. */
    private static final String FIND_DUPLICATES_SCRIPT = "local found = {0} for _, key in ipairs(ARGV) do"
            + " local seen = {} local list = redis.pcall('LRANGE', key, 0, -1)"
            + " if #list > 0 then found[1] = found[1] + 1 end"
            + " for _, element in ipairs(list) do"
            + " if seen[element] then found[#found + 1] = element .. ' appeared twice in ' .. key end seen[element]"
            + " = true"
            + " end end return found";

    private static final String[] COMMAND = Stream.concat(
                    Stream.of("EVAL", FIND_DUPLICATES_SCRIPT, "0"), CopyWorkload.clusterListKeys().stream())
            .toArray(String[]::new);

    private final CopySide target;
    private final ScheduledExecutorService reader = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().name("drill-reader").daemon().factory());
    private final Set<String> duplicates = new TreeSet<>();
    private long checkedCount;

    ListDuplicateMonitor(CopySide target) {
        this.target = target;
    }

    /** Keeps reading on its own thread, until {@link #close}. */
    void start() {
        var _ = reader.scheduleWithFixedDelay(this::poll, 0, POLL_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Reads all lists once. */
    synchronized void poll() {
        for (LocalServer node : target.deployment().dataNodes()) {
            try {
                if (node.command(COMMAND) instanceof List<?> reply) {
                    checkedCount += Long.parseLong(String.valueOf(reply.getFirst()));
                    reply.stream().skip(1).map(String::valueOf).forEach(duplicates::add);
                }
            } catch (LocalRedisException _) {
                // The node is affected by a fault. Too few reads make the verdict UNKNOWN.
            }
        }
    }

    synchronized CopyResult.Judged finding() {
        return CopyChecks.finding(
                "elements that a list of the target had twice at some time", checkedCount, List.copyOf(duplicates));
    }

    @Override
    public void close() {
        reader.shutdownNow();
    }
}
