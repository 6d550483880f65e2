package dev.lockstep.client.internal.link;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Standing;
import org.jspecify.annotations.Nullable;

/**
 * The server that a new connection has reached, according to its INFO. Behind DNS or a load balancer, another connection to the same
 * address may reach another server.
 *
 * @param runId null if the endpoint reports none
 * @param standing the server's role, replication ID and offset, as far as it reports them
 */
public record ReachedServer(NodeAddress address, @Nullable String runId, Standing standing) {

    /** From the two sections of INFO; each is null if the endpoint does not offer it. */
    public static ReachedServer of(
            NodeAddress address, @Nullable String serverSection, @Nullable String replicationSection) {
        String runId = serverSection == null ? null : new InfoText(serverSection).field("run_id");
        return new ReachedServer(
                address, runId == null || runId.isEmpty() ? null : runId, Standing.of(replicationSection));
    }

    /** Where replicas stand in for the primary, they count as one endpoint that reports nothing. */
    public ReachedServer asSeenIn(Topology topology) {
        return topology.isReplicaEndpoint() && !isPrimary() ? new ReachedServer(address, null, Standing.UNTOLD) : this;
    }

    /** A new ID for this server, for use after it was demoted and promoted again. Requires a run ID. */
    public String derivedServerId(int generation) {
        return runId + "#" + generation;
    }

    /** Whether the ID is this server's run ID, or {@linkplain #derivedServerId derived} from it. */
    public boolean hasServerId(String serverId) {
        return runId != null && (serverId.equals(runId) || serverId.startsWith(runId + "#"));
    }

    public boolean isPrimary() {
        return standing.role() == Role.PRIMARY;
    }

    /**
     * Whether this is the expected server. Without replication IDs any server matches, since a service may have several proxies with a run
     * ID each, and nothing shows which of two primaries is newer.
     */
    public boolean matches(@Nullable String expectedRunId, @Nullable String expectedReplicationId) {
        String replicationId = standing.replicationId();
        if (replicationId == null || expectedReplicationId == null) {
            return replicationId == null && expectedReplicationId == null;
        }
        return (runId != null && expectedRunId != null)
                ? runId.equals(expectedRunId)
                : replicationId.equals(expectedReplicationId);
    }
}
