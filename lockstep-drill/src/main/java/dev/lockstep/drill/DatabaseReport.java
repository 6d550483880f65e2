package dev.lockstep.drill;

import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;

/** The report of one drill of caches beside a database: one HTML file that needs no network, readable in light and dark. */
public final class DatabaseReport {
    private static final int EVIDENCE_SHOWN = 8;
    private static final int COLUMNS = 3;

    private static final String MEANING =
            "VALID: the cache agreed with the database as it promises, and the drill saw enough to say so. INVALID: it did not,"
                    + " or writers did not come back at all; evidence below. UNKNOWN: nothing of that was seen, but not enough else either, or the cache may have"
                    + " kept its promise by refusing. \"never older\" promises that a read sees every commit that had ended"
                    + " before it began; \"soon equal\" that it does once the writer has told the cache, but not between a"
                    + " failover that has lost that and each pod's first reply from the new primary, and nothing if the writer dies before. The controls promise nothing: they are judged as \"never older\" is, for comparison.";

    private static final String REPEAT =
            "The seed decides the schedule of faults, and what each thread does one after the other. Servers and threads keep"
                    + " their own time, so two runs differ.";

    private static final Map<String, String> MEANINGS = Map.of(
            DatabaseResult.BACK,
            "The most after a fault of the database that came alone, or after which they were late. It should be under 2 s on an idle machine, and is no part of the verdict. Writers are back when each has"
                    + " finished two transactions and none stalls afterwards.",
            DatabaseResult.REFUSED,
            "Transactions that failed although those 2 s were over. No part of the verdict.",
            DatabaseResult.FROM_REPLICA,
            "The caller's own load went to a replica. Such a read is judged like all others.",
            DatabaseResult.EXCUSED,
            "Not among the old reads: an older release returned it, or \"soon equal\" counted it while its pod could reach only the replica.",
            DatabaseResult.ALLOWED,
            "Older than a commit that had ended before the read began, but the cache had not been told yet, a near cache's"
                    + " lease had not run out, or a failover had just lost the notification.",
            DatabaseResult.PART,
            "What the cache does before a commit and after it. Waits for locks of the application's rows are not in it.");

    private final DatabaseResult result;

    private DatabaseReport(DatabaseResult result) {
        this.result = result;
    }

    /** The whole page. */
    public static String html(DatabaseResult result) {
        return new DatabaseReport(result).page();
    }

    /**
     * Writes the page, replacing an older file.
     *
     * @throws UncheckedIOException if it cannot be written
     */
    public static void write(DatabaseResult result, Path file) {
        Page.write(html(result), file);
    }

    private String page() {
        return new Page(result.verdict(), result.headline())
                .text("lead", result.controls())
                .text("about", about())
                .markup("tiles", tiles())
                .timeline(TimelinePicture.of(result), marks(), result.faults())
                .markup("table", Page.table(names(), result.rows(), DatabaseReport::meaning))
                .text("meaning", MEANING)
                .markup("evidence", evidence())
                .text("command", result.settings().command())
                .text("repeat", REPEAT)
                .markup("settings", settings())
                .text("columns", String.valueOf(COLUMNS))
                .html();
    }

    private String about() {
        return result.servers().get(0) + " · " + result.servers().get(1) + " · "
                + result.settings().topology().id() + " · seed "
                + result.settings().seed() + " · "
                + (result.lengthNanos() + 500_000_000) / 1_000_000_000 + " s of load · "
                + result.caches().size() + " caches at once on the same servers, each with rows of its own";
    }

    private String tiles() {
        Markup tiles = new Markup();
        tile(tiles, Disagreement.OLD_READ);
        tile(tiles, Disagreement.LEFT_OLD);
        tile(
                tiles,
                "Reads from Redis, outside of faults",
                cache -> DatabaseResult.percent(cache.figures().calmHits()));
        tile(
                tiles,
                "Longest that a commit was held up",
                cache -> VerdictTable.millis(cache.figures().part().longest()));
        return tiles.toString();
    }

    private void tile(Markup tiles, Disagreement what) {
        String title = what.title().substring(0, 1).toUpperCase(Locale.ROOT)
                + what.title().substring(1);
        tile(tiles, title, cache -> VerdictTable.number(DatabaseResult.found(cache, what)));
    }

    private void tile(Markup tiles, String title, Function<CacheResult, String> figure) {
        Page.tile(tiles, title, names(), result.caches().stream().map(figure).toList());
    }

    private List<String> names() {
        return result.caches().stream().map(CacheResult::name).toList();
    }

    private static Markup marks() {
        Markup legend = new Markup();
        Page.colour(legend, "var(--bad)", "below the line: calls failed; above: cache and database disagreed");
        return legend;
    }

    private static String meaning(String title) {
        for (Disagreement what : Disagreement.values()) {
            if (what.title().equals(title)) {
                return what.meaning();
            }
        }
        return MEANINGS.getOrDefault(title, "");
    }

    private String evidence() {
        Markup text = new Markup();
        if (!result.outages().isEmpty()) {
            list(
                    text,
                    " open",
                    "Faults of the database",
                    "times count from the end of each",
                    result.outages().stream().map(DatabaseOutage::text).toList());
        }
        if (!result.podFaults().isEmpty()) {
            list(
                    text,
                    " open",
                    "Faults of single pods",
                    "",
                    result.podFaults().stream().map(PodFault::text).toList());
        }
        for (CacheResult cache : result.caches()) {
            if (cache.verdict().kind() == Verdict.Kind.UNKNOWN) {
                list(text, " open", cache.name(), "not known", cache.verdict().reasons());
            } else if (cache.verdict().kind() == Verdict.Kind.INVALID && !cache.isControl()) {
                list(text, " open", cache.name(), "broken", cache.verdict().reasons());
            }
            for (Disagreement.Finding finding : cache.findings()) {
                int count = finding.found().size();
                if (count > 0) {
                    List<String> lines = new ArrayList<>(finding.found().stream()
                            .limit(EVIDENCE_SHOWN)
                            .map(Disagreement.Occurrence::evidence)
                            .toList());
                    if (count > EVIDENCE_SHOWN) {
                        lines.add("and " + VerdictTable.number(count - EVIDENCE_SHOWN) + " more");
                    }
                    String judged =
                            VerdictTable.number(count) + " of " + VerdictTable.number(finding.judged()) + " judged";
                    list(
                            text,
                            cache.isControl() ? "" : " open",
                            cache.name() + ": " + finding.what().title(),
                            judged,
                            lines);
                }
            }
            if (cache.figures().failed() > 0) {
                list(
                        text,
                        "",
                        cache.name() + ": calls failed",
                        VerdictTable.number(cache.figures().failed()),
                        DatabaseResult.failures(cache.figures().failures()));
            }
            if (cache.verdict().kind() == Verdict.Kind.VALID) {
                list(text, " open", cache.name() + ": nothing to show", "", List.of());
            }
        }
        return text.toString();
    }

    private static void list(Markup text, String open, String title, String count, List<String> lines) {
        text.add("<details" + open + "><summary>%s <span>%s</span></summary>", title, count);
        if (!lines.isEmpty()) {
            text.add("<ul>");
            lines.forEach(line -> text.add("<li>%s</li>", line));
            text.add("</ul>");
        }
        text.add("</details>");
    }

    private String settings() {
        Markup text = new Markup();
        Page.list(text, "Servers", result.servers());
        Page.list(text, "Load", result.load());
        result.caches().forEach(cache -> Page.list(text, cache.name(), cache.settings()));
        return text.toString();
    }
}
