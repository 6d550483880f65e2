package dev.lockstep.sync.internal.sink;

import dev.lockstep.topology.internal.InfoText;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The process of a source's primary, and its last promotion. While both stay the same, only commands change its keys.
 *
 * @param runId empty if it is unknown
 * @param parentHistory its {@code master_replid2}; null if an older release has noted only the run id
 */
public record SourceProcess(String runId, @Nullable String parentHistory) {

    private static final String NO_HISTORY = "0".repeat(40);

    public static final SourceProcess UNKNOWN = new SourceProcess("", NO_HISTORY);

    /** From two sections of {@code INFO}. */
    public static SourceProcess of(InfoText server, InfoText replication) {
        return new SourceProcess(
                Objects.requireNonNullElse(server.field("run_id"), ""),
                Objects.requireNonNullElse(replication.field("master_replid2"), NO_HISTORY));
    }

    /** Whether this is the earlier process, and has not been a replica since, which may have replaced its keys. */
    public boolean continues(SourceProcess earlier) {
        return !runId.isEmpty() && runId.equals(earlier.runId) && !wasPromotedSince(earlier);
    }

    /** A primary forgets its parent when it frees its backlog, which is no promotion. */
    public boolean wasPromotedSince(SourceProcess earlier) {
        return earlier.parentHistory != null
                && !earlier.parentHistory.equals(parentHistory)
                && !NO_HISTORY.equals(parentHistory);
    }
}
