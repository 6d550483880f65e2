package dev.lockstep.client;

import dev.lockstep.topology.Position;
import org.jspecify.annotations.Nullable;

/**
 * A session has seen data that the shard's new history lacks, or may lack.
 *
 * @param shard the shard's name
 * @param session the session that saw the data; null for the views of the {@link Lockstep} itself, which count as one session
 * @param seen the position that the session saw; null if it was still unknown when the primary was lost
 * @param history the history that is valid now
 */
public record Rollback(
        String shard, @Nullable Session session, @Nullable Position seen, String history) {}
