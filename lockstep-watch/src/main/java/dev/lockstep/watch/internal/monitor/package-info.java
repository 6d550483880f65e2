/** Monitors each deployment, copy and backup, derives findings and events from their states, and saves these across restarts. */
@NullMarked
package dev.lockstep.watch.internal.monitor;

import org.jspecify.annotations.NullMarked;
