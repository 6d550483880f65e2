package dev.lockstep.drill;

import dev.lockstep.drill.internal.client.ClientTable;
import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.report.FaultLabels;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.drill.internal.report.Headline;
import dev.lockstep.drill.internal.report.Markup;
import dev.lockstep.drill.internal.report.ReportPage;
import dev.lockstep.drill.internal.report.TimeAxis;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;

/**
 * Renders the result of a drill as a standalone SVG, for a README or an incident record.
 *
 * <p>Each client has two lanes (horizontal bars along the time axis), for writes and for reads, with three statistics below. The lanes show
 * gaps without a successful call (CSS class {@code none}), and reads that missed the client's own writes ({@code old}). Vertical lines show
 * the faults.
 *
 * <p>The SVG has no scripts or fonts, and has light and dark themes. Small screens hide the elements of the CSS class {@code wide}.
 */
public final class DrillPicture {
    private static final double WIDTH = 800;
    private static final double MARGIN = 26;
    private static final double LEFT = 204;
    private static final double RIGHT = WIDTH - MARGIN;
    private static final double HEADER_HEIGHT = 89;
    private static final double LABEL_HEIGHT = 17;
    private static final double LANE_HEIGHT = 17;
    private static final double LANE_GAP = 4;
    private static final double BOTH_LANES_HEIGHT = 2 * LANE_HEIGHT + LANE_GAP;
    private static final double CLIENT_HEIGHT = 94;

    /** A longer name of a client takes two lines. */
    private static final int MAX_NAME_LENGTH = 14;

    /** The shortest gap that is drawn, in time buckets of {@link Throughput}. Shorter gaps are noise. */
    private static final int MIN_GAP_BUCKETS = 2;

    /**
     * One statistic of one client.
     *
     * @param markerClass the CSS class with which the lanes show it; empty if they do not
     */
    private record Statistic(String markerClass, String number, String caption) {}

    private final DrillResult result;
    private final Markup svg = new Markup();
    private final TimeAxis axis;
    private final FaultLabels labels;
    private final double top;
    private final double bottom;

    private DrillPicture(DrillResult result) {
        this.result = result;
        this.axis = new TimeAxis(svg, result.lengthNanos(), 0, LEFT, RIGHT);
        this.labels = new FaultLabels(result.faults(), DrillPicture::shortName, axis, RIGHT);
        this.top = HEADER_HEIGHT + labels.lineCount() * LABEL_HEIGHT;
        this.bottom = top + result.clients().size() * CLIENT_HEIGHT;
    }

    public static String svg(DrillResult result) {
        return new DrillPicture(result).draw();
    }

    /**
     * Writes the picture, replacing an older file.
     *
     * @throws UncheckedIOException if it cannot be written
     */
    public static void write(DrillResult result, Path file) {
        ReportPage.write(svg(result), file);
    }

    private static String shortName(FaultWindow fault) {
        return FaultTable.of(fault.kind()).shortName();
    }

    private static String formatSeconds(long nanos) {
        return String.format(Locale.ROOT, "%.1f s", nanos / 1e9);
    }

    private static List<Statistic> statistics(ClientResult client) {
        int stale = ClientTable.violationCount(client, Anomaly.OWN_WRITE_NOT_READ);
        long failed = client.figures().callsFailed();
        return List.of(
                new Statistic("old", Formats.number(stale), stale == 1 ? "stale read" : "stale reads"),
                new Statistic("none", formatSeconds(client.figures().writes().stall()), "write outage"),
                new Statistic("", Formats.number(failed), failed == 1 ? "failed call" : "failed calls"));
    }

    private String draw() {
        double height = bottom + 22;
        svg.add(
                "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %.0f %.0f\" width=\"%.0f\" height=\"%.0f\""
                        + " role=\"img\" aria-labelledby=\"title desc\">",
                WIDTH, height, WIDTH, height);
        svg.add("<title id=\"title\">%s</title>", Headline.of(result));
        svg.add("<desc id=\"desc\">%s</desc>", description());
        svg.add("<style>\n" + ReportPage.readResource("picture.css") + "</style>");
        svg.add(
                "<rect class=\"card\" x=\"0.5\" y=\"0.5\" width=\"%.0f\" height=\"%.0f\" rx=\"10\"/>",
                WIDTH - 1, height - 1);
        drawHeader();
        for (int i = 0; i < result.clients().size(); i++) {
            drawClient(result.clients().get(i), top + i * CLIENT_HEIGHT);
        }
        labels.all().forEach(this::drawFaultLine);
        labels.all().forEach(this::drawFaultName);
        List<Integer> tickSeconds = axis.tickSeconds();
        for (int i = 0; i < tickSeconds.size(); i++) {
            svg.add(
                    "<text class=\"" + (i % 2 == 0 ? "" : "wide") + "\" x=\"%.1f\" y=\"%.1f\" text-anchor=\"middle\">"
                            + "%d s</text>",
                    axis.x(tickSeconds.get(i) * 1_000_000_000L),
                    bottom,
                    tickSeconds.get(i));
        }
        return svg.add("</svg>").toString();
    }

    /** The picture's text alternative. */
    private String description() {
        String faults = result.faults().stream()
                .map(fault -> shortName(fault) + " at " + formatSeconds(fault.fromNanos()))
                .collect(Collectors.joining(", "));
        String clients = result.clients().stream()
                .map(client -> client.name() + ": "
                        + statistics(client).stream()
                                .map(figure -> figure.number() + " " + figure.caption())
                                .collect(Collectors.joining(", ")))
                .collect(Collectors.joining(". "));
        return (faults.isEmpty() ? "" : "Faults: " + faults + ". ") + clients + ".";
    }

