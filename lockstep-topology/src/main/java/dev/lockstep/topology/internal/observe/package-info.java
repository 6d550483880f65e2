/**
 * The watcher's loop. It schedules the probes of each shard, passes their replies to the decision functions, and publishes the
 * topology.
 */
@NullMarked
package dev.lockstep.topology.internal.observe;

import org.jspecify.annotations.NullMarked;
