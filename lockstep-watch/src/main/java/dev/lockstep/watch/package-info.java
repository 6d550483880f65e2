/**
 * Follows deployments and copies, and serves what it sees: a page, metrics for Prometheus, JSON, and alarms.
 *
 * <p>Starting points: {@link dev.lockstep.watch.Watch}, which is {@code lockstep watch}; {@link dev.lockstep.watch.CopyServer}, by which
 * {@code lockstep sync} reports. Promise: nothing here changes a server, and no name that a server or a user gave becomes markup.
 */
@NullMarked
package dev.lockstep.watch;

import org.jspecify.annotations.NullMarked;
