package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/** Generates docs/reference/commands.md from the help of all commands, and checks that it is current. {@code .ci/reference} rewrites it. */
class CommandsPageTest {

    private static final Path PAGE = Path.of("../docs/reference/commands.md");
    /** Options, URIs, and any word that Markdown or a browser would change. */
    private static final Pattern CODE =
            Pattern.compile("(?<=^|[ (])(?:--[a-z][a-z-]*|[^ (]*(?:://|[<*_\\\\\\[])\\S*?(?=[.,;:)]*(?: |$)))");

    @Test
    void pageIsCurrent() throws IOException {
        String generated = page();
        if (Boolean.getBoolean("lockstep.reference.write")) {
            Files.writeString(PAGE, generated);
        }
        assertThat(Files.readString(PAGE)).as("%s; run .ci/reference", PAGE).isEqualTo(generated);
    }

    @Test
    void eachVisibleOptionHasARow() {
        for (CommandLine command : Main.commandLine().getSubcommands().values()) {
            String section = (section(command) + section(command.getParent())).replace("--[no-]", "--");
            for (OptionSpec option : command.getCommandSpec().options()) {
                if (!option.hidden()) {
                    assertThat(section).containsPattern("(?m)^\\| `[^`]*" + option.longestName() + "\\b");
                }
            }
        }
    }

    private static String page() {
        CommandLine lockstep = Main.commandLine();
        StringBuilder page = new StringBuilder("""
                # Commands

                All commands of `lockstep`, with their options and exit codes. This page is generated from their `--help` by `.ci/reference`.
                The general options apply to every command.

                """);
        page.append(section(lockstep));
        lockstep.getSubcommands().values().forEach(command -> page.append(section(command)));
        return page.toString().replaceAll("\n{3,}", "\n\n").strip() + "\n";
    }

    private static String section(CommandLine command) {
        StringBuilder section =
                new StringBuilder("## " + command.getCommandSpec().qualifiedName() + "\n\n");
        for (String paragraph :
                String.join("\n", ManPages.unwrappedHelp(command)).split("\n\n+", -1)) {
            if (command.getParent() == null || !paragraph.startsWith("General options:")) {
                section.append(markdown(paragraph.lines().toList()));
            }
        }
        return section.toString();
    }

    private static String markdown(List<String> lines) {
        StringBuilder text = new StringBuilder();
        Block open = Block.PROSE;
        for (String line : lines) {
            Matcher term = ManPages.TERM_AND_TEXT.matcher(line);
            Block block = line.startsWith("Usage: ")
                    ? Block.CODE
                    : term.matches() ? Block.TABLE : line.startsWith(" ") ? Block.CODE : Block.PROSE;
            if (block != open) {
                text.append(open.end).append(block.start);
                open = block;
            }
            switch (block) {
                case TABLE ->
                    text.append("| `" + term.group(1).replace("|", "\\|") + "` | "
                            + prose(term.group(2)).replace("|", "\\|") + " |\n");
                case CODE -> text.append(line.strip() + "\n");
                case PROSE -> text.append(prose(line) + "\n\n");
            }
        }
        return text + open.end;
    }

    private static String prose(String line) {
        return CODE.matcher(line).replaceAll("`$0`");
    }

    private enum Block {
        PROSE("", ""),
        TABLE("| Name | Meaning |\n|---|---|\n", "\n"),
        CODE("```text\n", "```\n\n");

        private final String start;
        private final String end;

        Block(String start, String end) {
            this.start = start;
            this.end = end;
        }
    }
}
