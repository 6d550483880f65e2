package dev.lockstep.drill;

import dev.lockstep.drill.internal.client.ClientTable;
import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.report.FaultLabels;
import dev.lockstep.drill.internal.report.Headline;
import dev.lockstep.drill.internal.report.Markup;
import dev.lockstep.drill.internal.report.ReportPage;
import dev.lockstep.drill.internal.report.TimeAxis;
import dev.lockstep.drill.internal.report.Words;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;

/**
 * One drill as a picture that stands alone, for a README or the record of an incident: when each client could write, which reads
 * missed its own writes, and three figures. An SVG without scripts and fonts, readable in light and dark; small screens hide the
 * elements of the class {@code wide}.
 */
public final class DrillPicture {
    private static final double WIDTH = 800;
    private static final double MARGIN = 26;
    private static final double LEFT = 204;
    private static final double RIGHT = WIDTH - MARGIN;
    private static final double HEAD = 89;
    private static final double LABEL_LINE = 17;
    private static final double LANE = 17;
    private static final double GAP = 4;
    private static final double LANES = 2 * LANE + GAP;
    private static final double CLIENT = 94;

    /** A longer name of a client takes two lines. */
    private static final int MAX_NAME_LENGTH = 14;

    /** The shortest gap that is drawn, in buckets. A shorter time without a call means nothing. */
    private static final int SHORTEST_GAP = 2;

    /**
     * One figure of one client.
     *
     * @param mark how the lanes show it; empty if they do not
     */
    private record Figure(String mark, String number, String words) {}

    private final DrillResult result;
    private final Markup svg = new Markup();
    private final TimeAxis axis;
    private final FaultLabels labels;
    private final double top;
    private final double bottom;

    private DrillPicture(DrillResult result) {
        this.result = result;
        this.axis = new TimeAxis(svg, result.lengthNanos(), 0, LEFT, RIGHT);
        this.labels = new FaultLabels(result.faults(), DrillPicture::inShort, axis, RIGHT);
        this.top = HEAD + labels.lines() * LABEL_LINE;
        this.bottom = top + result.clients().size() * CLIENT;
    }

    /** The whole picture. */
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

    private static String inShort(FaultWindow fault) {
        return FaultTable.of(fault.kind()).inShort();
    }

    private static String seconds(long nanos) {
        return String.format(Locale.ROOT, "%.1f s", nanos / 1e9);
    }

    private static List<Figure> figures(ClientResult client) {
        int stale = ClientTable.count(client, Anomaly.OWN_WRITE_NOT_READ);
        long failed = client.figures().callsFailed();
        return List.of(
                new Figure("old", Words.number(stale), stale == 1 ? "stale read" : "stale reads"),
                new Figure("none", seconds(client.figures().writes().stall()), "without a write"),
                new Figure("", Words.number(failed), failed == 1 ? "call failed" : "calls failed"));
    }

    private String draw() {
        double height = bottom + 22;
        svg.add(
                "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %.0f %.0f\" width=\"%.0f\" height=\"%.0f\""
                        + " role=\"img\" aria-labelledby=\"title desc\">",
                WIDTH, height, WIDTH, height);
        svg.add("<title id=\"title\">%s</title>", Headline.of(result));
        svg.add("<desc id=\"desc\">%s</desc>", description());
        svg.add("<style>\n" + ReportPage.resource("picture.css") + "</style>");
        svg.add(
                "<rect class=\"card\" x=\"0.5\" y=\"0.5\" width=\"%.0f\" height=\"%.0f\" rx=\"10\"/>",
                WIDTH - 1, height - 1);
        head();
        for (int i = 0; i < result.clients().size(); i++) {
            client(result.clients().get(i), top + i * CLIENT);
        }
        labels.all().forEach(this::line);
        labels.all().forEach(this::name);
        List<Integer> seconds = axis.seconds();
        for (int i = 0; i < seconds.size(); i++) {
            svg.add(
                    "<text class=\"" + (i % 2 == 0 ? "" : "wide") + "\" x=\"%.1f\" y=\"%.1f\" text-anchor=\"middle\">"
                            + "%d s</text>",
                    axis.x(seconds.get(i) * 1_000_000_000L),
                    bottom,
                    seconds.get(i));
        }
        return svg.add("</svg>").toString();
    }

    /** The picture's text alternative. */
    private String description() {
        String faults = result.faults().stream()
                .map(fault -> inShort(fault) + " at " + seconds(fault.fromNanos()))
                .collect(Collectors.joining(", "));
        String clients = result.clients().stream()
                .map(client -> client.name() + ": "
                        + figures(client).stream()
                                .map(figure -> figure.number() + " " + figure.words())
                                .collect(Collectors.joining(", ")))
                .collect(Collectors.joining(". "));
        return (faults.isEmpty() ? "" : "Faults: " + faults + ". ") + clients + ".";
    }

