package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.lettuce.Recording;
import dev.lockstep.client.internal.runtime.RecentValues;
import io.lettuce.core.ScanCursor;
import io.lettuce.core.output.CommandOutput;
import java.util.List;
import java.util.Objects;

/**
 * Remembers which server process each cursor of SCAN, HSCAN, SSCAN and ZSCAN belongs to. Thread-safe.
 *
 * <p>A cursor is a place in the hash table of one process. Another process has another hash seed, and would silently skip keys.
 */
final class ScanCursors {

    private static final int MAX_CURSORS = 4096;

    private final RecentValues<String> serverIdByCursor = new RecentValues<>(MAX_CURSORS);

    /** Binds the call to the process that gave its cursor. {@code shard} distinguishes the SCAN cursors of different shards. */
    void bindToServer(Call call, String shard) {
        List<String> arguments = call.request.argumentStrings();
        int cursorIndex = hasKey(call) ? 1 : 0;
        String cursor = arguments.size() > cursorIndex ? arguments.get(cursorIndex) : "0";
        if (!cursor.equals("0") && call.pinnedServerId() == null) {
            call.pinTo(serverIdByCursor.get(cursorKey(call, shard, cursor)));
        }
    }

    private static boolean hasKey(Call call) {
        return !call.name().equals("SCAN");
    }

    private static String cursorKey(Call call, String shard, String cursor) {
        List<String> arguments = call.request.argumentStrings();
        String scanned = hasKey(call) && !arguments.isEmpty() ? arguments.getFirst() : shard;
        return call.name() + '\n' + scanned + '\n' + cursor;
    }

    /** Remembers the process that gave the cursor in the call's reply. */
    void recordCursor(Call call, String shard, String serverId) {
        String cursor = cursorOf(call.command.getOutput());
        if (!cursor.equals("0")) {
            serverIdByCursor.put(cursorKey(call, shard, cursor), serverId);
        }
    }

    private static String cursorOf(CommandOutput<?, ?, ?> output) {
        // In a cluster SCAN, the output is a buffered raw reply (Recording), whose first string is the cursor.
        if (output instanceof Recording reply) {
            return Objects.requireNonNullElse(reply.firstString(), "0");
        }
        return output.get() instanceof ScanCursor cursor && !cursor.isFinished() ? cursor.getCursor() : "0";
    }
}
