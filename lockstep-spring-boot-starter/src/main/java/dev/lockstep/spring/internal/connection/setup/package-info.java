/** Derives the client's settings from Spring's properties, from a Lettuce factory, or from Redisson. */
@NullMarked
package dev.lockstep.spring.internal.connection.setup;

import org.jspecify.annotations.NullMarked;
