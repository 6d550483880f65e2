/**
 * The client drill (a fault-injection test): a workload on Lockstep and on plain Lettuce, the history of their calls, and the checkers that
 * verify it. Start reading at {@code ClientScenario}.
 */
@NullMarked
package dev.lockstep.drill.internal.client;

import org.jspecify.annotations.NullMarked;
