/** Predicts the tables and rows on which a value depends, and verifies them against the statements of its load. */
@NullMarked
package dev.lockstep.readthrough.internal.follow.plan;

import org.jspecify.annotations.NullMarked;
