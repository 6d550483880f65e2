/** Maps Spring's cache keys, prefixes and values to those of a database cache. */
@NullMarked
package dev.lockstep.spring.internal.key;

import org.jspecify.annotations.NullMarked;
