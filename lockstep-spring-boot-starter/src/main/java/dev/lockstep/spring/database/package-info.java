/** The properties and auto-configuration of Spring caches that are kept consistent with a database. */
@NullMarked
package dev.lockstep.spring.database;

import org.jspecify.annotations.NullMarked;
