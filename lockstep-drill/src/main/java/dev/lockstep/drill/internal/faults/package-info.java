/**
 * The infrastructure that all drills share: it starts and observes Redis servers and child JVMs, and schedules and injects faults. Start
 * reading at {@code DrillRunner}, {@code FaultTable} and {@code DrilledServers}.
 */
@NullMarked
package dev.lockstep.drill.internal.faults;

import org.jspecify.annotations.NullMarked;
