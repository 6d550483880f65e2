/**
 * The copy drill, a fault-injection test of {@code sync}: a writer to the source, a copier in a child process, the faults of source and
 * target, and the checks that compare them. Start reading at {@code CopyScenario}.
 */
@NullMarked
package dev.lockstep.drill.internal.copy;

import org.jspecify.annotations.NullMarked;
