/**
 * Health checks for a Redis deployment: what is wrong now, and what could lose data, serve stale data or prevent a
 * failover.
 *
 * <p>Start with {@link dev.lockstep.doctor.Doctor}, which checks everything once, and {@link dev.lockstep.doctor.Observation}, which can be
 * polled for the current state. Each {@code Rule} is a pure function of the servers' replies. The checks are read-only, and need only the
 * permissions of their queries; a rule whose query was rejected is listed as not checked.
 *
 * <p>A rule reports each <em>finding</em> as its location, observation, impact and fix. The commands of a fix are only printed. A risky
 * (<em>opt-in</em>) command is printed commented out, after a caveat.
 *
 * <p>This module serves the {@code lockstep} command, and has no Java API. Any release may change its types.
 */
@NullMarked
package dev.lockstep.doctor;

import org.jspecify.annotations.NullMarked;
