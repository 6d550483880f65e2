/**
 * What the drills share. It starts and observes Redis servers and child JVMs, and schedules and injects faults. Begin at
 * {@code FaultTable} and {@code DrilledServers}.
 */
@NullMarked
package dev.lockstep.drill.internal.faults;

import org.jspecify.annotations.NullMarked;
