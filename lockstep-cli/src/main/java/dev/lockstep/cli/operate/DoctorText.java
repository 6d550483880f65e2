package dev.lockstep.cli.operate;

import static org.jline.utils.AttributedStyle.BOLD;
import static org.jline.utils.AttributedStyle.CYAN;
import static org.jline.utils.AttributedStyle.DEFAULT;
import static org.jline.utils.AttributedStyle.RED;
import static org.jline.utils.AttributedStyle.YELLOW;

import dev.lockstep.cli.shared.Table;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.NotChecked;
import dev.lockstep.doctor.Promises;
import dev.lockstep.doctor.Report;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.Plural;
import dev.lockstep.topology.internal.ShellText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jline.utils.AttributedString;
import org.jline.utils.AttributedStringBuilder;
import org.jline.utils.AttributedStyle;

/**
 * Formats the long report of {@code lockstep doctor}, so that pasting the whole report into a shell runs only its suggested fixes.
 * {@code ShellText.quoteUnsafeAndGlobs} quotes text that a shell would act on, {@code remark} also prefixes the no-op command {@code :},
 * and {@code pastable} turns a line into a remark unless it is a command.
 */
final class DoctorText {

    static final String FAILOVER_FINISHING =
            "a failover is finishing, and the replicas are switching to the new primary";

    private static final String MARGIN = "  ";

    private DoctorText() {}

    static List<AttributedString> lines(Report report) {
        List<AttributedString> lines = new ArrayList<>();
        lines.add(Table.styled(ShellText.quoteUnsafeAndGlobs(report.deployment()), BOLD));
        lines.add(new AttributedString(totals(report.servers(), report.findings())));
        appendFindings(report.findings(), lines);
        lines.addAll(limitations(report.notChecked(), report.unkeptPromises(), ShellText::quoteUnsafeAndGlobs));
        lines.add(AttributedString.EMPTY);
        return lines;
    }

    static List<AttributedString> lines(BackupReport backup) {
        List<AttributedString> lines =
                new ArrayList<>(List.of(Table.styled(ShellText.quoteUnsafeAndGlobs(backup.summary()), BOLD)));
        appendFindings(backup.findings(), lines);
        lines.add(AttributedString.EMPTY);
        return lines;
    }

    private static void appendFindings(List<Finding> findings, List<AttributedString> lines) {
        for (Finding finding : findings) {
            lines.add(AttributedString.EMPTY);
            lines.add(new AttributedStringBuilder()
                    .append(finding.severity().name(), style(finding.severity()))
                    .append("  " + finding.code() + "  " + ShellText.quoteUnsafeAndGlobs(finding.where()))
                    .toAttributedString());
            // A finding has three texts: what was observed (seen), why it matters, and how to fix it (cure). Only the
            // fix may contain commands.
            Stream.concat(
                            Stream.of(finding.seen(), finding.matters())
                                    .flatMap(String::lines)
                                    .map(ShellText::remark),
                            finding.cure().lines().map(ShellText::pastable))
                    .forEach(line -> lines.add(new AttributedString(MARGIN + line)));
        }
    }

    static String totals(int servers, List<Finding> findings) {
        return Plural.of(servers, "server") + " answered: " + count(findings, Severity.ERROR, "error") + ", "
                + count(findings, Severity.WARN, "warning") + ", " + count(findings, Severity.NOTE, "note");
    }

    private static String count(List<Finding> findings, Severity severity, String noun) {
        return Plural.of(
                findings.stream()
                        .filter(finding -> finding.severity() == severity)
                        .count(),
                noun);
    }

    static AttributedStyle style(Severity severity) {
        return switch (severity) {
            case ERROR -> DEFAULT.foreground(RED);
            case WARN -> DEFAULT.foreground(YELLOW);
            case NOTE -> DEFAULT.foreground(CYAN);
        };
    }

    /** Lists the skipped checks and the client guarantees that this deployment does not support. Empty if there are none. */
    static List<AttributedString> limitations(
            List<NotChecked> notChecked, Map<Promise, Message> unsupported, UnaryOperator<String> escape) {
        List<AttributedString> lines = new ArrayList<>();
        appendNotChecked(notChecked, escape, lines);
        if (!unsupported.isEmpty()) {
            lines.add(AttributedString.EMPTY);
            Promises.describe(unsupported)
                    .forEach(text -> lines.add(new AttributedString(escape.apply(text.toString()))));
        }
        return lines;
    }

    /** One line for each server and reason. */
    private static void appendNotChecked(
            List<NotChecked> notChecked, UnaryOperator<String> escape, List<AttributedString> lines) {
        Map<String, List<String>> codesByReason = new LinkedHashMap<>();
        for (NotChecked rule : notChecked) {
            codesByReason
                    .computeIfAbsent(rule.where() + ": " + rule.why(), why -> new ArrayList<>())
                    .add(rule.code());
        }
        if (!codesByReason.isEmpty()) {
            lines.add(AttributedString.EMPTY);
            lines.add(new AttributedString("Not checked:"));
            codesByReason.forEach((why, codes) -> lines.add(
                    new AttributedString(MARGIN + escape.apply(why + " (" + String.join(", ", codes) + ")"))));
        }
    }
}
