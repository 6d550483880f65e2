/**
 * Links (single connections to one server): opening them, batching their writes, and detecting their failure. Independent of the lanes that
 * own them. Start at {@code NodeLink}.
 *
 * <ul>
 *   <li>An <em>attempt</em> is one sending of a call on one link.
 *   <li>A <em>lane</em> carries one kind of call to one server, and replaces lost links.
 *   <li>To <em>fence</em> a link is to kill it on its server, so that a write that still waits there cannot run late.
 * </ul>
 */
@NullMarked
package dev.lockstep.client.internal.link;

import org.jspecify.annotations.NullMarked;
