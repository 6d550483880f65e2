package dev.lockstep.drill.internal.report;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.CopyResult.Sample;
import dev.lockstep.sync.SyncProgress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/** Renders the timeline of a copy drill as one SVG: the faults, the phase of the copy, its lag, and the write rate. */
public final class CopyPicture {
    private static final double FAULT_BANDS_TOP = 34;
    private static final double PHASES_TOP = 40;
    private static final double LANE_HEIGHT = 20;
    private static final double CHART_HEIGHT = 110;
    private static final double LAG_TOP = 96;
    private static final double WRITES_TOP = 252;
    private static final double BOTTOM = WRITES_TOP + CHART_HEIGHT;
    private static final int BUCKETS = 160;

    private final CopyResult result;
    private final long lengthNanos;
    private final Markup svg = new Markup();
    private final TimeAxis axis;

    private CopyPicture(CopyResult result) {
        this.result = result;
        List<Sample> samples = result.samples();
        long lastSampleNanos = samples.isEmpty() ? 1 : samples.getLast().atNanos();
        this.lengthNanos = Math.max(1, Math.max(result.lengthNanos(), lastSampleNanos));
        this.axis = new TimeAxis(svg, lengthNanos, BOTTOM);
    }

    public static String render(CopyResult result) {
        return new CopyPicture(result).draw();
    }

    /** The colour of a phase in the report. */
    public static String fill(SyncProgress.Phase phase) {
        return switch (phase) {
            case CONNECTING -> "var(--down)";
            case FULL_COPY -> "var(--catching)";
            case CATCH_UP -> "var(--replica)";
            case LIVE -> "var(--primary)";
        };
    }

    private String draw() {
        svg.add(
                "<svg id=\"timeline\" viewBox=\"0 0 %.0f %.0f\" role=\"img\" aria-label=\"Timeline of the drill\""
                        + " font-size=\"12.5\">",
                TimeAxis.WIDTH, BOTTOM + 26);
        axis.draw();
        drawFaults();
        drawPhases();
        drawLag();
        drawWriteRate();
        return svg.add("</svg>").toString();
    }

    /** Draws a numbered band for each fault, from its start until recovery, and a vertical line for each killed copier. */
    private void drawFaults() {
        for (int i = 0; i < result.struck().size(); i++) {
            CopyResult.Struck injected = result.struck().get(i);
            svg.add("<g><title>%s: %s</title>", injected.fault().id(), injected.victimLabel());
            axis.drawFault(FAULT_BANDS_TOP, injected.fromNanos(), injected.healedNanos(), injected.wholeNanos());
            axis.drawBadge(axis.x(injected.fromNanos()), i + 1);
            svg.add("</g>");
        }
        result.kills().forEach(kill -> {
            double x = axis.x(kill.atNanos());
            svg.add(
                    "<line x1=\"%.1f\" x2=\"%.1f\" y1=\"30\" y2=\"%.1f\" stroke=\"var(--fault)\""
                            + " stroke-width=\"1.4\"><title>sync process killed</title></line>",
                    x, x, BOTTOM);
        });
    }

    private void drawPhases() {
        svg.add("<text x=\"%.0f\" y=\"%.1f\" text-anchor=\"end\">phase</text>", TimeAxis.LEFT - 10, PHASES_TOP + 14);
        List<Sample> samples = result.samples();
        for (int i = 0; i < samples.size(); i++) {
            long untilNanos = i + 1 < samples.size() ? samples.get(i + 1).atNanos() : lengthNanos;
            svg.add(
                    "<rect x=\"%.1f\" y=\"%.1f\" width=\"%.2f\" height=\"%.1f\" fill=\""
                            + fill(samples.get(i).phase()) + "\"/>",
                    axis.x(samples.get(i).atNanos()),
                    PHASES_TOP,
                    axis.x(untilNanos) - axis.x(samples.get(i).atNanos()),
                    LANE_HEIGHT);
        }
    }

    private void drawLag() {
        double maxLagBytes = Math.max(
                1, result.samples().stream().mapToLong(Sample::lagBytes).max().orElse(1));
        List<String> points = new ArrayList<>();
        for (Sample sample : result.samples()) {
            double height = sample.lagBytes() / maxLagBytes * CHART_HEIGHT;
            points.add(point(sample.atNanos(), LAG_TOP + CHART_HEIGHT - height));
        }
        drawChart(LAG_TOP, "lag", Formats.number(Math.round(maxLagBytes / 1024)) + " KiB", "var(--bad)", points);
    }

    /** Draws the acknowledged writes per second. The rate between two consecutive samples fills the buckets that they span. */
    private void drawWriteRate() {
        double[] rates = new double[BUCKETS];
        List<Sample> samples = result.samples();
        for (int i = 1; i < samples.size(); i++) {
            Sample before = samples.get(i - 1);
            Sample current = samples.get(i);
            double rate =
                    (current.writes() - before.writes()) * 1e9 / Math.max(1, current.atNanos() - before.atNanos());
            for (int bucket = bucket(before.atNanos()); bucket <= bucket(current.atNanos()); bucket++) {
                rates[bucket] = rate;
            }
        }
        double maxRate = Arrays.stream(rates).reduce(1, Math::max);
        List<String> points = new ArrayList<>();
        for (int i = 0; i < BUCKETS; i++) {
            double height = rates[i] / maxRate * (CHART_HEIGHT - 20);
            points.add(point(lengthNanos * i / BUCKETS, WRITES_TOP + CHART_HEIGHT - height));
        }
        drawChart(WRITES_TOP, "writes", Formats.number(Math.round(maxRate)) + " /s", "var(--write)", points);
    }

    private int bucket(long nanos) {
        return Math.clamp(nanos * BUCKETS / lengthNanos, 0, BUCKETS - 1);
    }

    private String point(long atNanos, double y) {
        return String.format(Locale.ROOT, "%.1f,%.1f", axis.x(atNanos), y);
    }

    private void drawChart(double top, String name, String maxLabel, String stroke, List<String> points) {
        svg.add(
                "<text x=\"%.0f\" y=\"%.1f\" text-anchor=\"end\">%s</text>",
                TimeAxis.LEFT - 10, top + CHART_HEIGHT / 2, name);
        svg.add(
                "<text x=\"%.0f\" y=\"%.1f\" text-anchor=\"end\" font-size=\"11\">up to %s</text>",
                TimeAxis.LEFT - 10, top + CHART_HEIGHT / 2 + 16, maxLabel);
        svg.add(
                "<polyline fill=\"none\" stroke=\"" + stroke + "\" stroke-width=\"1.5\" points=\"%s\"/>",
                String.join(" ", points));
        svg.add(
                "<line x1=\"%.0f\" x2=\"%.0f\" y1=\"%.1f\" y2=\"%.1f\" stroke=\"var(--line)\"/>",
                TimeAxis.LEFT, TimeAxis.RIGHT, top + CHART_HEIGHT, top + CHART_HEIGHT);
    }
}
