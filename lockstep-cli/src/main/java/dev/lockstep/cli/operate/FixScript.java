package dev.lockstep.cli.operate;

import dev.lockstep.doctor.Finding;
import dev.lockstep.topology.internal.ShellText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Formats the fixes of {@code lockstep doctor} as a shell script. An interactive zsh has no comments, so the script's safety does not
 * rest on them: prose is quoted where needed, and risky commands are inside {@code if false}.
 */
final class FixScript {

    private static final int COLUMNS = 96;

    private FixScript() {}

    static List<String> header() {
        return List.of(
                "# Fixes suggested by lockstep doctor. Review them, then run this file with sh. If the servers",
                "# have changed since, regenerate the file first. Passwords are read from REDISCLI_AUTH.",
                "# Commands that can lose data or change a limit are disabled. To run one, change 'if false' to 'if true'.");
    }

    /** The part about one deployment or backup. A fix that several findings share appears once. */
    static List<String> lines(String title, List<Finding> findings) {
        List<String> lines = new ArrayList<>(List.of(""));
        comment("--- " + title, lines);
        Map<String, List<Finding>> byFix = findings.stream()
                .filter(finding -> !finding.awaitsFailover())
                .collect(Collectors.groupingBy(Finding::cure, LinkedHashMap::new, Collectors.toList()));
        if (byFix.isEmpty()) {
            comment("Nothing to fix", lines);
        }
        byFix.forEach((fix, same) -> {
            lines.add("");
            same.forEach(each -> comment(each.severity() + " " + each.code() + ": " + each.seen(), lines));
            for (String line : fix.lines().toList()) {
                if (ShellText.isCommand(line)) {
                    lines.add(line);
                } else if (ShellText.isDecision(line)) {
                    disabled(ShellText.oneLine(ShellText.commandOf(line)), lines);
                } else {
                    comment(line, lines);
                }
            }
        });
        return lines;
    }

    /** Consecutive commands share a block, since they make sense only together. */
    private static void disabled(String command, List<String> lines) {
        if (lines.getLast().equals("fi")) {
            lines.add(lines.size() - 1, "  " + command);
        } else {
            lines.addAll(List.of("if false; then", "  " + command, "fi"));
        }
    }

    /** Replaces the punctuation of ordinary prose that would need quotes. */
    private static String withoutShellSyntax(String text) {
        return ShellText.oneLine(text)
                .replaceAll(" \\(([^()]*)\\)(?=[.,:;]|$)", ", $1")
                .replaceAll(" \\(([^()]*)\\)", ", $1,")
                .replace("; ", " - ")
                .replace('\'', '’');
    }

    private static void comment(String text, List<String> lines) {
        StringBuilder line = new StringBuilder();
        for (String word : withoutShellSyntax(text).split(" ", -1)) {
            if (!line.isEmpty() && line.length() + word.length() > COLUMNS) {
                lines.add("# " + ShellText.quoteUnsafeAndGlobs(line.toString().strip()));
                line.setLength(0);
            }
            line.append(word).append(' ');
        }
        lines.add("# " + ShellText.quoteUnsafeAndGlobs(line.toString().strip()));
    }
}
