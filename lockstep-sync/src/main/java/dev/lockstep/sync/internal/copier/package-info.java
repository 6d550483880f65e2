/**
 * What the copy by PSYNC and the copy key by key share: their threads, their progress, and their events.
 */
@NullMarked
package dev.lockstep.sync.internal.copier;

import org.jspecify.annotations.NullMarked;
