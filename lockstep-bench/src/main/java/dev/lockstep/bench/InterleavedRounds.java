package dev.lockstep.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** Runs the contenders of a benchmark alternately, in short rounds. */
final class InterleavedRounds {
    /* The machine's speed varies more from minute to minute than the clients differ. So all take turns, and a different one starts
     * each round. A ratio compares figures of the same rounds, never figures from different times. */

    private InterleavedRounds() {}

    /** Runs one round of one contender, and returns its figures. */
    interface Measurement<C> {
        double[] measure(C contender) throws InterruptedException, IOException;
    }

    /** Runs as many rounds as the options ask for, and returns the figures by the name of each contender. */
    static <C> Map<String, List<double[]>> runByName(
            List<C> contenders, Function<C, String> name, Options options, Measurement<C> measurement)
            throws InterruptedException, IOException {
        Map<String, List<double[]>> rounds = new LinkedHashMap<>();
        run(contenders, options.number("--warmups"), options.number("--rounds"), measurement)
                .forEach((contender, figures) -> rounds.put(name.apply(contender), figures));
        return rounds;
    }

    /**
     * @param warmups uncounted rounds before the counted ones
     * @return the figures of each contender, round by round, in the order of {@code contenders}
     */
    static <C> Map<C, List<double[]>> run(List<C> contenders, int warmups, int rounds, Measurement<C> measurement)
            throws InterruptedException, IOException {
        Map<C, List<double[]>> results = new LinkedHashMap<>();
        contenders.forEach(contender -> results.put(contender, new ArrayList<>()));
        for (int round = -warmups; round < rounds; round++) {
            for (int i = 0; i < contenders.size(); i++) {
                C contender = contenders.get(Math.floorMod(round + i, contenders.size()));
                double[] figures = measurement.measure(contender);
                if (round >= 0) {
                    results.computeIfAbsent(contender, c -> new ArrayList<>()).add(figures);
                }
            }
        }
        return results;
    }
}
