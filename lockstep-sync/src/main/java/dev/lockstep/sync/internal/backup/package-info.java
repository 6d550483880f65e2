/**
 * Records a source into a folder: it receives the shards, takes the moments, and deletes what is old.
 */
@NullMarked
package dev.lockstep.sync.internal.backup;

import org.jspecify.annotations.NullMarked;
