package dev.lockstep.cli;

import java.time.LocalDate;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import picocli.CommandLine;

/** Turns the help of a command into a man page, so that the two never differ. */
record ManPages(String version, LocalDate date) {

    /** So wide that the help wraps no line. */
    private static final int WIDTH = 2_000;

    private static final Pattern HEADING = Pattern.compile("([A-Z][A-Za-z-]+(?: [a-z]+){0,3}):");
    static final Pattern TERM_AND_TEXT = Pattern.compile(" +(\\S.*?) {2,}(\\S.*)");

    static String name(CommandLine command) {
        return command.getCommandSpec().qualifiedName("-");
    }

    /** The first sentence of the description, without its full stop. */
    static String summary(String... description) {
        return String.join(" ", description).replaceFirst("(?s)\\.(\\s.*)?$", "");
    }

    static List<String> unwrappedHelp(CommandLine command) {
        return command.setUsageHelpWidth(WIDTH)
                .setUsageHelpLongOptionsMaxWidth(WIDTH / 2)
                .getUsageMessage()
                .lines()
                .toList();
    }

    String render(CommandLine command) {
        List<String> help = unwrappedHelp(command);
        StringBuilder page = new StringBuilder("""
                .TH %s 1 %s "Lockstep %s" "User Commands"
                .nh
                .ad l
                .SH NAME
                %s \\- %s
                .SH SYNOPSIS
                %s
                .SH DESCRIPTION
                """.formatted(
                        name(command).toUpperCase(Locale.ROOT),
                        date,
                        version,
                        escape(name(command)),
                        escape(summary(command.getCommandSpec().usageMessage().description())),
                        escape(help.getFirst().replaceFirst("^Usage: ", ""))));
        for (String line : help.subList(1, help.size())) {
            page.append(toRoff(line));
        }
        return page + ".SH SEE ALSO\n" + seeAlso(command) + "\n";
    }

    private static String toRoff(String line) {
        Matcher heading = HEADING.matcher(line);
        Matcher term = TERM_AND_TEXT.matcher(line);
        if (line.isBlank()) {
            return ".PP\n";
        } else if (heading.matches()) {
            return ".SH " + escape(heading.group(1).toUpperCase(Locale.ROOT)) + "\n";
        } else if (term.matches()) {
            return ".TP\n\\fB" + escape(term.group(1)) + "\\fR\n" + escape(term.group(2)) + "\n";
        }
        return escape(line.strip()) + "\n.br\n";
    }

    private static String seeAlso(CommandLine command) {
        List<CommandLine> others = command.getParent() == null
                ? List.copyOf(command.getSubcommands().values())
                : List.of(command.getParent());
        return others.stream()
                .map(other -> ".BR " + escape(name(other)) + " (1)")
                .collect(Collectors.joining(",\n"));
    }

    /** Hyphens and quotes must stay ASCII, or an example that is pasted from the page does not run. */
    private static String escape(String plain) {
        return plain.replace("\\", "\\e")
                .replace("-", "\\-")
                .replace("'", "\\(aq")
                .replace("…", "...")
                .replaceFirst("^\\.", "\\\\&.");
    }
}
