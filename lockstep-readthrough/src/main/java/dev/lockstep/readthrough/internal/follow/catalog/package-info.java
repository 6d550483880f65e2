/** Finds the tables, keys and views on which values with {@code follow=auto} may depend. */
@NullMarked
package dev.lockstep.readthrough.internal.follow.catalog;

import org.jspecify.annotations.NullMarked;
