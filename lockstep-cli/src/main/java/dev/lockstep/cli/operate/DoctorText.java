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
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ShellText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jline.utils.AttributedString;
import org.jline.utils.AttributedStringBuilder;
import org.jline.utils.AttributedStyle;

/** A doctor's report as text. Pasted into a shell as a whole, it runs its commands and nothing else. */
final class DoctorText {

    private static final String MARGIN = "  ";

    private DoctorText() {}

    static List<AttributedString> lines(Report report) {
        List<AttributedString> lines = new ArrayList<>();
        lines.add(Table.styled(ShellText.inert(report.deployment()), BOLD));
        lines.add(new AttributedString(report.servers() + " servers answered: " + count(report, Severity.ERROR, "error")
                + ", " + count(report, Severity.WARN, "warning") + ", " + count(report, Severity.NOTE, "note")));
        findings(report.findings(), lines);
        lines.addAll(limits(report.notChecked(), report.unkeptPromises()));
        lines.add(AttributedString.EMPTY);
        return lines;
    }

    static List<AttributedString> lines(BackupReport backup) {
        List<AttributedString> lines = new ArrayList<>(List.of(Table.styled(ShellText.inert(backup.summary()), BOLD)));
        findings(backup.findings(), lines);
        lines.add(AttributedString.EMPTY);
        return lines;
    }

    private static void findings(List<Finding> findings, List<AttributedString> lines) {
        for (Finding finding : findings) {
            lines.add(AttributedString.EMPTY);
            lines.add(new AttributedStringBuilder()
                    .append(finding.severity().name(), style(finding.severity()))
                    .append("  " + finding.code() + "  " + ShellText.inert(finding.where()))
                    .toAttributedString());
            Stream.concat(
                            Stream.of(finding.seen(), finding.matters())
                                    .flatMap(String::lines)
                                    .map(ShellText::remark),
                            finding.cure().lines().map(ShellText::pastable))
                    .forEach(line -> lines.add(new AttributedString(MARGIN + line)));
        }
    }

    private static String count(Report report, Severity severity, String name) {
        long number = report.findings().stream()
                .filter(finding -> finding.severity() == severity)
                .count();
        return number + " " + name + (number == 1 ? "" : "s");
    }

    private static AttributedStyle style(Severity severity) {
        return switch (severity) {
            case ERROR -> DEFAULT.foreground(RED);
            case WARN -> DEFAULT.foreground(YELLOW);
            case NOTE -> DEFAULT.foreground(CYAN);
        };
    }

    /** What was not checked, and what the client does not promise. Empty if there is neither. */
    static List<AttributedString> limits(List<NotChecked> notChecked, Map<Promise, String> unkept) {
        List<AttributedString> lines = new ArrayList<>();
        notChecked(notChecked, lines);
        if (!unkept.isEmpty()) {
            lines.add(AttributedString.EMPTY);
            Promises.describe(unkept).forEach(text -> lines.add(new AttributedString(ShellText.inert(text))));
        }
        return lines;
    }

    /** One line for each server and reason. */
    private static void notChecked(List<NotChecked> notChecked, List<AttributedString> lines) {
        Map<String, List<String>> rules = new LinkedHashMap<>();
        for (NotChecked rule : notChecked) {
            rules.computeIfAbsent(rule.where() + ": " + rule.why(), why -> new ArrayList<>())
                    .add(rule.code());
        }
        if (!rules.isEmpty()) {
            lines.add(AttributedString.EMPTY);
            lines.add(new AttributedString("Not checked:"));
            rules.forEach((why, codes) -> lines.add(
                    new AttributedString(MARGIN + ShellText.inert(why + " (" + String.join(", ", codes) + ")"))));
        }
    }
}
