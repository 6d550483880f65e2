package dev.lockstep.drill.internal.report;

import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.NodeLane;
import dev.lockstep.drill.Verdict;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;

/**
 * Builds the report of a drill (a fault-injection test), a self-contained HTML page, by filling the placeholders of the template
 * report.html. The page has a verdict, <em>tiles</em> (boxes with key figures), a timeline, a result table, <em>evidence</em> (collapsible
 * lists of details), and the settings.
 */
public final class ReportPage {

    private static final int MAX_EVIDENCE_SHOWN = 8;

    /** The markup for each placeholder of report.html, which has its name in double braces. */
    private final Map<String, Object> markupByPlaceholder = new LinkedHashMap<>();

    private final Markup tiles = new Markup();
    private final Markup legend = new Markup();
    private final Markup evidence = new Markup();
    private final Markup settings = new Markup();

    /**
     * @param lead what follows the headline
     * @param about the servers and the load, in one line
     */
    public ReportPage(Verdict verdict, String headline, String lead, String about) {
        markupByPlaceholder.put("style", readResource("report.css"));
        markupByPlaceholder.putAll(
                Map.of("tiles", tiles, "legend", legend, "evidence", evidence, "settings", settings));
        setText("title", verdict.kind() + ": " + headline);
        setText("verdict", verdict.kind().name());
        setText("headline", headline);
        setText("lead", lead);
        setText("about", about);
        setText("footer", "Written by lockstep drill. This page is one file and asks nothing of any network.");
    }

    private void setText(String placeholder, String text) {
        markupByPlaceholder.put(placeholder, Markup.escape(text));
    }

    /** Adds a tile with one figure for each column of the table. */
    public <T> void addTile(String title, ResultTable<T> table, Function<T, String> figure) {
        addTile(title, table.columnNames(), table.cells(figure));
    }

    /** Adds a tile of named figures under a title. The first figure is highlighted. */
    public void addTile(String title, List<String> names, List<String> figures) {
        tiles.add("<div class=\"tile\"><h3>%s</h3><dl>", title);
        for (int i = 0; i < names.size(); i++) {
            String main = i == 0 ? " class=\"main\"" : "";
            tiles.add("<dt" + main + ">%s</dt><dd" + main + ">%s</dd>", names.get(i), figures.get(i));
        }
        tiles.add("</dl></div>");
    }

    /** Shows a {@link TimelinePicture} with its script, its legend and its table of faults. */
    public void setTimeline(String picture, List<FaultWindow> faults) {
        setPicture(picture, faultRows(faults));
        markupByPlaceholder.put("readout", "\n<p id=\"readout\">Point at the picture to read it.</p>\n");
        markupByPlaceholder.put("script", "<script>\n" + readResource("report.js") + "</script>\n");
        for (NodeLane.State state : NodeLane.State.values()) {
            addLegendEntry(TimelinePicture.fill(state), TimelinePicture.stateLabel(state));
        }
        addLegendEntry("var(--write)", "writes");
        addLegendEntry("var(--read)", "reads");
        addLegendEntry("var(--fault-fill)", "fault");
        addLegendEntry("var(--settle-fill)", "healed, not yet whole");
    }

    /** Shows a picture that has no script, and the rows of its table of faults. */
    public void setPicture(String svg, String faultRows) {
        markupByPlaceholder.putAll(Map.of("timeline", svg, "faults", faultRows, "readout", "", "script", ""));
    }

    /** Adds one colour and its meaning to the picture's legend. */
    public void addLegendEntry(String fill, String meaning) {
        legend.add("<span><i style=\"background:" + fill + "\"></i>%s</span>", meaning);
    }

    /** Shows the rows of the table of results, and below it what each verdict means. */
    public void setResults(String rows, String meaning) {
        markupByPlaceholder.put("table", rows);
        setText("meaning", meaning);
    }

    /** Adds a list of evidence. The note stands beside the title, and may be empty. */
    public void addEvidence(String title, String note, List<String> lines) {
        addDetails("<details open>", title, note, lines);
    }

    /** Like {@link #addEvidence}, but the list is collapsed until the reader clicks it. */
    public void addCollapsedEvidence(String title, String note, List<String> lines) {
        addDetails("<details>", title, note, lines);
    }

    /** Adds the first few violations of one guarantee to the evidence, with their total. Does nothing if there are none. */
    public void addFinding(String title, List<String> occurrences, long checkedCount, boolean folded) {
        int count = occurrences.size();
        List<String> lines = new ArrayList<>(occurrences.subList(0, Math.min(count, MAX_EVIDENCE_SHOWN)));
        if (count > MAX_EVIDENCE_SHOWN) {
            lines.add("and " + Formats.number(count - MAX_EVIDENCE_SHOWN) + " more");
        }
        if (count > 0) {
            String note = Formats.number(count) + " of " + Formats.number(checkedCount) + " judged";
            addDetails(folded ? "<details>" : "<details open>", title, note, lines);
        }
    }

    private void addDetails(String tag, String title, String note, List<String> lines) {
        evidence.add(tag + "<summary>%s <span>%s</span></summary>", title, note);
        if (!lines.isEmpty()) {
            evidence.add("<ul>");
            lines.forEach(line -> evidence.add("<li>%s</li>", line));
            evidence.add("</ul>");
        }
        evidence.add("</details>");
    }

    /** Shows the command line that repeats the drill, and a note on how reproducible the run is. */
    public void setRepeatCommand(String command, String reproducibilityNote) {
        setText("command", command);
        setText("repeat", reproducibilityNote);
    }

    /** Adds a column of settings. */
    public void addSettings(String title, List<String> lines) {
        settings.add("<div><h3>%s</h3><ul>", title);
        lines.forEach(line -> settings.add("<li><code>%s</code></li>", line));
        settings.add("</ul></div>");
    }

    /** Renders the page, with the given number of settings columns. */
    public String render(int columns) {
        setText("columns", String.valueOf(columns));
        if (evidence.toString().isEmpty()) {
            addEvidence("Nothing to show", "", List.of());
        }
        String page = readResource("report.html");
        for (Map.Entry<String, Object> part : markupByPlaceholder.entrySet()) {
            page = page.replace("{{" + part.getKey() + "}}", part.getValue().toString());
        }
        return page;
    }

    /**
     * Writes a page, replacing an older file.
     *
     * @throws UncheckedIOException if it cannot be written
     */
    public static void write(String html, Path file) {
        try {
            Files.writeString(file, html);
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot write " + file, e);
        }
    }

    /** The rows of a table of faults. */
    private static String faultRows(List<FaultWindow> faults) {
        Markup rows = new Markup();
        rows.add("<tr><th></th><th>fault</th><th>began</th><th>healed</th><th>deployment whole again</th></tr>");
        for (int i = 0; i < faults.size(); i++) {
            FaultWindow fault = faults.get(i);
            rows.add(
                    "<tr><td><span class=\"n\">%d</span></td><td>%s<small>%s</small></td><td>%s</td><td>%s</td><td>%s</td></tr>",
                    i + 1,
                    fault.text(),
                    fault.kind().id(),
                    Formats.timestamp(fault.fromNanos()),
                    Formats.timestamp(fault.healedNanos()),
                    Formats.timestamp(fault.settledNanos()));
        }
        return rows.toString();
    }

    /** Reads a resource from the jar. */
    public static String readResource(String name) {
        try (InputStream in = Objects.requireNonNull(ReportPage.class.getResourceAsStream(name))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
