package dev.lockstep.bench;

import java.util.function.IntFunction;

/**
 * A Redis client under benchmark.
 *
 * @param name its name in the result tables
 * @param calls creates the client adapter for one thread; the argument is the maximum number of calls in flight
 */
record Contender(String name, IntFunction<Calls> calls) {}
