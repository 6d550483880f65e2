package dev.lockstep.watch.internal.history;

import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.watch.internal.io.Json;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A primary's key counts and counters from one {@code INFO}. Consecutive samples are compared to detect data loss. An unreported number is
 * negative, and an unreported ID is empty. Stored as JSON, so the component names are fixed.
 *
 * @param at when it was taken, in epoch milliseconds
 * @param process the {@code run_id}
 * @param history the replication ID
 * @param parent the previous replication ID, {@code master_replid2}
 * @param cut the last offset shared with {@code parent}
 * @param databases the key count by database; null if the server does not count keys
 * @param expiring how many keys have a TTL
 * @param meanTtl their average TTL in milliseconds
 * @param lapsed how many keys have expired or were evicted since the server started
 * @param loaded how many keys it loaded from its RDB file
 * @param aofBytes the size of its append-only file
 * @param changes {@code rdb_changes_since_last_save}
 * @param commands the commands processed since the start or {@code CONFIG RESETSTAT}; likewise the next three counters
 * @param deletions the calls of DEL and UNLINK
 * @param fullCopies the full syncs that it has served
 * @param health a fingerprint that changes when the server starts or stops rejecting writes
 */
public record DataSample(
        long at,
        String server,
        String process,
        long uptimeSeconds,
        String history,
        long offset,
        String parent,
        long cut,
        @Nullable Map<Integer, Long> databases,
        long expiring,
        long meanTtl,
        long lapsed,
        long loaded,
        long usedBytes,
        long maxBytes,
        long aofBytes,
        long changes,
        long commands,
        long deletions,
        long flushAlls,
        long flushDbs,
        long fullCopies,
        String health) {

    private static final Pattern DATABASE =
            Pattern.compile("\\ndb(\\d{1,9}):keys=(\\d{1,18})(?:,expires=(\\d{1,18}))?(?:.*?,avg_ttl=(\\d{1,18}))?");
    private static final Pattern CALLS = Pattern.compile("calls=(\\d{1,18})(?:.*,failed_calls=(\\d{1,18}))?");

    public DataSample {
        Json.requireFields(server, process, history, parent, health);
    }

    /** Null while the server loads its data, or if it is no primary any more. */
    public static @Nullable DataSample of(String server, String text, long nowMillis) {
        Map<String, String> info = new InfoText(text).fields();
        if (number(info, "loading") == 1 || "slave".equals(info.get("role"))) {
            return null;
        }
        int keyspaceStart = text.lastIndexOf("# Keyspace");
        // Kvrocks shows the keys of its last scan, and none after a start.
        boolean hasKeyCounts = keyspaceStart >= 0 && text.indexOf("# Last", keyspaceStart) < 0;
        Map<Integer, Long> databases = new HashMap<>();
        long expiring = 0;
        double ttlSumMillis = 0;
        for (Matcher line = DATABASE.matcher(text).region(Math.max(0, keyspaceStart), text.length()); line.find(); ) {
            databases.put(Integer.valueOf(line.group(1)), group(line, 2));
            expiring += group(line, 3);
            ttlSumMillis += (double) group(line, 3) * group(line, 4);
        }
        // A command without a statistics line has 0 calls, or -1 (unknown) if the server has no command statistics.
        long defaultCalls = info.containsKey("cmdstat_info") || text.contains("\ncmdstat_") ? 0 : -1;
        long usedMemory = number(info, "used_memory");
        long maxMemory = number(info, "maxmemory");
        boolean full = maxMemory > 0 && usedMemory > maxMemory && "noeviction".equals(info.get("maxmemory_policy"));
        return new DataSample(
                nowMillis,
                server,
                text(info, "run_id"),
                number(info, "uptime_in_seconds"),
                text(info, "master_replid"),
                number(info, "master_repl_offset"),
                text(info, "master_replid2"),
                number(info, "second_repl_offset") - 1,
                hasKeyCounts ? Map.copyOf(databases) : null,
                expiring,
                Math.round(ttlSumMillis / Math.max(1, expiring)),
                Stream.of("expired_keys", "evicted_keys", "rdb_last_load_keys_expired")
                        .mapToLong(name -> Math.max(0, number(info, name)))
                        .sum(),
                number(info, "aof_enabled") == 0 ? number(info, "rdb_last_load_keys_loaded") : -1,
                usedMemory,
                maxMemory,
                number(info, "aof_current_size"),
                number(info, "rdb_changes_since_last_save"),
                number(info, "total_commands_processed"),
                successfulCalls(info, "del", defaultCalls) + successfulCalls(info, "unlink", defaultCalls),
                successfulCalls(info, "flushall", defaultCalls),
                successfulCalls(info, "flushdb", defaultCalls),
                number(info, "sync_full"),
                String.join(
                        " ",
                        String.valueOf(full),
                        text(info, "min_slaves_good_slaves"),
                        text(info, "rdb_last_bgsave_status"),
                        text(info, "aof_last_write_status")));
    }

    /** The key count of all databases; -1 if the server does not count keys. */
    long keys() {
        return databases == null
                ? -1
                : databases.values().stream().mapToLong(Long::longValue).sum();
    }

    /** Whether both samples come from one process. Without a {@code run_id}, the uptime decides. */
    public boolean isSameProcess(DataSample earlier) {
        return (process.isEmpty() && earlier.process.isEmpty())
                ? server.equals(earlier.server) && uptimeSeconds >= earlier.uptimeSeconds
                : process.equals(earlier.process);
    }

    /** Whether the server process has started since the earlier sample. */
    public boolean hasRestartedSince(DataSample earlier) {
        return !isSameProcess(earlier) && uptimeSeconds >= 0 && uptimeSeconds <= (at - earlier.at) / 1_000 + 1;
    }

    /**
     * Whether the server has restarted from an RDB or AOF file that may lack writes, and its replication ID does not continue the earlier
     * one. Without an AOF, the sign is unsaved changes. With an AOF, it is a smaller file, although a rewrite also causes that.
     */
    boolean mayLackChanges(DataSample earlier) {
        return hasRestartedSince(earlier)
                && !earlier.history.equals(parent)
                && (earlier.aofBytes < 0 ? earlier.changes > 0 : aofBytes < earlier.aofBytes);
    }

    private static long successfulCalls(Map<String, String> info, String command, long defaultCalls) {
        Matcher line = CALLS.matcher(text(info, "cmdstat_" + command));
        return line.lookingAt() ? group(line, 1) - group(line, 2) : defaultCalls;
    }

    private static long group(Matcher line, int group) {
        return line.group(group) == null ? 0 : Long.parseLong(line.group(group));
    }

    private static String text(Map<String, String> info, String name) {
        return info.getOrDefault(name, "");
    }

    private static long number(Map<String, String> info, String name) {
        return InfoText.numberOr(info.getOrDefault(name, "-1"), -1);
    }
}
