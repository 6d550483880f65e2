package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * The benchmark results of each contender (a compared client or tool) under one load, round by round. The first contender is Lockstep.
 *
 * @param load the description of the load
 * @param columns the quantities measured in each round; the chart shows the first
 * @param rounds the rounds of each contender in table order, each with one value per column
 */
record ResultTable(String load, List<Column> columns, Map<String, List<double[]>> rounds) {

    /**
     * @param decimals how many the table shows
     * @param compared whether the table shows the ratio of Lockstep's figure to each other contender's
     */
    record Column(String name, int decimals, boolean compared) {

        private String text(double figure) {
            return format("%,." + decimals + "f", figure);
        }
    }

    String lockstepName() {
        return rounds.keySet().iterator().next();
    }

    double median(String contender, int column) {
        return Ratios.median(figures(contender, column).stream());
    }

    /** Lockstep's figures divided by the contender's. */
    Ratios ratios(String contender, int column) {
        return Ratios.of(figures(lockstepName(), column), figures(contender, column));
    }

    private List<Double> figures(String contender, int column) {
        return rounds.getOrDefault(contender, List.of()).stream()
                .map(round -> round[column])
                .toList();
    }

    /** A table of medians, and of ratios with their range. */
    String markdown() {
        StringBuilder text = new StringBuilder("| " + load + " |");
        for (Column column : columns) {
            text.append(' ').append(column.name()).append(column.compared() ? " | Ratio |" : " |");
        }
        long ratios = columns.stream().filter(Column::compared).count();
        text.append("\n|").append("---|".repeat(1 + columns.size() + (int) ratios));
        for (String contender : rounds.keySet()) {
            text.append("\n| ").append(contender).append(" |");
            IntStream.range(0, columns.size()).forEach(i -> {
                Column column = columns.get(i);
                text.append(' ').append(column.text(median(contender, i))).append(" |");
                if (column.compared()) {
                    text.append(' ')
                            .append(contender.equals(lockstepName()) ? "" : ratios(contender, i))
                            .append(" |");
                }
            });
        }
        return text.append('\n').toString();
    }
}
