/**
 * Reads from replicas. {@code ReplicaRouter} picks a replica, and {@code ReplicaLinkHandler} checks that its reply is fresh enough. Sends
 * no application writes.
 */
@NullMarked
package dev.lockstep.client.internal.replica;

import org.jspecify.annotations.NullMarked;
