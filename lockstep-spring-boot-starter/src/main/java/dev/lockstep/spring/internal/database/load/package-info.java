/** Observes the load that follows a miss of a database cache, and decides whether its result may be stored. */
@NullMarked
package dev.lockstep.spring.internal.database.load;

import org.jspecify.annotations.NullMarked;
