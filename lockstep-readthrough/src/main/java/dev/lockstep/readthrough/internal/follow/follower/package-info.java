/** Elects and runs the followers, which turn the changes in the log into deletions in Redis. */
@NullMarked
package dev.lockstep.readthrough.internal.follow.follower;

import org.jspecify.annotations.NullMarked;
