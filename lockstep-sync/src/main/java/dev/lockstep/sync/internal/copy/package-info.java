/**
 * The live copy, from its checks to its end. It names neither backups nor the internals of the comparison.
 *
 * <p>A <em>full copy</em> writes a shard's snapshot. A <em>session</em> is a copy's work from connecting to its next failure. A shard is
 * <em>live</em> once it has caught up with its source.
 */
package dev.lockstep.sync.internal.copy;
