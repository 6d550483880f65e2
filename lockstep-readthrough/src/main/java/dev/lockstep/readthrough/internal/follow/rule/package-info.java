/** Parses rules, and derives the same name from a changed row and from a cache key. */
@NullMarked
package dev.lockstep.readthrough.internal.follow.rule;

import org.jspecify.annotations.NullMarked;
