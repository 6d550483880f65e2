package dev.lockstep.drill.internal.report;

import dev.lockstep.drill.DatabaseResult;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.NodeLane;
import dev.lockstep.drill.Throughput;
import dev.lockstep.drill.Verdict;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/**
 * Renders the timeline of a drill as one SVG. Each Redis node has a <em>lane</em>: a horizontal bar that shows its states. Below the lanes,
 * each client or cache has a chart of its calls per time bucket. Faults are vertical bands with a numbered badge.
 *
 * <p>The {@code data-} attributes and the cursor line {@code hair} are for the report's script, which shows the values under the pointer.
 */
public final class TimelinePicture {
    private static final double LANES_TOP = 40;
    private static final double FAULT_BANDS_TOP = 30;
    private static final double LANE_HEIGHT = 24;
    private static final double CHART_HEIGHT = 118;
    private static final double CHART_GAP = 46;
    private static final int MAX_NAME_LENGTH = 14;
    private static final double LINE_HEIGHT = 15;

    /** The calls of one client or cache over time. */
    record Chart(String name, Verdict.Kind verdict, Throughput calls) {}

    private final List<FaultWindow> faults;
    private final List<NodeLane> nodes;
    private final List<Chart> charts;
    private final long lengthNanos;
    private final Markup svg = new Markup();
    private final double chartsTop;
    private final double bottom;
    private final TimeAxis axis;

    private TimelinePicture(List<FaultWindow> faults, List<NodeLane> nodes, List<Chart> charts, long lengthNanos) {
        this.faults = faults;
        this.nodes = nodes;
        this.charts = charts;
        this.lengthNanos = lengthNanos;
        this.chartsTop = LANES_TOP + nodes.size() * LANE_HEIGHT + 30;
        this.bottom = chartsTop + charts.size() * (CHART_HEIGHT + CHART_GAP) - 8;
        this.axis = new TimeAxis(svg, lengthNanos, bottom);
    }

    public static String render(DrillResult result) {
        List<Chart> charts = result.clients().stream()
                .map(client -> new Chart(client.name(), client.verdict().kind(), client.throughput()))
                .toList();
        return new TimelinePicture(result.faults(), result.nodes(), charts, result.lengthNanos()).draw();
    }

    public static String render(DatabaseResult result) {
        List<Chart> charts = result.caches().stream()
                .map(cache -> new Chart(cache.name(), cache.verdict().kind(), cache.throughput()))
                .toList();
        return new TimelinePicture(result.faults(), result.nodes(), charts, result.lengthNanos()).draw();
    }

    private String draw() {
        svg.add(
                "<svg id=\"timeline\" viewBox=\"0 0 %.0f %.0f\" role=\"img\" aria-label=\"Timeline of the drill\""
                        + " data-left=\"%.0f\" data-right=\"%.0f\" data-length=\"%.0f\" data-bucket=\"%d\" font-size=\"12.5\">",
                TimeAxis.WIDTH, bottom + 26, TimeAxis.LEFT, TimeAxis.RIGHT, lengthNanos / 1e6, bucketMillis());
        svg.add("<defs><pattern id=\"hatch\" width=\"6\" height=\"6\" patternUnits=\"userSpaceOnUse\""
                + " patternTransform=\"rotate(45)\"><line x1=\"0\" y1=\"0\" x2=\"0\" y2=\"6\" stroke=\"var(--card)\""
                + " stroke-width=\"2.4\" stroke-opacity=\".55\"/></pattern></defs>");
        axis.draw();
        drawFaults();
        for (int i = 0; i < nodes.size(); i++) {
            drawLane(nodes.get(i), LANES_TOP + i * LANE_HEIGHT);
        }
        int peak = maxCallsPerBucket();
        for (int i = 0; i < charts.size(); i++) {
            drawChart(charts.get(i), chartsTop + i * (CHART_HEIGHT + CHART_GAP), peak);
        }
        svg.add(
                "<line id=\"hair\" y1=\"30\" y2=\"%.0f\" stroke=\"var(--soft)\" style=\"display:none\"/></svg>",
                bottom);
        return svg.toString();
    }

    private long bucketMillis() {
        return charts.getFirst().calls().bucketNanos() / 1_000_000;
    }

    private void drawFaults() {
        for (int i = 0; i < faults.size(); i++) {
            FaultWindow fault = faults.get(i);
            double fromX = axis.x(fault.fromNanos());
            svg.add("<g><title>%s</title>", fault.text());
            axis.drawFault(FAULT_BANDS_TOP, fault.fromNanos(), fault.healedNanos(), fault.settledNanos());
            svg.add(
                    "<line x1=\"%.1f\" x2=\"%.1f\" y1=\"22\" y2=\"%.1f\" stroke=\"var(--fault)\" stroke-width=\"1.2\"/>",
                    fromX, fromX, bottom);
            double badgeX = axis.drawBadge(fromX, i + 1);
            svg.add("</g>");
            drawFaultLabel(i, badgeX);
        }
    }

