package dev.lockstep.client;

import org.jspecify.annotations.Nullable;

/**
 * The result of a {@link Witness}'s call: the reply to a command, and the history in which the command was executed.
 *
 * @param value the reply, as Lettuce decodes it
 * @param history the replication ID ({@code master_replid}) of the primary that executed the command. Null if it is unknown, because
 *     the primary was demoted and promoted again, or its connection was lost, before it had reported the ID
 * @param parentHistory the history that this one continues ({@code master_replid2}); null if there is none
 * @param knownSince {@link System#nanoTime()} just before Lockstep asked the primary for its history
 * @param slotMoves true if nothing was executed, because the slot is moving and the key is, or would be, on the importing shard. The
 *     value and the histories are null then. Send the command again once the slot has moved
 */
public record Testimony<T>(
        @Nullable T value,
        @Nullable String history,
        @Nullable String parentHistory,
        long knownSince,
        boolean slotMoves) {}
