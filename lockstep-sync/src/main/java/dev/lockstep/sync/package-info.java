/**
 * Keeps one deployment exactly equal to another, of any kind and sharding, and proves that it is.
 *
 * <p>Each source shard sends a snapshot and then a stream of commands. Both go to a spool at once, are cut without being decoded,
 * and are applied to the target together with their position. So a copy that is interrupted at any moment resumes from the position
 * in the target.
 */
@NullMarked
package dev.lockstep.sync;

import org.jspecify.annotations.NullMarked;
