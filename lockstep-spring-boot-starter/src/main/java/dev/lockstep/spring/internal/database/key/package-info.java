/** Spring's cache keys and values in the form that a database cache needs. */
@NullMarked
package dev.lockstep.spring.internal.database.key;

import org.jspecify.annotations.NullMarked;
