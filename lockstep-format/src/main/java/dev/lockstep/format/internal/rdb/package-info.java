/**
 * Parses RDB snapshots and DUMP payloads: finds where each value begins and ends, and converts it to an encoding that the target accepts.
 *
 * <p>{@link dev.lockstep.format.internal.rdb.RawValue} gives access to the bytes of one value. The package uses neither files nor sockets.
 */
@NullMarked
package dev.lockstep.format.internal.rdb;

import org.jspecify.annotations.NullMarked;