    /** Draws the fault's description, if the next badge leaves room for it. */
    private void drawFaultLabel(int index, double badgeX) {
        FaultWindow fault = faults.get(index);
        double nextX = index + 1 < faults.size() ? axis.x(faults.get(index + 1).fromNanos()) : TimeAxis.RIGHT;
        // Estimate the label's width at 6.1 px per character, plus room for the badges.
        if (nextX - badgeX > 26 + fault.text().length() * 6.1) {
            svg.add("<text x=\"%.1f\" y=\"17\">%s</text>", badgeX + 14, fault.text());
        }
    }

    /** Draws one node's states as a horizontal bar: thin while the node is down, and hatched while it is in an abnormal state. */
    private void drawLane(NodeLane lane, double y) {
        svg.add("<text x=\"%.0f\" y=\"%.1f\" text-anchor=\"end\">%s</text>", TimeAxis.LEFT - 12, y + 15, lane.name());
        for (NodeLane.Span span : lane.spans()) {
            double fromX = axis.x(span.fromNanos());
            double width = Math.max(0.8, axis.x(span.toNanos()) - fromX);
            boolean down = span.state() == NodeLane.State.DOWN;
            svg.add(
                    "<rect x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\" rx=\"2.5\" fill=\"" + fill(span.state())
                            + "\" data-lane=\"%s\" data-from=\"%.0f\" data-to=\"%.0f\"><title>%s</title></rect>",
                    fromX,
                    down ? y + 9.5 : y + 3,
                    width,
                    down ? 3.0 : 16.0,
                    lane.name() + " " + stateLabel(span.state()),
                    span.fromNanos() / 1e6,
                    span.toNanos() / 1e6,
                    lane.name() + ": " + stateLabel(span.state()) + ", " + Formats.timestamp(span.fromNanos()) + " to "
                            + Formats.timestamp(span.toNanos()));
            if (span.state() == NodeLane.State.CATCHING_UP
                    || span.state() == NodeLane.State.OUSTED
                    || span.state() == NodeLane.State.SILENT) {
                svg.add(
                        "<rect x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"16\" rx=\"2.5\" fill=\"url(#hatch)\""
                                + " pointer-events=\"none\"/>",
                        fromX, y + 3, width);
            }
        }
    }

    static String fill(NodeLane.State state) {
        return switch (state) {
            case PRIMARY -> "var(--primary)";
            case OUSTED -> "var(--ousted)";
            case REPLICA -> "var(--replica)";
            case CATCHING_UP -> "var(--catching)";
            case SILENT -> "var(--silent)";
            case DOWN -> "var(--down)";
        };
    }

    static String stateLabel(NodeLane.State state) {
        return switch (state) {
            case PRIMARY -> "primary";
            case OUSTED -> "deposed primary";
            case REPLICA -> "replica";
            case CATCHING_UP -> "catching up";
            case SILENT -> "silent";
            case DOWN -> "down";
        };
    }

    /** The most calls in a bucket of any chart, so that all have the same scale; at least 1. */
    private int maxCallsPerBucket() {
        int peak = 1;
        for (Chart chart : charts) {
            Throughput calls = chart.calls();
            for (int i = 0; i < calls.reads().size(); i++) {
                peak = Math.max(peak, calls.reads().get(i) + calls.writes().get(i));
            }
        }
        return peak;
    }

    private void drawChart(Chart chart, double top, int peak) {
        Throughput calls = chart.calls();
        double bottom = top + CHART_HEIGHT;
        double scale = (CHART_HEIGHT - 22) / peak;
        svg.add(
                "<g data-name=\"%s\" data-reads=\"%s\" data-writes=\"%s\" data-failed=\"%s\" data-violations=\"%s\">",
                chart.name(),
                commaSeparated(calls.reads()),
                commaSeparated(calls.writes()),
                commaSeparated(calls.callsFailed()),
                commaSeparated(calls.violations()));
        List<String> name = wrapName(chart.name());
        for (int i = 0; i < name.size(); i++) {
            svg.add(
                    "<text x=\"%.0f\" y=\"%.1f\" text-anchor=\"end\" font-weight=\"650\" style=\"fill:var(--ink)\">%s</text>",
                    TimeAxis.LEFT - 12, top + 16 + i * LINE_HEIGHT, name.get(i));
        }
        double extraNameHeight = (name.size() - 1) * LINE_HEIGHT;
        String verdict = chart.verdict().name();
        svg.add(
                "<text x=\"%.0f\" y=\"%.1f\" text-anchor=\"end\" font-size=\"11.5\" font-weight=\"700\" style=\"fill:var("
                        + colour(chart.verdict()) + ")\">%s</text>",
                TimeAxis.LEFT - 12,
                top + 33 + extraNameHeight,
                verdict);
        svg.add(
                "<text x=\"%.0f\" y=\"%.1f\" text-anchor=\"end\" font-size=\"11\">%s</text>",
                TimeAxis.LEFT - 12,
                bottom - scale * peak + 4 + 22 + extraNameHeight,
                Formats.number(peak * 1_000L / bucketMillis()) + "/s");
        // Stack the areas: draw the total in the colour of reads, and then the writes over it.
        drawArea(calls.writes(), calls.reads(), bottom, scale, "var(--read)");
        drawArea(calls.writes(), List.of(), bottom, scale, "var(--write)");
        svg.add(
                "<line x1=\"%.0f\" x2=\"%.0f\" y1=\"%.1f\" y2=\"%.1f\" stroke=\"var(--faint)\" stroke-opacity=\".6\"/>",
                TimeAxis.LEFT, TimeAxis.RIGHT, bottom, bottom);
        drawMarkers(calls, top, bottom);
        svg.add("</g>");
    }

