/** Derives the client's settings from Spring's properties, from a Lettuce factory, or from Redisson. */
@NullMarked
package dev.lockstep.spring.internal.config;

import org.jspecify.annotations.NullMarked;
