package dev.lockstep.drill.internal.client;

import java.io.Serializable;

/**
 * A client's report to a session that writes which the session had seen were lost.
 *
 * @param atNanos the time of the report, in nanoseconds since the drill began
 * @param session the number of the session that got the report, or {@link Actor#SHARED}
 */
record ReportedRollback(long atNanos, int session, int shard) implements Serializable {}
