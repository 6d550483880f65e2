package dev.lockstep.client.internal.link;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Standing;
import dev.lockstep.topology.internal.InfoText;
import org.jspecify.annotations.Nullable;

/**
 * What a new connection has found at an address. Another connection to the same address may find another server.
 *
 * @param runId null if the endpoint shows none
 */
public record Landing(NodeAddress address, @Nullable String runId, Standing standing) {

    /** From the two sections of INFO; each is null if the endpoint does not offer it. */
    public static Landing of(NodeAddress address, @Nullable String server, @Nullable String replication) {
        String runId = server == null ? null : new InfoText(server).field("run_id");
        return new Landing(address, runId == null || runId.isEmpty() ? null : runId, Standing.of(replication));
    }

    /** A further {@link LinkIdentity#process} for this server, which must have a run ID. */
    public String newName(int number) {
        return runId + "#" + number;
    }

    /** Whether that {@link LinkIdentity#process} is this server's run ID, or one of its {@linkplain #newName new names}. */
    public boolean isNamed(String process) {
        return runId != null && (process.equals(runId) || process.startsWith(runId + "#"));
    }

    public boolean isPrimary() {
        return standing.role() == Role.PRIMARY;
    }

    /**
     * Whether this is the expected server. Without a history any server will do, since a service may have several proxies with a run ID
     * each, and nothing says which of two primaries is the newer.
     */
    public boolean isAt(@Nullable String expectedRunId, @Nullable String expectedHistory) {
        String history = standing.history();
        if (history == null || expectedHistory == null) {
            return history == null && expectedHistory == null;
        }
        return (runId != null && expectedRunId != null) ? runId.equals(expectedRunId) : history.equals(expectedHistory);
    }
}
