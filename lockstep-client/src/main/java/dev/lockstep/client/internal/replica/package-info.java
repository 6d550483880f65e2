/**
 * Decides whether a replica may answer a read. {@code Replicas} picks a replica, and {@code ReplicaTraffic} judges its reply. Knows
 * nothing of writes.
 */
@NullMarked
package dev.lockstep.client.internal.replica;

import org.jspecify.annotations.NullMarked;
