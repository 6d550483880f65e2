/**
 * Invalidation by change data capture: elects the processes that read the database's log, and deletes the keys of changed
 * rows. Not API.
 */
@NullMarked
package dev.lockstep.readthrough.internal.follow.follower;

import org.jspecify.annotations.NullMarked;
