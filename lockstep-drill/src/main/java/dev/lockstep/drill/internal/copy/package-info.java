/**
 * The copy drill tests {@code sync}: a writer to the source, a copier in a child process, the faults of source and target, and the checks
 * that compare them. Start reading at {@code CopyScenario}.
 *
 * <ul>
 *   <li>The <em>writer</em> generates the load. Its <em>ledger</em> records the outcome of each write, and the target is checked against
 *       it.
 *   <li>The copy is <em>live</em> once it has caught up and follows the source's writes, and <em>in step</em> while no write is pending.
 *   <li>A <em>finding</em> is the result of one check: its name, the number of items checked, and the violations.
 * </ul>
 */
@NullMarked
package dev.lockstep.drill.internal.copy;

import org.jspecify.annotations.NullMarked;
