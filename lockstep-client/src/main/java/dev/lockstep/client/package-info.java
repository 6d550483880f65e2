/**
 * One deployment as one consistent cache. Reads are as fresh as promised on any copy, calls wait out a failover, and a failure says
 * whether the call ran.
 *
 * <p>Begin at {@link dev.lockstep.client.Lockstep}, which gives you the {@link dev.lockstep.client.View}s that you make calls on.
 *
 * <p>The packages below {@code internal} are no API. Each uses only those after it: {@code path}, {@code route}, {@code near}, {@code
 * durable}, {@code replica}, {@code primary}, {@code link}, {@code call}, {@code history}, {@code command}, {@code runtime}.
 */
@NullMarked
package dev.lockstep.client;

import org.jspecify.annotations.NullMarked;
