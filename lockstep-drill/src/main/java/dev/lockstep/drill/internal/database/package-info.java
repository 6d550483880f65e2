/**
 * The drill of caches beside a database. The caches run in <em>pods</em>, which are JVMs that faults can stop and cut off. Begin at
 * {@code DatabaseExecution}.
 */
@NullMarked
package dev.lockstep.drill.internal.database;

import org.jspecify.annotations.NullMarked;
