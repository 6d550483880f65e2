/**
 * Polls individual data nodes and sentinels, keeps the last reply of each, and sets the polling intervals.
 *
 * <ul>
 *   <li>A <em>probe</em> is the connection that polls one server. A <em>seed</em> is an address from the user's URI.
 *   <li>A <em>slot map</em> is a node's reply to {@code CLUSTER NODES}.
 *   <li>A primary is <em>verified</em> once it has itself reported that role.
 * </ul>
 */
@NullMarked
package dev.lockstep.topology.internal.probe;

import org.jspecify.annotations.NullMarked;
