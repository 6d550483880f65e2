package dev.lockstep.drill.internal.client;

import java.io.Serializable;

/**
 * A client's report to a session that writes which the session had seen are gone.
 *
 * @param session the session that got the report, or {@link Actor#SHARED}
 */
record ReportedRollback(long at, int session, int shard) implements Serializable {}
