/**
 * The drill of the client: a workload on Lockstep and on plain Lettuce, the history of their calls, and the checkers that judge it. Begin
 * at {@code ClientExecution}.
 */
@NullMarked
package dev.lockstep.drill.internal.client;

import org.jspecify.annotations.NullMarked;
