/**
 * The {@code CLIENT TRACKING} connections on which primaries send invalidations to near (in-process) caches. Holds no cached values. Start
 * at {@code TrackedLane}.
 */
@NullMarked
package dev.lockstep.client.internal.near;

import org.jspecify.annotations.NullMarked;
