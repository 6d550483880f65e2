/**
 * Finds the shard and the connection for each call, and keeps calls in order while a cluster slot moves. Independent of views. Start at
 * {@code RoutingTable}. A <em>slot handoff</em> is the queue for a slot's calls while its owner changes.
 */
@NullMarked
package dev.lockstep.client.internal.route;

import org.jspecify.annotations.NullMarked;
