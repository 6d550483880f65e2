package dev.lockstep.cli.operate;

import static dev.lockstep.topology.internal.ShellText.GUTTER;
import static org.jline.utils.AttributedStyle.BOLD;
import static org.jline.utils.AttributedStyle.CYAN;
import static org.jline.utils.AttributedStyle.DEFAULT;
import static org.jline.utils.AttributedStyle.RED;
import static org.jline.utils.AttributedStyle.YELLOW;

import dev.lockstep.doctor.BackupReport;
import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.NotChecked;
import dev.lockstep.doctor.Promises;
import dev.lockstep.doctor.Report;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.internal.Plural;
import dev.lockstep.topology.internal.ShellText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jline.utils.AttributedString;
import org.jline.utils.AttributedStringBuilder;
import org.jline.utils.AttributedStyle;

/**
 * Formats the report of {@code lockstep doctor}, and its {@code --explain}. Every line begins with {@code |}, which is a syntax error
 * in any shell. So pasting it runs nothing, and the text needs no quotes.
 */
final class DoctorSummary {

    static final String FAILOVER_FINISHING =
            "a failover is finishing, and the replicas are switching to the new primary";

    private static final int MAX_COLUMNS = 100;
    private static final int MIN_COLUMNS = 40;
    /** Leaves room for the last hint and the prompt on a screen of 24 lines. */
    private static final int MAX_LINES = 20;

    private static final int MAX_PROBLEMS = 3;
    private static final String INDENT = "  ";

    private final int columns;
    private final List<AttributedString> lines = new ArrayList<>();

    /** @param terminalColumns the terminal's width; 0 if unknown */
    DoctorSummary(int terminalColumns) {
        columns = terminalColumns <= 0 ? MAX_COLUMNS : Math.clamp(terminalColumns, MIN_COLUMNS, MAX_COLUMNS);
    }

    /** Wraps one line of another report behind the gutter. */
    static List<AttributedString> wrap(AttributedString line, int terminalColumns) {
        DoctorSummary summary = new DoctorSummary(terminalColumns);
        summary.paragraph("", INDENT + INDENT, line);
        return summary.lines();
    }

    List<AttributedString> lines() {
        return List.copyOf(lines);
    }

    DoctorSummary add(Report report) {
        List<Finding> findings = report.findings().stream()
                .filter(finding -> !finding.awaitsFailover())
                .toList();
        String totals = totals(report.servers(), findings);
        boolean fitsOneLine = GUTTER.length() + report.deployment().length() + 2 + totals.length() <= columns;
        blankLine().paragraph("", report.deployment(), BOLD, fitsOneLine ? "  " + totals : "");
        text("", fitsOneLine ? "" : totals);
        if (findings.size() < report.findings().size()
                && findings.stream().noneMatch(finding -> finding.code().equals("no-primary"))) {
            blankLine().text("", "NOTE: " + FAILOVER_FINISHING);
        }
        List<Finding> errors = withSeverity(findings, Severity.ERROR);
        addGrouped(errors);
        addWarnings(withSeverity(findings, Severity.WARN), !errors.isEmpty());
        addNotes(withSeverity(findings, Severity.NOTE));
        addNotChecked(report.notChecked());
        Promises.describe(report.unkeptPromises()).forEach(text -> blankLine().text("", text.toString()));
        return this;
    }

    DoctorSummary add(BackupReport backup) {
        blankLine().paragraph("", backup.summary(), BOLD, "");
        addGrouped(backup.findings());
        return this;
    }

    DoctorSummary addAccepted(List<AcceptedFindings.Entry> accepted) {
        if (!accepted.isEmpty()) {
            String codes = accepted.stream()
                    .map(each -> each.finding().code())
                    .distinct()
                    .collect(Collectors.joining(", "));
            blankLine().text("", "Accepted: " + codes);
        }
        return this;
    }

    DoctorSummary addHint() {
        return blankLine().text("", "Add --explain CODE for details, or --fix-script to print the fix commands.");
    }

    /** Adds the description of a check, and its findings in full. */
    DoctorSummary addExplanation(String code, String explanation, List<Finding> findings) {
        paragraph("", code, BOLD, "");
        paragraph(INDENT, INDENT, "", DEFAULT, explanation);
        for (Finding finding : findings) {
            blankLine().heading(finding);
            text(INDENT, "Risk: " + finding.matters());
            text(INDENT, "Fix: " + finding.fixSummary());
            finding.cure().lines().skip(1).forEach(this::step);
        }
        return this;
    }

    DoctorSummary addNote(String note) {
        return blankLine().text("", note);
    }

    /** Commands are not wrapped, so that they can be copied. */
    private void step(String line) {
        if (ShellText.isCommand(line) || ShellText.isDecision(line)) {
            String command = ShellText.isCommand(line) ? line : "# " + ShellText.commandOf(line);
            lines.add(new AttributedString(GUTTER + INDENT + INDENT + ShellText.oneLine(command)));
        } else {
            text(INDENT, line);
        }
    }

    private static List<Finding> withSeverity(List<Finding> findings, Severity severity) {
        return findings.stream()
                .filter(finding -> finding.severity() == severity)
                .toList();
    }

