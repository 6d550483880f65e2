/** Receives the shards of a source and asks for its moments, for a backup. */
@NullMarked
package dev.lockstep.sync.internal.backup;

import org.jspecify.annotations.NullMarked;
