/**
 * Turns the Lettuce commands of a view, a batch or an exclusive connection into calls, and dispatches them. Only exclusive connections deal
 * with sockets and replication positions here. Start at {@code CallDispatcher}.
 */
@NullMarked
package dev.lockstep.client.internal.path;

import org.jspecify.annotations.NullMarked;
