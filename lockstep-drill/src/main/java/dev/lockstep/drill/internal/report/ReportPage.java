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

/** The page of a report, put together part by part: one HTML file that needs no network. */
public final class ReportPage {

    private static final int EVIDENCE_SHOWN = 8;

    /** The markup for each placeholder of report.html, which has its name in double braces. */
    private final Map<String, Object> parts = new LinkedHashMap<>();

    private final Markup tiles = new Markup();
    private final Markup legend = new Markup();
    private final Markup evidence = new Markup();
    private final Markup settings = new Markup();

    /**
     * @param lead what follows the headline
     * @param about the servers and the load, in one line
     */
    public ReportPage(Verdict verdict, String headline, String lead, String about) {
        parts.put("style", resource("report.css"));
        parts.putAll(Map.of("tiles", tiles, "legend", legend, "evidence", evidence, "settings", settings));
        text("title", verdict.kind() + ": " + headline);
        text("verdict", verdict.kind().name());
        text("headline", headline);
        text("lead", lead);
        text("about", about);
        text("footer", "Written by lockstep drill. This page is one file and asks nothing of any network.");
    }

    private void text(String placeholder, String text) {
        parts.put(placeholder, Markup.escaped(text));
    }

    /** Adds a tile with one figure for each column of the table. */
    public <T> void tile(String title, ResultTable<T> table, Function<T, String> figure) {
        tile(title, table.names(), table.cells(figure));
    }

    /** Adds a tile of named figures under a title. The first figure is highlighted. */
    public void tile(String title, List<String> names, List<String> figures) {
        tiles.add("<div class=\"tile\"><h3>%s</h3><dl>", title);
        for (int i = 0; i < names.size(); i++) {
            String main = i == 0 ? " class=\"main\"" : "";
            tiles.add("<dt" + main + ">%s</dt><dd" + main + ">%s</dd>", names.get(i), figures.get(i));
        }
        tiles.add("</dl></div>");
    }

    /** Shows a {@link TimelinePicture} with its script, its legend and its table of faults. */
    public void timeline(String picture, List<FaultWindow> faults) {
        picture(picture, faults(faults));
        parts.put("readout", "\n<p id=\"readout\">Point at the picture to read it.</p>\n");
        parts.put("script", "<script>\n" + resource("report.js") + "</script>\n");
        for (NodeLane.State state : NodeLane.State.values()) {
            colour(TimelinePicture.fill(state), TimelinePicture.word(state));
        }
        colour("var(--write)", "writes");
        colour("var(--read)", "reads");
        colour("var(--fault-fill)", "fault");
        colour("var(--settle-fill)", "healed, not yet whole");
    }

    /** Shows a picture that has no script, and the rows of its table of faults. */
    public void picture(String svg, String faultRows) {
        parts.putAll(Map.of("timeline", svg, "faults", faultRows, "readout", "", "script", ""));
    }

    /** Adds one colour and its meaning to the picture's legend. */
    public void colour(String fill, String meaning) {
        legend.add("<span><i style=\"background:" + fill + "\"></i>%s</span>", meaning);
    }

    /** Shows the rows of the table of results, and below it what each verdict means. */
    public void results(String rows, String meaning) {
        parts.put("table", rows);
        text("meaning", meaning);
    }

    /** Adds a list of evidence. The note stands beside the title, and may be empty. */
    public void evidence(String title, String note, List<String> lines) {
        details("<details open>", title, note, lines);
    }

    /** As {@link #evidence}, but the reader must click to see the list. */
    public void foldedEvidence(String title, String note, List<String> lines) {
        details("<details>", title, note, lines);
    }

    /** Adds the first occurrences of a broken promise to the evidence, and says how many there are. */
    public void finding(String title, List<String> occurrences, long judged, boolean folded) {
        int count = occurrences.size();
        List<String> lines = new ArrayList<>(occurrences.subList(0, Math.min(count, EVIDENCE_SHOWN)));
        if (count > EVIDENCE_SHOWN) {
            lines.add("and " + Words.number(count - EVIDENCE_SHOWN) + " more");
        }
        if (count > 0) {
            String note = Words.number(count) + " of " + Words.number(judged) + " judged";
            details(folded ? "<details>" : "<details open>", title, note, lines);
        }
    }

    private void details(String tag, String title, String note, List<String> lines) {
        evidence.add(tag + "<summary>%s <span>%s</span></summary>", title, note);
        if (!lines.isEmpty()) {
            evidence.add("<ul>");
            lines.forEach(line -> evidence.add("<li>%s</li>", line));
            evidence.add("</ul>");
        }
        evidence.add("</details>");
    }

    /** Shows the command line that repeats the drill, and how exactly it does so. */
    public void repeat(String command, String howExactly) {
        text("command", command);
        text("repeat", howExactly);
    }

    /** Adds a column of settings. */
    public void settings(String title, List<String> lines) {
        settings.add("<div><h3>%s</h3><ul>", title);
        lines.forEach(line -> settings.add("<li><code>%s</code></li>", line));
        settings.add("</ul></div>");
    }

    /** The whole page, with so many columns of settings side by side. */
    public String html(int columns) {
        text("columns", String.valueOf(columns));
        if (evidence.toString().isEmpty()) {
            evidence("Nothing to show", "", List.of());
        }
        String page = resource("report.html");
        for (Map.Entry<String, Object> part : parts.entrySet()) {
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
    private static String faults(List<FaultWindow> faults) {
        Markup rows = new Markup();
        rows.add("<tr><th></th><th>fault</th><th>began</th><th>healed</th><th>deployment whole again</th></tr>");
        for (int i = 0; i < faults.size(); i++) {
            FaultWindow fault = faults.get(i);
            rows.add(
                    "<tr><td><span class=\"n\">%d</span></td><td>%s<small>%s</small></td><td>%s</td><td>%s</td><td>%s</td></tr>",
                    i + 1,
                    fault.text(),
                    fault.kind().id(),
                    Words.at(fault.fromNanos()),
                    Words.at(fault.healedNanos()),
                    Words.at(fault.settledNanos()));
        }
        return rows.toString();
    }

    /** Reads a resource from the jar. */
    public static String resource(String name) {
        try (InputStream in = Objects.requireNonNull(ReportPage.class.getResourceAsStream(name))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
