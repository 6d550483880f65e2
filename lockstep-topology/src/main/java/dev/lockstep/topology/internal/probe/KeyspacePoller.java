package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.api.async.RedisAsyncCommands;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Periodically fetches a primary's key counts and command statistics for a {@link DataListener}. The command is pipelined with the regular
 * topology poll, so both replies come from the same server process.
 */
final class KeyspacePoller {

    /** Tried in order, cheapest first. Each is a single command, so that no flush can fall between the key count and the flush count. */
    private static final List<List<String>> INFO_VARIANTS = List.of(
            List.of("INFO", "server", "memory", "persistence", "stats", "replication", "commandstats", "keyspace"),
            List.of("INFO", "all"),
            List.of("INFO"));

    private static final Pattern MULTI_SECTION_VERSIONS = Pattern.compile("valkey .*|redis ([7-9]|\\d\\d)\\..*");

    /** Sends this much early, because topology polls jitter, and narrowly missing one would mean waiting for the next. */
    private static final long TOLERANCE_NANOS = Duration.ofMillis(200).toNanos();

    private final NodeAddress address;
    private final DataListener listener;
    private int variantIndex;
    private @Nullable Long polledAtNanos;

    KeyspacePoller(NodeAddress address, DataListener listener) {
        this.address = address;
        this.listener = listener;
    }

    /** Starts over, because the node or its data may have been replaced. */
    void reset() {
        variantIndex = 0;
        polledAtNanos = null;
    }

    boolean needsFirstPoll() {
        return polledAtNanos == null;
    }

    /** Returns the INFO text; empty after an error reply; null if no poll is due or there is no reply. Never completes exceptionally. */
    CompletableFuture<@Nullable String> pollIfDue(
            RedisAsyncCommands<String, String> commands, @Nullable String version, long nowNanos) {
        if (polledAtNanos != null
                && nowNanos - polledAtNanos < listener.interval().toNanos() - TOLERANCE_NANOS) {
            return CompletableFuture.completedFuture(null);
        }
        polledAtNanos = nowNanos;
        if (variantIndex == 0
                && !MULTI_SECTION_VERSIONS.matcher(String.valueOf(version)).matches()) {
            variantIndex = 1;
        }
        return AdminConnection.dispatchForText(
                        commands, INFO_VARIANTS.get(variantIndex).toArray(String[]::new))
                .handle((text, failure) -> text != null ? text : ErrorReplies.of(failure) != null ? "" : null);
    }

    void onReply(String info) {
        if (info.lastIndexOf("# Keyspace") < 0 && variantIndex + 1 < INFO_VARIANTS.size()) {
            variantIndex++;
            polledAtNanos = null;
        } else {
            listener.answered(address, info);
        }
    }
}
