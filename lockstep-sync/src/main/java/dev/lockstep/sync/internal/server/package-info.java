/**
 * One connection to one server: questions, answers, time limits.
 *
 * <p>Does not know whether the server belongs to the source or to the target.
 */
@NullMarked
package dev.lockstep.sync.internal.server;

import org.jspecify.annotations.NullMarked;
