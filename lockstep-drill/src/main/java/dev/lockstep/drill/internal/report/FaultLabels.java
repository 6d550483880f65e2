package dev.lockstep.drill.internal.report;

import dev.lockstep.drill.FaultWindow;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** Places the names of faults above a time axis, so that they do not overlap. */
public final class FaultLabels {
    /** A generous width of one letter, since the reader's fonts are unknown. */
    private static final double LETTER_WIDTH = 7.2;

    private static final double LARGE_LETTER_WIDTH = 11.5;
    private static final int MAX_LINES = 3;

    /**
     * One positioned label.
     *
     * @param x its left edge
     * @param end an upper bound of its right edge
     * @param line its line, from 0 next to the axis
     * @param fitsLarge whether it also fits on a small screen, where letters are larger
     */
    public record Label(FaultWindow fault, String text, double x, double end, int line, boolean fitsLarge) {}

    private final List<Label> all = new ArrayList<>();

    /** @param right the x coordinate that no label may exceed */
    public FaultLabels(List<FaultWindow> faults, Function<FaultWindow, String> name, TimeAxis axis, double right) {
        double[] lineEnds = new double[MAX_LINES];
        double previousLargeEnd = 0;
        for (FaultWindow fault : faults) {
            String text = name.apply(fault);
            int letters = text.length();
            double x = Math.min(axis.x(fault.fromNanos()), right - letters * LETTER_WIDTH);
            // Use the lowest line whose last label ends before x. If no line is free, the label is omitted.
            int line = 0;
            while (line < MAX_LINES && lineEnds[line] > x) {
                line++;
            }
            if (line < MAX_LINES) {
                double endWhenLarge = x + letters * LARGE_LETTER_WIDTH;
                boolean fitsLarge = line == 0 && previousLargeEnd <= x && endWhenLarge <= right;
                previousLargeEnd = fitsLarge ? endWhenLarge : previousLargeEnd;
                lineEnds[line] = x + letters * LETTER_WIDTH;
                all.add(new Label(fault, text, x, lineEnds[line], line, fitsLarge));
            }
        }
    }

    /** The labels in time order, without those that have no room. */
    public List<Label> all() {
        return all;
    }

    public int lineCount() {
        return all.stream().mapToInt(label -> label.line() + 1).max().orElse(0);
    }
}
