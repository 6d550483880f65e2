package dev.lockstep.client.internal.link;

import org.jspecify.annotations.Nullable;

/**
 * Identifies one connection (link) to one server process.
 *
 * @param serverId equal for all connections to the same primary: its run ID, or an ID that the client has generated
 * @param runId the {@code run_id} from INFO, which changes at each server start; null if the endpoint reports none
 * @param killFilter null if the endpoint gives the connection no ID
 */
public record LinkIdentity(
        String serverId, @Nullable String runId, @Nullable KillFilter killFilter) {

    /**
     * The {@code CLIENT KILL} arguments that match exactly this connection.
     *
     * @param id the {@code CLIENT ID}, which one process never reuses
     * @param peer the client's address as the endpoint sees it; null unless several proxies may use the same IDs
     */
    public record KillFilter(long id, @Nullable String peer) {}
}
