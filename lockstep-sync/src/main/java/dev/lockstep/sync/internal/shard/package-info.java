/**
 * One shard of the source, from its start until it is stopped.
 *
 * <p>Knows when its copy resumes, starts over, or is in step; see {@link dev.lockstep.sync.internal.shard.ResumeDecision}. Knows
 * nothing of other shards.
 */
@NullMarked
package dev.lockstep.sync.internal.shard;

import org.jspecify.annotations.NullMarked;