    private void drawHeader() {
        String verdict = Headline.verdictPhrase(result);
        svg.add(
                "<text class=\"head\" x=\"%.0f\" y=\"37\">%s<tspan class=\"wide\">%s</tspan></text>",
                MARGIN, verdict, Headline.of(result).substring(verdict.length()));
        svg.add(
                "<text class=\"wide\" x=\"%.0f\" y=\"59\">%s</text>",
                MARGIN, "All clients share the same servers. A read is stale if it misses the client's own write.");
    }

    /** Draws a line from below the fault's name through the rows of every client. */
    private void drawFaultLine(FaultLabels.Label label) {
        double x = axis.x(label.fault().fromNanos());
        for (int i = 0; i < result.clients().size(); i++) {
            double clientTop = top + i * CLIENT_HEIGHT;
            svg.add(
                    "<path class=\"fault " + visibilityClass(label) + "\" d=\"M%.1f %.1fV%.1f\"/>",
                    x,
                    i == 0 ? baseline(label) + 4 : clientTop - 8,
                    clientTop + BOTH_LANES_HEIGHT + 4);
        }
    }

    /** Draws the fault's name on a background that hides the lines of the names above it. */
    private void drawFaultName(FaultLabels.Label label) {
        double y = baseline(label);
        svg.add(
                "<rect class=\"ground " + visibilityClass(label)
                        + "\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.0f\"/>",
                label.x(),
                y - 12,
                label.end() - label.x(),
                LABEL_HEIGHT);
        svg.add(
                "<text class=\"" + visibilityClass(label) + "\" x=\"%.1f\" y=\"%.1f\">%s</text>",
                label.x(),
                y,
                label.text());
    }

    private double baseline(FaultLabels.Label label) {
        return top - 13 - label.line() * LABEL_HEIGHT;
    }

    /** Small screens use a larger font, so they hide a label that does not fit in that font. */
    private static String visibilityClass(FaultLabels.Label label) {
        return label.fitsLarge() ? "" : "wide";
    }

    private void drawClient(ClientResult client, double y) {
        Throughput calls = client.throughput();
        String[] lines = client.name().split(" ", client.name().length() > MAX_NAME_LENGTH ? 2 : 1);
        for (int i = 0; i < lines.length; i++) {
            svg.add(
                    "<text class=\"name\" x=\"%.0f\" y=\"%.1f\">%s</text>",
                    MARGIN, y + 14 + i * (LANE_HEIGHT + LANE_GAP), lines[i]);
        }
        drawLane("write", "writes", y, calls, calls.writes());
        drawLane("read", "reads", y + LANE_HEIGHT + LANE_GAP, calls, calls.reads());
        // Draw a vertical stroke for each stale read. Reads at the same x position share one stroke.
        String staleReadPath = client.findings().stream()
                .filter(finding -> finding.anomaly() == Anomaly.OWN_WRITE_NOT_READ)
                .flatMap(finding -> finding.violations().stream())
                .map(read -> String.format(
                        Locale.ROOT,
                        "M%.0f %.0fv%.0f",
                        axis.x(read.atNanos()),
                        y + LANE_HEIGHT + LANE_GAP,
                        LANE_HEIGHT))
                .distinct()
                .collect(Collectors.joining());
        svg.add("<path class=\"old\" d=\"%s\"/>", staleReadPath);
        List<Statistic> statistics = statistics(client);
        for (int i = 0; i < statistics.size(); i++) {
            drawStatistic(statistics.get(i), i, y + BOTH_LANES_HEIGHT + 23);
        }
    }

    /** Draws when these calls succeeded, and the gaps in which none did. */
    private void drawLane(String cssClass, String name, double y, Throughput calls, List<Integer> succeeded) {
        svg.add("<text class=\"wide\" x=\"%.1f\" y=\"%.1f\" text-anchor=\"end\">%s</text>", LEFT - 10, y + 13, name);
        drawRect(cssClass, LEFT, RIGHT, y);
        IntPredicate isEmptyBucket = i -> i < succeeded.size() && succeeded.get(i) == 0;
        int gapStart = 0;
        for (int i = 0; i <= succeeded.size(); i++) {
            if (!isEmptyBucket.test(i)) {
                if (i - gapStart >= MIN_GAP_BUCKETS) {
                    drawRect("none", axis.x(gapStart * calls.bucketNanos()), axis.x(i * calls.bucketNanos()), y);
                }
                gapStart = i + 1;
            }
        }
    }

    private void drawRect(String cssClass, double from, double to, double y) {
        svg.add(
                "<rect class=\"" + cssClass + "\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.0f\"/>",
                from,
                y,
                to - from,
                LANE_HEIGHT);
    }

    private void drawStatistic(Statistic figure, int column, double y) {
        double x = LEFT + column * (RIGHT - LEFT) / 3;
        svg.add("<g class=\"column" + column + "\">");
        if (!figure.markerClass().isEmpty()) {
            svg.add("<path class=\"" + figure.markerClass() + " key\" d=\"M%.1f %.1fv12\"/>", x + 2.5, y - 12);
            x += 11;
        }
        svg.add(
                "<text x=\"%.1f\" y=\"%.1f\"><tspan class=\"figure\">%s</tspan> %s</text></g>",
                x, y, figure.number(), figure.caption());
    }
}
