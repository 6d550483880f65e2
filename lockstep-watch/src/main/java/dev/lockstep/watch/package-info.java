/**
 * Monitors Redis deployments and copies (running {@code lockstep sync} jobs), and provides a web page, Prometheus metrics,
 * JSON and alarms.
 *
 * <p>Start with {@link dev.lockstep.watch.Watch}, which implements {@code lockstep watch}, and {@link dev.lockstep.watch.StatusServer},
 * through which {@code lockstep sync} reports. Nothing here changes a server, and no name from a server or a user is ever rendered as
 * markup.
 *
 * <ul>
 *   <li>A <em>finding</em> is a detected problem. With the time since which it has been active, it is an <em>issue</em>.
 *   <li>A copy may be split into several processes, its <em>members</em>, which are named "index/count", such as 0/3.
 * </ul>
 *
 * <p>This module serves the {@code lockstep} command, and has no Java API. Any release may change its types.
 */
@NullMarked
package dev.lockstep.watch;

import org.jspecify.annotations.NullMarked;
