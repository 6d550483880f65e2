/**
 * A Redis client that stays consistent through failovers. Reads meet their consistency level on any node, calls wait for a failover within
 * their timeout, and an exception says whether the call ran.
 *
 * <p>Start at {@link dev.lockstep.client.Lockstep}, which provides the {@link dev.lockstep.client.View}s that you make calls on.
 *
 * <p>The packages below {@code internal} are not API. Each uses only those after it: {@code path}, {@code route}, {@code near},
 * {@code durable}, {@code replica}, {@code primary}, {@code link}, {@code call}, {@code history}, {@code command}, {@code lettuce}, {@code runtime}.
 */
@NullMarked
package dev.lockstep.client;

import org.jspecify.annotations.NullMarked;
