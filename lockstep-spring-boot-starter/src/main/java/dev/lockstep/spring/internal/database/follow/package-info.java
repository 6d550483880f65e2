/** Assigns the rules of a followed cache to the methods that fill it. */
@NullMarked
package dev.lockstep.spring.internal.database.follow;

import org.jspecify.annotations.NullMarked;
