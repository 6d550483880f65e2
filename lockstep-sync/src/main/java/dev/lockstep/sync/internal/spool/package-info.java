/**
 * Keeps what has arrived and is not applied yet, in files.
 *
 * <p>Knows about disk space and damage, but not what the bytes mean.
 */
@NullMarked
package dev.lockstep.sync.internal.spool;

import org.jspecify.annotations.NullMarked;