    private void head() {
        String verdict = Headline.inShort(result);
        svg.add(
                "<text class=\"head\" x=\"%.0f\" y=\"37\">%s<tspan class=\"wide\">%s</tspan></text>",
                MARGIN, verdict, Headline.of(result).substring(verdict.length()));
        svg.add(
                "<text class=\"wide\" x=\"%.0f\" y=\"59\">%s</text>",
                MARGIN, "All clients at once, on the same servers. A stale read misses the client's own write.");
    }

    /** Draws a line from below the fault's name through the rows of every client. */
    private void line(FaultLabels.Label label) {
        double x = axis.x(label.fault().fromNanos());
        for (int i = 0; i < result.clients().size(); i++) {
            double client = top + i * CLIENT;
            svg.add(
                    "<path class=\"fault " + wide(label) + "\" d=\"M%.1f %.1fV%.1f\"/>",
                    x,
                    i == 0 ? baseline(label) + 4 : client - 8,
                    client + LANES + 4);
        }
    }

    /** Draws the fault's name on a background that hides the lines of the names above it. */
    private void name(FaultLabels.Label label) {
        double y = baseline(label);
        svg.add(
                "<rect class=\"ground " + wide(label) + "\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.0f\"/>",
                label.x(),
                y - 12,
                label.end() - label.x(),
                LABEL_LINE);
        svg.add("<text class=\"" + wide(label) + "\" x=\"%.1f\" y=\"%.1f\">%s</text>", label.x(), y, label.text());
    }

    private double baseline(FaultLabels.Label label) {
        return top - 13 - label.line() * LABEL_LINE;
    }

    private static String wide(FaultLabels.Label label) {
        return label.fitsLarge() ? "" : "wide";
    }

    private void client(ClientResult client, double y) {
        Throughput calls = client.throughput();
        String[] lines = client.name().split(" ", client.name().length() > MAX_NAME_LENGTH ? 2 : 1);
        for (int i = 0; i < lines.length; i++) {
            svg.add(
                    "<text class=\"name\" x=\"%.0f\" y=\"%.1f\">%s</text>",
                    MARGIN, y + 14 + i * (LANE + GAP), lines[i]);
        }
        lane("write", "writes", y, calls, calls.writes());
        lane("read", "reads", y + LANE + GAP, calls, calls.reads());
        // One line for each read, or for all in the same place.
        String stale = client.findings().stream()
                .filter(finding -> finding.anomaly() == Anomaly.OWN_WRITE_NOT_READ)
                .flatMap(finding -> finding.violations().stream())
                .map(read ->
                        String.format(Locale.ROOT, "M%.0f %.0fv%.0f", axis.x(read.atNanos()), y + LANE + GAP, LANE))
                .distinct()
                .collect(Collectors.joining());
        svg.add("<path class=\"old\" d=\"%s\"/>", stale);
        List<Figure> figures = figures(client);
        for (int i = 0; i < figures.size(); i++) {
            figure(figures.get(i), i, y + LANES + 23);
        }
    }

    /** Draws when these calls succeeded, and the gaps in which none did. */
    private void lane(String kind, String name, double y, Throughput calls, List<Integer> succeeded) {
        svg.add("<text class=\"wide\" x=\"%.1f\" y=\"%.1f\" text-anchor=\"end\">%s</text>", LEFT - 10, y + 13, name);
        rect(kind, LEFT, RIGHT, y);
        IntPredicate none = i -> i < succeeded.size() && succeeded.get(i) == 0;
        int from = 0;
        for (int i = 0; i <= succeeded.size(); i++) {
            if (!none.test(i)) {
                if (i - from >= SHORTEST_GAP) {
                    rect("none", axis.x(from * calls.bucketNanos()), axis.x(i * calls.bucketNanos()), y);
                }
                from = i + 1;
            }
        }
    }

    private void rect(String kind, double from, double to, double y) {
        svg.add(
                "<rect class=\"" + kind + "\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.0f\"/>",
                from,
                y,
                to - from,
                LANE);
    }

    private void figure(Figure figure, int column, double y) {
        double x = LEFT + column * (RIGHT - LEFT) / 3;
        svg.add("<g class=\"column" + column + "\">");
        if (!figure.mark().isEmpty()) {
            svg.add("<path class=\"" + figure.mark() + " key\" d=\"M%.1f %.1fv12\"/>", x + 2.5, y - 12);
            x += 11;
        }
        svg.add(
                "<text x=\"%.1f\" y=\"%.1f\"><tspan class=\"figure\">%s</tspan> %s</text></g>",
                x, y, figure.number(), figure.words());
    }
}
