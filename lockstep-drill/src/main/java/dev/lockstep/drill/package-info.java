/**
 * Drills: fault-injection tests that check whether a client keeps its consistency promises while nodes fail.
 *
 * <p>Starting points: {@link dev.lockstep.drill.Drill} runs one drill, {@link dev.lockstep.drill.Campaign} many in a row, and
 * {@link dev.lockstep.drill.Report} renders the result. The terms are Jepsen's: a <em>workload</em> calls the client under test while a
 * <em>schedule</em> of <em>faults</em> is injected into the servers. Every call is recorded in a <em>history</em>, <em>checkers</em> are
 * pure functions over that history, and their result is a <em>verdict</em>: VALID, INVALID with evidence, or UNKNOWN if the run was
 * inconclusive. Checkers never read a clock or contact a server, and the client is used only through its public API.
 *
 * <p>This module serves the {@code lockstep} command, and has no Java API. Any release may change its types.
 */
@NullMarked
package dev.lockstep.drill;

import org.jspecify.annotations.NullMarked;
