package dev.lockstep.drill.internal.report;

import dev.lockstep.drill.FaultWindow;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** Places the names of faults above a time axis, so that they do not overlap. */
public final class FaultLabels {
    /** A generous width of one letter, since the reader's fonts are unknown. */
    private static final double LETTER = 7.2;

    private static final double LARGE_LETTER = 11.5;
    private static final int MOST_LINES = 3;

    /**
     * @param x where it begins
     * @param end where it ends at the latest
     * @param line from 0, the one next to the axis
     * @param fitsLarge whether it also fits on a small screen, where letters are larger
     */
    public record Label(FaultWindow fault, String text, double x, double end, int line, boolean fitsLarge) {}

    private final List<Label> all = new ArrayList<>();

    /** @param right where names must end */
    public FaultLabels(List<FaultWindow> faults, Function<FaultWindow, String> name, TimeAxis axis, double right) {
        double[] ends = new double[MOST_LINES];
        double largeEnd = 0;
        for (FaultWindow fault : faults) {
            String text = name.apply(fault);
            int letters = text.length();
            double x = Math.min(axis.x(fault.fromNanos()), right - letters * LETTER);
            int line = 0;
            while (line < MOST_LINES && ends[line] > x) {
                line++;
            }
            if (line < MOST_LINES) {
                double large = x + letters * LARGE_LETTER;
                boolean fitsLarge = line == 0 && largeEnd <= x && large <= right;
                largeEnd = fitsLarge ? large : largeEnd;
                ends[line] = x + letters * LETTER;
                all.add(new Label(fault, text, x, ends[line], line, fitsLarge));
            }
        }
    }

    /** The labels in time order, without those that have no room. */
    public List<Label> all() {
        return all;
    }

    public int lines() {
        return all.stream().mapToInt(label -> label.line() + 1).max().orElse(0);
    }
}
