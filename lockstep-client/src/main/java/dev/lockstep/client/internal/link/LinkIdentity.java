package dev.lockstep.client.internal.link;

/**
 * Identifies one connection of one server process, so that {@code CLIENT KILL} hits no other.
 *
 * @param runId the process's ID, which changes at each start of the server
 * @param connectionId the server's ID of the connection, which one process never uses twice
 */
public record LinkIdentity(String runId, long connectionId) {}
