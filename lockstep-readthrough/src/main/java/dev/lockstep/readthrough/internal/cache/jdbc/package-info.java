/** JDBC access: SQL dialects, error codes, isolation levels, locks, and Lockstep's own tables and connection. */
@NullMarked
package dev.lockstep.readthrough.internal.cache.jdbc;

import org.jspecify.annotations.NullMarked;
