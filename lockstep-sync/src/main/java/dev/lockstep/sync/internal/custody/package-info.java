/**
 * Slots that move between the shards of the source: which shard's stream covers a slot.
 *
 * <p>Knows nothing of the target's slots.
 */
@NullMarked
package dev.lockstep.sync.internal.custody;

import org.jspecify.annotations.NullMarked;
