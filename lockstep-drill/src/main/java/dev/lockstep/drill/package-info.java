/**
 * Drills: fault-injection tests that check whether a client keeps its consistency promises while nodes fail.
 *
 * <p>Starting points: {@link dev.lockstep.drill.Drill} runs one drill, {@link dev.lockstep.drill.Campaign} many in a row, and
 * {@link dev.lockstep.drill.Report} renders the result. The terms are Jepsen's: a <em>workload</em> calls the client under test while a
 * <em>schedule</em> of <em>faults</em> is injected into the servers. Every call is recorded in a <em>history</em>, <em>checkers</em> are
 * pure functions over that history, and their result is a <em>verdict</em>: VALID, INVALID with evidence, or UNKNOWN if the run was
 * inconclusive. Checkers never read a clock or contact a server, and the client is used only through its public API.
 *
 * <ul>
 *   <li>A <em>control</em> is a client or cache that runs only for comparison. A <em>promise</em> is a consistency guarantee. A
 *       <em>campaign</em> is a series of drills with consecutive seeds.
 *   <li>A <em>pod</em> is a child JVM, which a fault can freeze, disconnect or kill. An <em>application pause</em> freezes the pod of the
 *       clients.
 *   <li>A fault's <em>window</em> lasts from its injection until the deployment has recovered.
 *   <li>The <em>guard</em> is a start script that keeps a primary from returning empty and wiping its replicas. An <em>endpoint</em> is one
 *       address that simulates a proxy or a managed service.
 *   <li>A <em>copier</em> is a pod that runs {@code sync}, and its <em>spool</em> is its buffer on disk. A <em>member</em> is one of
 *       several copiers that share a copy. The <em>cut-over</em> stops the writes to the source, and completes the copy. A <em>judge</em>
 *       is one of the independent checks of the target.
 *   <li>A <em>followed</em> cache is invalidated by <em>followers</em>: pods that read the database's replication log.
 * </ul>
 *
 * <p>This module serves the {@code lockstep} command, and has no Java API. Any release may change its types.
 */
@NullMarked
package dev.lockstep.drill;

import org.jspecify.annotations.NullMarked;
