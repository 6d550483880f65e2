package dev.lockstep.bench;

import java.util.function.IntFunction;

/**
 * A client under test.
 *
 * @param name its name in the tables
 * @param calls opens the calls of one thread; the argument is the most calls in flight
 */
record Contender(String name, IntFunction<Calls> calls) {}
