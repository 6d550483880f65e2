package dev.lockstep.client;

import dev.lockstep.topology.Position;
import org.jspecify.annotations.Nullable;

/**
 * The event that a session has read or written data that the shard's new primary lacks, or may lack.
 *
 * @param shard the shard's name
 * @param session the session that saw the data; null for the views of the {@link Lockstep} itself, which count as one session
 * @param seen the replication position that the session saw; null if it was still unknown when the primary was lost
 * @param replicationId the current primary's replication ID
 */
public record Rollback(
        String shard, @Nullable Session session, @Nullable Position seen, String replicationId) {}
