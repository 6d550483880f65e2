package dev.lockstep.drill.internal.report;

import java.util.List;
import java.util.stream.IntStream;

/** The time axis of a drill's SVG pictures: maps times to x coordinates, and draws the grid and the fault markers. */
public final class TimeAxis {
    static final double WIDTH = 1120;
    static final double LEFT = 112;
    static final double RIGHT = 1108;
    private static final double BADGE_SPACING = 19;

    private final Markup svg;
    private final long lengthNanos;
    private final double bottom;
    private final double left;
    private final double right;
    private double lastBadgeX;

    /** @param lengthNanos the time that the axis spans; must be positive */
    TimeAxis(Markup svg, long lengthNanos, double bottom) {
        this(svg, lengthNanos, bottom, LEFT, RIGHT);
    }

    /** An axis with other left and right ends. */
    public TimeAxis(Markup svg, long lengthNanos, double bottom, double left, double right) {
        this.svg = svg;
        this.lengthNanos = lengthNanos;
        this.bottom = bottom;
        this.left = left;
        this.right = right;
    }

    /** The x coordinate of a moment. */
    public double x(long nanos) {
        return left + Math.clamp((double) nanos / lengthNanos, 0, 1) * (right - left);
    }

    /** Draws the grid lines and their labels in seconds. */
    void draw() {
        for (int second : tickSeconds()) {
            double x = x(second * 1_000_000_000L);
            svg.add("<line x1=\"%.1f\" x2=\"%.1f\" y1=\"34\" y2=\"%.1f\" stroke=\"var(--line)\"/>", x, x, bottom);
            svg.add(
                    "<text x=\"%.1f\" y=\"%.1f\" text-anchor=\"middle\" font-size=\"11.5\">%d s</text>",
                    x, bottom + 17, second);
        }
    }

    /** The seconds that get a label. */
    public List<Integer> tickSeconds() {
        double lengthSeconds = lengthNanos / 1e9;
        int stepSeconds = lengthSeconds <= 20 ? 2 : lengthSeconds <= 60 ? 5 : lengthSeconds <= 180 ? 15 : 60;
        return IntStream.iterate(0, second -> second <= lengthSeconds, second -> second + stepSeconds)
                .boxed()
                .toList();
    }

    /** Draws a fault as two background bands: until it was healed, and from then until the servers had recovered. */
    void drawFault(double top, long fromNanos, long healedNanos, long recoveredNanos) {
        double healedX = Math.max(x(healedNanos), x(fromNanos) + 1.5);
        drawBand(top, x(fromNanos), healedX, "var(--fault-fill)");
        drawBand(top, healedX, x(recoveredNanos), "var(--settle-fill)");
    }

    private void drawBand(double top, double fromX, double toX, String fill) {
        if (toX > fromX) {
            svg.add(
                    "<rect x=\"%.1f\" y=\"%.0f\" width=\"%.1f\" height=\"%.1f\" fill=\"" + fill + "\"/>",
                    fromX,
                    top,
                    toX - fromX,
                    bottom - top);
        }
    }

    /** Draws a fault's number clear of the previous one, and returns its x coordinate. */
    double drawBadge(double fromX, int number) {
        double badgeX = Math.max(fromX, lastBadgeX + BADGE_SPACING);
        lastBadgeX = badgeX;
        svg.add("<circle cx=\"%.1f\" cy=\"13\" r=\"9\" fill=\"var(--fault)\"/>", badgeX);
        svg.add(
                "<text x=\"%.1f\" y=\"17\" text-anchor=\"middle\" font-size=\"11\" font-weight=\"700\""
                        + " style=\"fill:var(--card)\">%d</text>",
                badgeX, number);
        return badgeX;
    }
}
