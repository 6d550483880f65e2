/**
 * Looks at a deployment, and names what is wrong with it now, and what will lose data, serve old data or keep a failover from
 * succeeding.
 *
 * <p>Starting points: {@link dev.lockstep.doctor.Doctor}, which examines everything once; {@link dev.lockstep.doctor.Observation}, which
 * may be asked every second for what is wrong now; {@code Rule}, of which each is a pure function of the servers' answers. Promise: it
 * reads only, and needs no right but those of what it asks; a rule whose question was refused is listed as not checked.
 */
@NullMarked
package dev.lockstep.doctor;

import org.jspecify.annotations.NullMarked;
