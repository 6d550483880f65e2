/** Polls and updates the gate, notices outages of the database, and checks the locks of writers. */
@NullMarked
package dev.lockstep.readthrough.internal.cache.gate;

import org.jspecify.annotations.NullMarked;
