/**
 * The options of a copy, and the state that it stores in its target. Does not depend on the source.
 *
 * <ul>
 *   <li>The <em>lease</em> is an expiring key that admits one writing process. Its <em>epoch</em> key counts the acquisitions.
 *   <li>A <em>member</em> is one of several processes that share a copy. The <em>slot assignment</em> says which slots each one copies.
 *       Each member has a lease, in addition to the lease of the whole copy.
 *   <li>The <em>records</em> hold the progress of each source shard, in slot 0. A <em>checkpoint</em> holds the offset up to which one
 *       slot has applied a shard's stream.
 *   <li>A <em>canary</em> is a key whose absence shows that the target has lost data.
 *   <li>A <em>cut-over mark</em> replaces the records when the application takes the target over, and keeps later copies out.
 * </ul>
 */
@NullMarked
package dev.lockstep.sync.internal.transfer.state;

import org.jspecify.annotations.NullMarked;
