/** The tokens in Redis that stand for rows, tables and proofs, and the status of each followed cache. */
@NullMarked
package dev.lockstep.readthrough.internal.follow.tokens;

import org.jspecify.annotations.NullMarked;
