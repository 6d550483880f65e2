package dev.lockstep.drill;

/**
 * A fault injected into a single pod of a database drill. Times are nanoseconds since the drill's first call.
 *
 * @param pod the pod's number, from 1
 */
public record PodFault(DatabaseFault kind, int pod, long fromNanos, long healedNanos) {}
