/**
 * The drill of {@code sync}: a writer, a copier in a process of its own, the faults of both sides, and the judges that compare them. Begin
 * at {@code CopyExecution}.
 */
@NullMarked
package dev.lockstep.drill.internal.copy;

import org.jspecify.annotations.NullMarked;
