/**
 * The commands that copy, compare and keep data: {@code sync}, {@code verify}, {@code backup} and {@code restore}.
 *
 * <ul>
 *   <li>A record named {@code ...Facts} is a result, which prints as text or as JSON (see docs/reference/json.md).
 *   <li>A <em>member</em> is one of several processes that share a copy, and a <em>lane</em> is the progress of one source shard.
 *   <li>A <em>cut-over</em> ends a migration: it pauses the source, compares both sides, and stops the copy.
 *   <li>A <em>moment</em> is a restore point. A backup is <em>stale</em> if its source no longer receives the application's writes.
 * </ul>
 */
@NullMarked
package dev.lockstep.cli.data;

import org.jspecify.annotations.NullMarked;