    /** Warnings lose their risk and fix if they would push errors off the screen. */
    private void addWarnings(List<Finding> warnings, boolean belowErrors) {
        int before = lines.size();
        addGrouped(warnings);
        if (belowErrors && !warnings.isEmpty() && lines.size() > MAX_LINES) {
            lines.subList(before, lines.size()).clear();
            blankLine();
            groupBy(warnings, Finding::code).forEach((code, same) -> {
                String others = same.size() == 1 ? "" : " (and " + (same.size() - 1) + " more)";
                paragraph(
                        "",
                        "WARN " + code,
                        style(Severity.WARN),
                        ": " + same.getFirst().seen() + others);
            });
        }
    }

    /** Notes need no action, so only their codes appear if they would push errors and warnings off the screen. */
    private void addNotes(List<Finding> notes) {
        int before = lines.size();
        addGrouped(notes);
        if (!notes.isEmpty() && lines.size() > MAX_LINES) {
            lines.subList(before, lines.size()).clear();
            String codes = notes.stream().map(Finding::code).distinct().collect(Collectors.joining(", "));
            blankLine().paragraph("", "NOTE", style(Severity.NOTE), " " + codes);
        }
    }

    /** Findings with the same risk and fix share these lines. */
    private void addGrouped(List<Finding> findings) {
        Map<List<Object>, List<Finding>> groups =
                groupBy(findings, each -> List.of(each.severity(), each.code(), each.matters(), each.fixSummary()));
        for (List<Finding> group : groups.values()) {
            Finding first = group.getFirst();
            blankLine().heading(first);
            int shown = group.size() <= MAX_PROBLEMS ? group.size() : MAX_PROBLEMS - 1;
            group.subList(1, shown).forEach(other -> text(INDENT, "Also: " + other.seen()));
            if (shown < group.size()) {
                text(INDENT, "Also: " + (group.size() - shown) + " more like this");
            }
            text(INDENT, "Risk: " + first.matters());
            text(INDENT, "Fix: " + first.fixSummary());
        }
    }

    /** One paragraph for each reason, since a permission is usually missing on all servers. */
    private void addNotChecked(List<NotChecked> notChecked) {
        Map<String, List<NotChecked>> byReason = groupBy(notChecked, NotChecked::why);
        if (!byReason.isEmpty()) {
            blankLine();
        }
        byReason.forEach((why, rules) -> {
            List<String> servers =
                    rules.stream().map(NotChecked::where).distinct().toList();
            long checks = rules.stream().map(NotChecked::code).distinct().count();
            String where = servers.size() == 1 ? servers.getFirst() : Plural.of(servers.size(), "server");
            text("", Plural.of(checks, "check") + " skipped on " + where + ": " + why);
        });
    }

    /** Keeps the order of first appearance. */
    private static <T, K> Map<K, List<T>> groupBy(List<T> items, Function<T, K> key) {
        return items.stream().collect(Collectors.groupingBy(key, LinkedHashMap::new, Collectors.toList()));
    }

    private void heading(Finding finding) {
        paragraph("", finding.severity() + " " + finding.code(), style(finding.severity()), ": " + finding.seen());
    }

    private DoctorSummary blankLine() {
        if (!lines.isEmpty()) {
            lines.add(new AttributedString(GUTTER.strip()));
        }
        return this;
    }

    private DoctorSummary text(String indent, String text) {
        paragraph(indent, "", DEFAULT, text);
        return this;
    }

    private void paragraph(String indent, String start, AttributedStyle startStyle, String rest) {
        paragraph(indent, INDENT + INDENT, start, startStyle, rest);
    }

    private void paragraph(String indent, String furtherIndent, String start, AttributedStyle startStyle, String rest) {
        AttributedString text = new AttributedStringBuilder()
                .append(ShellText.oneLine(start), startStyle)
                .append(ShellText.oneLine(rest))
                .toAttributedString();
        paragraph(indent, furtherIndent, text);
    }

    /** Wraps at spaces. A word that is longer than a line stays whole. */
    private void paragraph(String indent, String furtherIndent, AttributedString text) {
        String plain = text.toString();
        String margin = GUTTER + indent;
        for (int from = 0; from < plain.length(); ) {
            int to = wordEnd(plain, from);
            while (to < plain.length()
                    && margin.length()
                                    + text.subSequence(from, wordEnd(plain, to + 1))
                                            .columnLength()
                            <= columns) {
                to = wordEnd(plain, to + 1);
            }
            lines.add(new AttributedStringBuilder()
                    .append(margin)
                    .append(text.subSequence(from, to))
                    .toAttributedString());
            margin = GUTTER + furtherIndent;
            from = to + 1;
        }
    }

    private static int wordEnd(String text, int from) {
        int space = text.indexOf(' ', from);
        return space < 0 ? text.length() : space;
    }

    private static String totals(int servers, List<Finding> findings) {
        return Plural.of(servers, "server") + " answered: " + count(findings, Severity.ERROR, "error") + ", "
                + count(findings, Severity.WARN, "warning") + ", " + count(findings, Severity.NOTE, "note");
    }

    private static String count(List<Finding> findings, Severity severity, String noun) {
        return Plural.of(withSeverity(findings, severity).size(), noun);
    }

    private static AttributedStyle style(Severity severity) {
        return switch (severity) {
            case ERROR -> DEFAULT.foreground(RED);
            case WARN -> DEFAULT.foreground(YELLOW);
            case NOTE -> DEFAULT.foreground(CYAN);
        };
    }
}
