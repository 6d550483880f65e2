package dev.lockstep.readthrough.internal.support;

import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The clocks and random values that the caches use.
 *
 * @param clock nanoseconds of a clock that never goes back
 * @param date milliseconds since 1970, by the system clock
 * @param random from 0 to 1
 * @param words that are unique among all processes
 */
public record TimeAndRandom(LongSupplier clock, LongSupplier date, DoubleSupplier random, Supplier<String> words) {}
