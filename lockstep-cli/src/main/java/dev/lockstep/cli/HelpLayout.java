package dev.lockstep.cli;

import static picocli.CommandLine.Model.UsageMessageSpec.SECTION_KEY_COMMAND_LIST;
import static picocli.CommandLine.Model.UsageMessageSpec.SECTION_KEY_DESCRIPTION;
import static picocli.CommandLine.Model.UsageMessageSpec.SECTION_KEY_FOOTER;
import static picocli.CommandLine.Model.UsageMessageSpec.SECTION_KEY_OPTION_LIST;
import static picocli.CommandLine.Model.UsageMessageSpec.SECTION_KEY_PARAMETER_LIST;
import static picocli.CommandLine.Model.UsageMessageSpec.SECTION_KEY_SYNOPSIS;
import static picocli.CommandLine.Model.UsageMessageSpec.SECTION_KEY_SYNOPSIS_HEADING;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Ansi.Text;
import picocli.CommandLine.Help.Column;
import picocli.CommandLine.Help.TextTable;
import picocli.CommandLine.IHelpSectionRenderer;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;

/** Prints the commands and options of the help under the headings of {@link HelpGroup}. It does not affect parsing. */
final class HelpLayout {
    private static final int COMMAND_COLUMN_WIDTH = 12;

    /** picocli wraps after punctuation, even in HOST:PORT. During the layout, the letter at this distance stands in for such a sign. */
    private static final int LETTER_OFFSET = 0x100;

    private static final Pattern INNER_PUNCTUATION = Pattern.compile("\\p{Punct}(?=\\S)");
    private static final Pattern STAND_IN = Pattern.compile("[\\x{100}-\\x{17f}]");

    private HelpLayout() {}

    /** Applies to the command and to the subcommands that it already has. */
    static void install(CommandLine commandLine) {
        Map<String, IHelpSectionRenderer> sections = new HashMap<>(commandLine.getHelpSectionMap());
        sections.put(SECTION_KEY_PARAMETER_LIST, help -> section("Arguments", help.parameterList()));
        sections.put(SECTION_KEY_COMMAND_LIST, HelpLayout::commands);
        sections.put(SECTION_KEY_OPTION_LIST, HelpLayout::options);
        sections.put(SECTION_KEY_FOOTER, HelpLayout::footer);
        commandLine.setHelpSectionMap(sections);
        commandLine.setHelpSectionKeys(List.of(
                SECTION_KEY_SYNOPSIS_HEADING,
                SECTION_KEY_SYNOPSIS,
                SECTION_KEY_DESCRIPTION,
                SECTION_KEY_PARAMETER_LIST,
                SECTION_KEY_COMMAND_LIST,
                SECTION_KEY_OPTION_LIST,
                SECTION_KEY_FOOTER));
    }

    private static String section(String heading, String body) {
        return body.isBlank() ? "" : String.format("%n%s:%n%s", heading, body);
    }

    private static String commands(Help help) {
        CommandSpec parent = help.commandSpec();
        StringBuilder text = new StringBuilder();
        for (HelpGroup group : HelpGroup.ofCommands()) {
            TextTable table = TextTable.forColumns(
                    help.colorScheme(),
                    new Column(COMMAND_COLUMN_WIDTH, 2, Column.Overflow.SPAN),
                    new Column(parent.usageMessage().width() - COMMAND_COLUMN_WIDTH, 2, Column.Overflow.WRAP));
            for (String name : group.names()) {
                CommandLine command = parent.subcommands().get(name);
                if (command != null) {
                    String[] description =
                            command.getCommandSpec().usageMessage().description();
                    table.addRowValues(name, ManPages.summary(description) + ".");
                }
            }
            text.append(section(group.heading(), table.toString()));
        }
        return text.toString();
    }

    private static String options(Help help) {
        List<OptionSpec> remaining = new ArrayList<>(help.commandSpec().options());
        remaining.removeIf(OptionSpec::hidden);
        StringBuilder text = new StringBuilder();
        for (HelpGroup group : HelpGroup.ofOptions(help.commandSpec().name())) {
            text.append(section(
                    group.heading(),
                    optionList(help, remaining.stream().filter(group::contains).toList())));
            remaining.removeIf(group::contains);
        }
        return text + section("Other options", optionList(help, remaining));
    }

    private static String optionList(Help help, List<OptionSpec> options) {
        Help.IOptionRenderer standard = help.createDefaultOptionRenderer();
        Help.IOptionRenderer unbreakable = (option, labels, scheme) -> {
            Text[][] rows = standard.render(option, labels, scheme);
            for (Text[] row : rows) {
                String description = row[row.length - 1].plainString();
                row[row.length - 1] = scheme.text(shift(description, INNER_PUNCTUATION, LETTER_OFFSET));
            }
            return rows;
        };
        int nameWidth = help.calcLongOptionColumnWidth(
                help.commandSpec().options(), help.commandSpec().positionalParameters(), help.colorScheme());
        TextTable table = TextTable.forDefaultColumns(
                help.colorScheme(), nameWidth, help.commandSpec().usageMessage().width());
        Help.Layout layout =
                new Help.Layout(help.colorScheme(), table, unbreakable, help.createDefaultParameterRenderer());
        String list = help.optionListExcludingGroups(
                options, layout, help.createDefaultOptionSort(), help.parameterLabelRenderer());
        return shift(list, STAND_IN, -LETTER_OFFSET);
    }

    private static String shift(String text, Pattern characters, int offset) {
        return characters
                .matcher(text)
                .replaceAll(match -> Matcher.quoteReplacement(
                        Character.toString(match.group().charAt(0) + offset)));
    }

    /** Wraps the prose but not the indented lines: a long path to the command would break an example in the middle of a URI. */
    private static String footer(Help help) {
        UsageMessageSpec usage = help.commandSpec().usageMessage();
        Pattern fittingLine = Pattern.compile("(.{1," + usage.width() + "}|\\S+)(?: |$)");
        StringBuilder text = new StringBuilder();
        for (String paragraph : usage.footer()) {
            List<String> lines = paragraph.isEmpty() || paragraph.startsWith("  ")
                    ? List.of(paragraph)
                    : fittingLine
                            .matcher(paragraph)
                            .results()
                            .map(line -> line.group(1))
                            .toList();
            lines.forEach(line -> text.append(line).append(System.lineSeparator()));
        }
        return text.toString();
    }
}
