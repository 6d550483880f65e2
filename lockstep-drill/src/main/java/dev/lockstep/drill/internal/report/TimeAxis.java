package dev.lockstep.drill.internal.report;

import java.util.List;
import java.util.stream.IntStream;

/** The time axis of a drill's pictures, and what they draw along it. */
public final class TimeAxis {
    static final double WIDTH = 1120;
    static final double LEFT = 112;
    static final double RIGHT = 1108;
    private static final double BADGE = 19;

    private final Markup svg;
    private final long length;
    private final double bottom;
    private final double left;
    private final double right;
    private double lastBadge;

    /** @param length in nanoseconds, more than 0 */
    TimeAxis(Markup svg, long length, double bottom) {
        this(svg, length, bottom, LEFT, RIGHT);
    }

    /** An axis with other left and right ends. */
    public TimeAxis(Markup svg, long length, double bottom, double left, double right) {
        this.svg = svg;
        this.length = length;
        this.bottom = bottom;
        this.left = left;
        this.right = right;
    }

    /** The x coordinate of a moment. */
    public double x(long nanos) {
        return left + Math.max(0, Math.min(1, (double) nanos / length)) * (right - left);
    }

    /** Draws the grid lines and their labels in seconds. */
    void draw() {
        for (int second : seconds()) {
            double x = x(second * 1_000_000_000L);
            svg.add("<line x1=\"%.1f\" x2=\"%.1f\" y1=\"34\" y2=\"%.1f\" stroke=\"var(--line)\"/>", x, x, bottom);
            svg.add(
                    "<text x=\"%.1f\" y=\"%.1f\" text-anchor=\"middle\" font-size=\"11.5\">%d s</text>",
                    x, bottom + 17, second);
        }
    }

    /** The seconds that get a label. */
    public List<Integer> seconds() {
        double last = length / 1e9;
        int step = last <= 20 ? 2 : last <= 60 ? 5 : last <= 180 ? 15 : 60;
        return IntStream.iterate(0, second -> second <= last, second -> second + step)
                .boxed()
                .toList();
    }

    /** Draws a fault as two background bands: until it was healed, and from then until the servers had recovered. */
    void fault(double top, long fromNanos, long healedNanos, long recoveredNanos) {
        double healed = Math.max(x(healedNanos), x(fromNanos) + 1.5);
        band(top, x(fromNanos), healed, "var(--fault-fill)");
        band(top, healed, x(recoveredNanos), "var(--settle-fill)");
    }

    private void band(double top, double from, double to, String fill) {
        if (to > from) {
            svg.add(
                    "<rect x=\"%.1f\" y=\"%.0f\" width=\"%.1f\" height=\"%.1f\" fill=\"" + fill + "\"/>",
                    from,
                    top,
                    to - from,
                    bottom - top);
        }
    }

    /** Draws a fault's number clear of the previous one, and returns its x coordinate. */
    double badge(double from, int number) {
        double badge = Math.max(from, lastBadge + BADGE);
        lastBadge = badge;
        svg.add("<circle cx=\"%.1f\" cy=\"13\" r=\"9\" fill=\"var(--fault)\"/>", badge);
        svg.add(
                "<text x=\"%.1f\" y=\"17\" text-anchor=\"middle\" font-size=\"11\" font-weight=\"700\""
                        + " style=\"fill:var(--card)\">%d</text>",
                badge, number);
        return badge;
    }
}
