/**
 * Estimates the memory that a load of files takes in its target, and stops a load before the target is full.
 *
 * <p>A dry run of the load keeps every size as two numbers: a <em>lower bound</em> ({@code min}), which can prove that the data will not
 * fit, and a generous <em>estimate</em>. <em>Uncertain</em> bytes count only for the estimate. A large collection may be sent in
 * <em>pieces</em>: by several commands instead of one RESTORE. A load may build a key under a temporary (<em>staged</em>) name.
 */
@NullMarked
package dev.lockstep.sync.internal.backup.memory;

import org.jspecify.annotations.NullMarked;
