/** Connects database caches to the application's DataSources, connections and transactions. */
@NullMarked
package dev.lockstep.spring.internal.database.jdbc;

import org.jspecify.annotations.NullMarked;
