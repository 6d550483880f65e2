/** What JPA and MyBatis remember, which a load might return instead of the current rows. */
@NullMarked
package dev.lockstep.spring.internal.database.orm;

import org.jspecify.annotations.NullMarked;
