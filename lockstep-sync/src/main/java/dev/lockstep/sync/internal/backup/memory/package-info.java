/** Estimates the memory that a load of files takes in its target, and stops a load before the target is full. */
@NullMarked
package dev.lockstep.sync.internal.backup.memory;

import org.jspecify.annotations.NullMarked;
