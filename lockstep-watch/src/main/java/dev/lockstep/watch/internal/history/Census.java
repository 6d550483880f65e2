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
 * What a primary said about its data at one moment. A figure that it did not give is -1.
 *
 * @param at milliseconds since 1970
 * @param process its {@code run_id}; empty if it shows none, as are {@code history} and {@code parent}
 * @param cut the last byte that its history shares with {@code parent}
 * @param databases the keys by database; null if it does not count them
 * @param expiring how many keys have a time to live, on average of {@code meanTtl} milliseconds
 * @param lapsed how many keys have expired or were evicted since its start
 * @param loaded how many keys it found on its disk at its start
 * @param aofBytes the size of its append-only file
 * @param changes since its last save
 * @param commands since its start, or since {@code CONFIG RESETSTAT}; so are the calls that delete and flush
 * @param health changes when it begins or ends to refuse writes
 */
public record Census(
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

    public Census {
        Json.required(server, process, history, parent, health);
    }

    /** Null while the server loads its data, or if it is no primary any more. */
    public static @Nullable Census of(String server, String text, long now) {
        Map<String, String> info = new InfoText(text).fields();
        if (number(info, "loading") == 1 || "slave".equals(info.get("role"))) {
            return null;
        }
        int keyspace = text.lastIndexOf("# Keyspace");
        // Kvrocks shows the keys of its last scan, and none after a start.
        boolean counts = keyspace >= 0 && text.indexOf("# Last", keyspace) < 0;
        Map<Integer, Long> databases = new HashMap<>();
        long expiring = 0;
        double ttls = 0;
        for (Matcher line = DATABASE.matcher(text).region(Math.max(0, keyspace), text.length()); line.find(); ) {
            databases.put(Integer.valueOf(line.group(1)), group(line, 2));
            expiring += group(line, 3);
            ttls += (double) group(line, 3) * group(line, 4);
        }
        long none = info.containsKey("cmdstat_info") || text.contains("\ncmdstat_") ? 0 : -1;
        long used = number(info, "used_memory");
        long limit = number(info, "maxmemory");
        boolean full = limit > 0 && used > limit && "noeviction".equals(info.get("maxmemory_policy"));
        return new Census(
                now,
                server,
                text(info, "run_id"),
                number(info, "uptime_in_seconds"),
                text(info, "master_replid"),
                number(info, "master_repl_offset"),
                text(info, "master_replid2"),
                number(info, "second_repl_offset") - 1,
                counts ? Map.copyOf(databases) : null,
                expiring,
                Math.round(ttls / Math.max(1, expiring)),
                Stream.of("expired_keys", "evicted_keys", "rdb_last_load_keys_expired")
                        .mapToLong(name -> Math.max(0, number(info, name)))
                        .sum(),
                number(info, "aof_enabled") == 0 ? number(info, "rdb_last_load_keys_loaded") : -1,
                used,
                limit,
                number(info, "aof_current_size"),
                number(info, "rdb_changes_since_last_save"),
                number(info, "total_commands_processed"),
                calls(info, "del", none) + calls(info, "unlink", none),
                calls(info, "flushall", none),
                calls(info, "flushdb", none),
                number(info, "sync_full"),
                String.join(
                        " ",
                        String.valueOf(full),
                        text(info, "min_slaves_good_slaves"),
                        text(info, "rdb_last_bgsave_status"),
                        text(info, "aof_last_write_status")));
    }

    /** Of all databases; -1 if the server does not count them. */
    long keys() {
        return databases == null
                ? -1
                : databases.values().stream().mapToLong(Long::longValue).sum();
    }

    /** Whether both answers come from one process. Without a {@code run_id} only its uptime tells. */
    public boolean isSameProcess(Census earlier) {
        return (process.isEmpty() && earlier.process.isEmpty())
                ? server.equals(earlier.server) && uptimeSeconds >= earlier.uptimeSeconds
                : process.equals(earlier.process);
    }

    /** Whether its process has started since the earlier answer. */
    public boolean hasRestartedSince(Census earlier) {
        return !isSameProcess(earlier) && uptimeSeconds >= 0 && uptimeSeconds <= (at - earlier.at) / 1_000 + 1;
    }

    /** Whether it has started from files that may lack changes, and shows no history that would tell. A rewrite also shrinks a file. */
    boolean mayLackChanges(Census earlier) {
        return hasRestartedSince(earlier)
                && !earlier.history.equals(parent)
                && (earlier.aofBytes < 0 ? earlier.changes > 0 : aofBytes < earlier.aofBytes);
    }

    private static long calls(Map<String, String> info, String command, long none) {
        Matcher line = CALLS.matcher(text(info, "cmdstat_" + command));
        return line.lookingAt() ? group(line, 1) - group(line, 2) : none;
    }

    private static long group(Matcher line, int group) {
        return line.group(group) == null ? 0 : Long.parseLong(line.group(group));
    }

    private static String text(Map<String, String> info, String name) {
        return info.getOrDefault(name, "");
    }

    private static long number(Map<String, String> info, String name) {
        try {
            return Long.parseLong(info.getOrDefault(name, "-1"));
        } catch (NumberFormatException otherForm) { // of a server that is not Redis
            return -1;
        }
    }
}
