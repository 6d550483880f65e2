package dev.lockstep.client.simulation;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.slf4j.LoggerFactory;

/** Looks for a seed that breaks a promise. .ci/parts/mistakes starts it without Maven, which would take longer than most searches. */
final class Search {

    private Search() {}

    /** Arguments: the count of seeds, the first seed, the fault kinds, the focus, and a pattern for the numbers of promises. */
    public static void main(String[] arguments) {
        log(Level.ERROR);
        Draw draw = Draw.of(Integer.parseInt(arguments[2]), arguments[3]);
        long seed = first(
                Long.parseLong(arguments[1]),
                Long.parseLong(arguments[0]),
                draw,
                broken -> broken.matches("(?s)Promise (" + arguments[4] + "):.*"));
        if (seed >= 0) {
            System.out.println("Seed " + seed + " breaks a promise. " + Simulation.run(seed, draw));
        }
        System.exit(seed >= 0 ? 0 : 1);
    }

    /** Each lost write would be a warning. Null restores the usual level. */
    static void log(Level level) {
        synchronized (LoggerFactory.class) { // while another thread initialises SLF4J, it hands out substitutes
            LoggerFactory.getILoggerFactory();
        }
        ((Logger) LoggerFactory.getLogger("dev.lockstep.client")).setLevel(level);
        ((Logger) LoggerFactory.getLogger("dev.lockstep.topology")).setLevel(level);
    }

    /** The lowest seed of the range that breaks such a promise; -1 if there is none. */
    private static long first(long from, long count, Draw draw, Predicate<String> wanted) {
        AtomicLong next = new AtomicLong(from);
        AtomicLong end = new AtomicLong(from + count);
        LongStream.range(0, Runtime.getRuntime().availableProcessors())
                .parallel()
                .forEach(thread -> {
                    for (long seed = next.getAndIncrement(); seed < end.get(); seed = next.getAndIncrement()) {
                        String broken = Simulation.run(seed, draw);
                        if (broken != null && wanted.test(broken)) {
                            end.accumulateAndGet(seed, Math::min);
                        }
                    }
                });
        return end.get() < from + count ? end.get() : -1;
    }
}
