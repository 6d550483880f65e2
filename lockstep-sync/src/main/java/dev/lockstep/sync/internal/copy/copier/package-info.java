/** Threads, progress tracking and events, shared by both copy methods: PSYNC and key by key. */
@NullMarked
package dev.lockstep.sync.internal.copy.copier;

import org.jspecify.annotations.NullMarked;
