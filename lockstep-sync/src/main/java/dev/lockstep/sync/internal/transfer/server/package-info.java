/**
 * Connections to Redis servers, with the scan and the probes that all jobs use. A {@link dev.lockstep.sync.internal.transfer.server.ServerAccess}
 * tracks a deployment's topology, and opens connections to its nodes. Does not know whether a server belongs to the source or to the target.
 *
 * <p>A <em>change feed</em> is a connection on which a server reports its changed keys, by client tracking or by keyspace notifications.
 */
@NullMarked
package dev.lockstep.sync.internal.transfer.server;

import org.jspecify.annotations.NullMarked;
