/**
 * Runs a <em>switchover</em>: a planned change of the primary, without data loss. It checks replicas, logins and ACLs, promotes the
 * replica, and rolls back after a failure.
 */
@NullMarked
package dev.lockstep.topology.internal.switchover;

import org.jspecify.annotations.NullMarked;
