package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.topology.internal.InfoText;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Identifies the process of a source primary and its last promotion. While both stay the same, only commands change its keys.
 *
 * @param runId empty if it is unknown
 * @param parentReplicationId its {@code master_replid2}; null if an older release stored only the run id
 */
public record SourceProcess(String runId, @Nullable String parentReplicationId) {

    private static final String NO_REPLICATION_ID = "0".repeat(40);

    public static final SourceProcess UNKNOWN = new SourceProcess("", NO_REPLICATION_ID);

    /** From two sections of {@code INFO}. */
    public static SourceProcess of(InfoText server, InfoText replication) {
        return new SourceProcess(
                Objects.requireNonNullElse(server.field("run_id"), ""),
                Objects.requireNonNullElse(replication.field("master_replid2"), NO_REPLICATION_ID));
    }

    /** Whether this is the earlier process, and has not been a replica since, which may have replaced its keys. */
    public boolean isContinuationOf(SourceProcess earlier) {
        return !runId.isEmpty() && runId.equals(earlier.runId) && !wasPromotedSince(earlier);
    }

    /** A primary clears {@code master_replid2} when it frees its backlog, which is not a promotion. */
    public boolean wasPromotedSince(SourceProcess earlier) {
        return earlier.parentReplicationId != null
                && !earlier.parentReplicationId.equals(parentReplicationId)
                && !NO_REPLICATION_ID.equals(parentReplicationId);
    }
}
