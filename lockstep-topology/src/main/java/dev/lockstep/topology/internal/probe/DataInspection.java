package dev.lockstep.topology.internal.probe;

import static dev.lockstep.topology.internal.AdminConnection.dispatch;
import static dev.lockstep.topology.internal.AdminConnection.dispatchForText;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.CutOverMarks;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Keyspace;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.ValueListOutput;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * What an unknown primary holds, as far as it shows whose data that is.
 *
 * @param keyCount the keys of all databases; 0 if the server does not tell
 * @param dataAge for how long it has had them: the longest idle time among a sample, or else its uptime
 * @param cutOverMarks the values in {@link CutOverMarks#KEY}; empty if the user may not read them
 */
public record DataInspection(@Nullable String runId, long keyCount, Duration dataAge, List<String> cutOverMarks) {

    private static final int SAMPLE_SIZE = 32;
    private static final long UNKNOWN = -1;

    /** Asks on a connection of its own, and changes nothing. */
    public static CompletableFuture<DataInspection> of(NodeAddress address, ProbeContext context) {
        int database = context.deployment().database();
        return context.queryOnNewConnection(address, commands -> inspect(commands, database));
    }

    private static CompletableFuture<DataInspection> inspect(
            RedisAsyncCommands<String, String> commands, int database) {
        return ErrorReplies.nullIfUnavailable(dispatchForText(commands, "INFO")).thenCompose(text -> {
            InfoText info = new InfoText(text == null ? "" : text);
            String runId = info.field("run_id");
            long keyCount = Keyspace.totalKeys(Keyspace.of(info));
            long uptime = info.number("uptime_in_seconds", 0);
            if (keyCount == 0) {
                return CompletableFuture.completedFuture(new DataInspection(runId, 0, Duration.ZERO, List.of()));
            }
            return longestIdleSeconds(commands)
                    .thenApply(idle -> Duration.ofSeconds(idle == UNKNOWN ? uptime : Math.min(idle, uptime)))
                    .thenCompose(age -> readMarks(commands, database)
                            .thenApply(marks -> new DataInspection(runId, keyCount, age, marks)));
        });
    }

    /** Unknown under an LFU policy, and without the permissions. */
    private static CompletableFuture<Long> longestIdleSeconds(RedisAsyncCommands<String, String> commands) {
        CompletableFuture<Long> longest = CompletableFuture.completedFuture(UNKNOWN);
        for (int i = 0; i < SAMPLE_SIZE; i++) {
            CompletableFuture<Long> idle = dispatchForText(commands, "RANDOMKEY")
                    .thenCompose(key -> dispatchForText(commands, "OBJECT", "IDLETIME", key))
                    .thenApply(Long::valueOf)
                    .exceptionally(_ -> UNKNOWN);
            longest = longest.thenCombine(idle, Math::max);
        }
        return longest;
    }

    private static CompletableFuture<List<String>> readMarks(
            RedisAsyncCommands<String, String> commands, int database) {
        CompletableFuture<String> selected =
                database == 0 ? CompletableFuture.completedFuture("OK") : dispatchForText(commands, "SELECT", "0");
        return selected.thenCompose(
                        _ -> dispatch(commands, new ValueListOutput<>(StringCodec.UTF8), "HVALS", CutOverMarks.KEY))
                .exceptionally(_ -> List.of());
    }
}
