package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The ratios of two series of figures, round by round, lowest first. Neighbouring rounds see the same machine speed. */
record Ratios(List<Double> sorted) {

    static Ratios of(List<Double> numerators, List<Double> denominators) {
        return new Ratios(IntStream.range(0, numerators.size())
                .mapToObj(i -> numerators.get(i) / denominators.get(i))
                .sorted()
                .toList());
    }

    /** The median; the higher one of two middle values. */
    static <T extends Comparable<T>> T median(Stream<T> figures) {
        List<T> sorted = figures.sorted().toList();
        return sorted.get(sorted.size() / 2);
    }

    double median() {
        return median(sorted.stream());
    }

    /** The median and the range, for a table. */
    @Override
    public String toString() {
        return withRange(median());
    }

    /** A ratio of all rounds together, followed by the range of the single rounds. */
    String withRange(double ratio) {
        return format("**%.2f** (%.2f–%.2f)", ratio, sorted.getFirst(), sorted.getLast());
    }
}