    /** Splits a long name into two lines. */
    private static List<String> wrapName(String name) {
        int end = name.length() <= MAX_NAME_LENGTH ? -1 : name.lastIndexOf(' ', MAX_NAME_LENGTH);
        return end < 0 ? List.of(name) : List.of(name.substring(0, end), name.substring(end + 1));
    }

    private static String colour(Verdict.Kind kind) {
        return switch (kind) {
            case VALID -> "--good";
            case INVALID -> "--bad";
            case UNKNOWN -> "--unknown";
        };
    }

    private static String commaSeparated(List<Integer> numbers) {
        return numbers.stream().map(String::valueOf).collect(Collectors.joining(","));
    }

    /** Draws calls over time as steps, so that the curve drops to zero exactly where a stall begins and rises where it ends. */
    private void drawArea(List<Integer> lower, List<Integer> upper, double bottom, double scale, String fill) {
        StringBuilder path = new StringBuilder();
        long bucketNanos = bucketMillis() * 1_000_000;
        for (int i = 0; i < lower.size(); i++) {
            double y = bottom - scale * (lower.get(i) + (upper.isEmpty() ? 0 : upper.get(i)));
            double fromX = axis.x(i * bucketNanos);
            if (i == 0) {
                path.append(String.format(Locale.ROOT, "M%.1f %s", fromX, bottom));
            }
            path.append(String.format(Locale.ROOT, "L%.1f %.1fL%.1f %.1f", fromX, y, axis.x((i + 1) * bucketNanos), y));
        }
        svg.add("<path d=\"%s L%.1f %.1fZ\" fill=\"" + fill + "\"/>", path.toString(), TimeAxis.RIGHT, bottom);
    }

    /** Draws violations above the chart. Below the axis, draws failed calls, and writes that replicas did not confirm in time. */
    private void drawMarkers(Throughput calls, double top, double bottom) {
        long bucketNanos = bucketMillis() * 1_000_000;
        double width = axis.x(bucketNanos) - TimeAxis.LEFT;
        List<Integer> failures = calls.callsFailed();
        for (int i = 0; i < failures.size(); i++) {
            double x = axis.x(i * bucketNanos);
            double depth = drawBar(x, width, bottom + 1, failures.get(i), "var(--bad)", "failed calls");
            drawBar(
                    x,
                    width,
                    bottom + 1 + depth,
                    calls.unconfirmed().get(i),
                    "var(--catching)",
                    Formats.UNCONFIRMED_LABEL);
            int violations = calls.violations().get(i);
            if (violations > 0) {
                // Draw a diamond that grows with the number of violations.
                double middle = axis.x(i * bucketNanos + bucketNanos / 2);
                double size = Math.min(7, 2.6 + Math.sqrt(violations) * 0.5);
                svg.add(
                        "<path d=\"M%.1f %.1fl%.1f %.1fl-%.1f %.1fl-%.1f -%.1fz\""
                                + " fill=\"var(--bad)\"><title>violations: %d</title></path>",
                        middle, top + 8 - size, size, size, size, size, size, size, violations);
            }
        }
    }

    /** Draws a bar below the axis that grows with the count, and returns its height. */
    private double drawBar(double x, double width, double top, int count, String fill, String tooltip) {
        if (count == 0) {
            return 0;
        }
        double height = 2 + Math.min(14, 2.2 * Math.sqrt(count));
        svg.add(
                "<rect x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\" fill=\"" + fill
                        + "\" fill-opacity=\".65\"><title>%d %s</title></rect>",
                x,
                top,
                Math.max(1.5, width - 0.5),
                height,
                count,
                tooltip);
        return height;
    }
}
