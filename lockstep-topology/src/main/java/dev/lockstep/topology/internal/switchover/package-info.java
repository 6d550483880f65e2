/** Runs a planned switchover: checks replicas, logins and ACLs, promotes the replica, and rolls back after a failure. */
@NullMarked
package dev.lockstep.topology.internal.switchover;

import org.jspecify.annotations.NullMarked;
