package dev.lockstep.drill;

/**
 * A fault that struck one pod of a database drill alone. Times are nanoseconds since the first call.
 *
 * @param pod its number, from 1
 */
public record PodFault(DatabaseFault kind, int pod, long fromNanos, long healedNanos) {}
