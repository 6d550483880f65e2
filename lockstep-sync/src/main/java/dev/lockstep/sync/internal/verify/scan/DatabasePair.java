package dev.lockstep.sync.internal.verify.scan;

/** A database of the source and the one of the target that it is compared with, by their numbers. */
public record DatabasePair(int source, int target) {}
