package dev.lockstep.cli.operate;

import dev.lockstep.doctor.Finding;
import dev.lockstep.topology.ShellText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Formats the fixes of {@code lockstep doctor} as a shell script. It runs the same commands as a pasted report. */
final class FixScript {

    private static final int COLUMNS = 100;

    private FixScript() {}

    /** Has no shebang: an interactive zsh must be told about comments before it reads one. */
    static List<String> header() {
        return List.of(
                "[ -z \"${ZSH_VERSION-}\" ] || setopt interactive_comments",
                "# Fixes suggested by lockstep doctor. Review them, and run them with sh while the servers are",
                "# still in this state. Passwords are read from REDISCLI_AUTH.",
                "# Commands that can lose data or change a limit are commented out. Remove the # to enable one.");
    }

    /** The part about one deployment or backup. A fix that several findings share appears once. */
    static List<String> lines(String title, List<Finding> findings) {
        List<String> lines = new ArrayList<>(List.of(""));
        comment("=== " + title, lines);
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
                    lines.add("#   " + DoctorSummary.oneLine(ShellText.commandOf(line)));
                } else {
                    comment(line, lines);
                }
            }
        });
        return lines;
    }

    private static void comment(String text, List<String> lines) {
        StringBuilder line = new StringBuilder("#");
        for (String word : DoctorSummary.oneLine(text).split(" ", -1)) {
            if (line.length() > 1 && line.length() + 1 + word.length() > COLUMNS) {
                lines.add(line.toString());
                line.setLength(1);
            }
            line.append(' ').append(word);
        }
        lines.add(line.toString());
    }
}
