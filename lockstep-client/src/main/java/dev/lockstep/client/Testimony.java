package dev.lockstep.client;

import org.jspecify.annotations.Nullable;

/**
 * A command's reply together with the replication ID of the primary that executed it. {@link Witness} returns it, so that a cache can
 * detect a failover.
 *
 * @param value the reply, as Lettuce decodes it
 * @param replicationId the replication ID ({@code master_replid}) of the primary that executed the command. Null if it is unknown, because
 *     the primary was demoted and promoted again, or its connection was lost, before it had reported the ID
 * @param parentReplicationId the previous replication ID ({@code master_replid2}); null if there is none
 * @param knownSince {@link System#nanoTime()} just before Lockstep requested the replication ID
 * @param slotMoves true if nothing was executed, because the slot is migrating and the key is, or would be, on the importing shard. The
 *     value and the IDs are null then. Send the command again after the migration
 */
public record Testimony<T>(
        @Nullable T value,
        @Nullable String replicationId,
        @Nullable String parentReplicationId,
        long knownSince,
        boolean slotMoves) {}
