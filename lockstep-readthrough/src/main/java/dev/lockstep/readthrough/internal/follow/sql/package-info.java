/** Observes the statements of a load, and finds the tables and rows that they read. */
@NullMarked
package dev.lockstep.readthrough.internal.follow.sql;

import org.jspecify.annotations.NullMarked;
