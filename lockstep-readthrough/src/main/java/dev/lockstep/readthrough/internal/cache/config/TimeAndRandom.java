package dev.lockstep.readthrough.internal.cache.config;

import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The clocks and random values that the caches use.
 *
 * @param nanoClock monotonic nanoseconds
 * @param wallClockMillis milliseconds since 1970
 * @param random from 0 to 1
 * @param uniqueIds alphanumeric IDs that are unique among all processes
 */
public record TimeAndRandom(
        LongSupplier nanoClock, LongSupplier wallClockMillis, DoubleSupplier random, Supplier<String> uniqueIds) {}
