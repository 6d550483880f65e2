/**
 * Finds the shard and the lane of each call, and keeps the order of calls while a slot moves. Knows nothing of views. Begin at
 * {@code ShardRoute}.
 */
@NullMarked
package dev.lockstep.client.internal.route;

import org.jspecify.annotations.NullMarked;
