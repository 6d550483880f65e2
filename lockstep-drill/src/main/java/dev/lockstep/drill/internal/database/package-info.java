/**
 * The database drill, a fault-injection test of database caches. The caches run in <em>pods</em>: child JVMs that faults can freeze and
 * disconnect. Start reading at {@code DatabaseScenario}.
 */
@NullMarked
package dev.lockstep.drill.internal.database;

import org.jspecify.annotations.NullMarked;
