package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.DoubleStream;

/**
 * The latencies of each client at one rate. The first client is Lockstep.
 *
 * @param rounds each client's rounds, each with the microseconds of its calls in the order of the schedule
 */
record LatencyTable(int perSecond, Map<String, List<double[]>> rounds) {
    private static final List<Integer> PER_MILLE = List.of(500, 990, 999);

    /** A client has not kept up in a round if its last call's latency exceeds this fraction of the round's duration. */
    private static final double MAX_LATENESS_SHARE = 0.05;

    /** The percentiles cover all rounds together, because one round has too few calls for 99.9%. */
    String markdown() {
        List<double[]> lockstepRounds = rounds.values().iterator().next();
        StringBuilder text = new StringBuilder(format("| %,d calls/s |", perSecond))
                .append(" p50 latency (µs) | Ratio | p99 latency (µs) | Ratio | p99.9 latency (µs) | Ratio |\n")
                .append("|---|---|---|---|---|---|---|\n");
        StringBuilder behind = new StringBuilder();
        boolean first = true;
        for (Map.Entry<String, List<double[]>> client : rounds.entrySet()) {
            List<double[]> latencies = client.getValue();
            text.append("| ").append(client.getKey()).append(" |");
            for (int perMille : PER_MILLE) {
                double figure = overallPercentile(latencies, perMille);
                Ratios ratios = Ratios.of(
                        percentilePerRound(lockstepRounds, perMille), percentilePerRound(latencies, perMille));
                text.append(format(
                        " %,.0f | %s |",
                        figure, first ? "" : ratios.withRange(overallPercentile(lockstepRounds, perMille) / figure)));
            }
            text.append('\n');
            first = false;
            long late = latencies.stream().filter(this::isBehind).count();
            if (late > 0) {
                behind.append(
                        format(" **%s did not keep up** in %d of %d rounds.", client.getKey(), late, latencies.size()));
            }
        }
        int calls = lockstepRounds.stream().mapToInt(round -> round.length).sum();
        return text
                + format(
                        "\nEach client made %,d calls, so %,d were slower than its 99.9th percentile.",
                        calls, calls / 1_000)
                + (behind.isEmpty() ? " Every client kept up with the rate." : behind) + "\n";
    }

    private boolean isBehind(double[] round) {
        return round[round.length - 1] > MAX_LATENESS_SHARE * round.length * 1e6 / perSecond;
    }

    private static double overallPercentile(List<double[]> rounds, int perMille) {
        return percentile(rounds.stream().flatMapToDouble(Arrays::stream), perMille);
    }

    private static List<Double> percentilePerRound(List<double[]> rounds, int perMille) {
        return rounds.stream()
                .map(round -> percentile(Arrays.stream(round), perMille))
                .toList();
    }

    /** The lowest latency that this share of the calls does not exceed. */
    static double percentile(DoubleStream micros, int perMille) {
        double[] sorted = micros.sorted().toArray();
        return sorted[(int) (((long) sorted.length * perMille - 1) / 1_000)];
    }
}
