/** Calls: application commands with their policy and deadline. Independent of shards and connections. Start at {@code Call}. */
@NullMarked
package dev.lockstep.client.internal.call;

import org.jspecify.annotations.NullMarked;
