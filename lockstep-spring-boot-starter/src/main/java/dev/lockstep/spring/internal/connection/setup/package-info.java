/** Replaces each Lettuce factory, and derives the client's settings from that factory, from the properties, or from Redisson. */
@NullMarked
package dev.lockstep.spring.internal.connection.setup;

import org.jspecify.annotations.NullMarked;
