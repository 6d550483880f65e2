package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.LocalDate;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/** The headings of the help and of the man pages. */
class HelpLayoutTest {

    static Set<String> commands() {
        return Main.commandLine().getSubcommands().keySet();
    }

    private static CommandLine command(String name) {
        return Objects.requireNonNull(Main.commandLine().getSubcommands().get(name));
    }

    @Test
    void commandsAreListedByJobBeforeTheOptions() {
        assertThat(HelpGroup.ofCommands().stream()
                        .flatMap(group -> group.names().stream())
                        .toList())
                .containsExactlyInAnyOrderElementsOf(commands());
        assertThat(Run.of("--help").out())
                .containsSubsequence(
                        "\nMonitor:\n  status ",
                        "\nMigrate and replicate:\n  sync ",
                        "\nBack up and restore:\n  backup ",
                        "\nGeneral options:\n",
                        "\nExit codes:\n");
    }

    @ParameterizedTest
    @MethodSource("commands")
    void everyVisibleOptionIsInExactlyOneGroup(String name) {
        String help = Run.of(name, "--help").out();
        for (OptionSpec option : command(name).getCommandSpec().options()) {
            if (!option.hidden()) {
                assertThat(HelpGroup.ofOptions(name))
                        .as("the groups of %s %s", name, option.longestName())
                        .filteredOn(group -> group.contains(option))
                        .hasSize(1);
                assertThat(help.replace("[no-]", "")).contains(option.longestName());
            }
        }
        assertThat(help).doesNotContain("Other options:");
    }

    @Test
    void theCommonOptionsComeFirst() {
        assertThat(Run.of("sync", "--help").out())
                .containsSubsequence(
                        "\nCommon options:\n      --from=URI", "\nKey selection:\n", "\nGeneral options:\n");
    }

    @ParameterizedTest
    @MethodSource("commands")
    void noOptionDescriptionWrapsInsideAWord(String name) {
        String help = Run.of(name, "--help").out().replaceAll("\\s+", " ");
        assertThat(command(name).getCommandSpec().options())
                .filteredOn(option -> !option.hidden())
                .flatMap(option -> List.of(option.description()))
                .allSatisfy(description -> assertThat(help).contains(String.valueOf(description)));
    }

    @Test
    void aLongPathDoesNotBreakAnExample() {
        String path = "/home/someone/projects/with/a/long/path/to/the/checkout/lockstep";
        String help = Run.of(Main.commandLine().setCommandName(path), "sync", "--help")
                .out();
        assertThat(help.lines()).contains("  " + path + " sync --from redis://old:6379 --to redis-cluster://new:7000");
    }

    @ParameterizedTest
    @MethodSource("commands")
    void eachHeadingIsASectionOfTheManPage(String name) {
        List<String> page = new ManPages("1.0", LocalDate.of(2027, 1, 1))
                .render(command(name))
                .lines()
                .toList();
        assertThat(page).contains(".SH GENERAL OPTIONS", "\\fB\\-\\-verbose\\fR");
        for (HelpGroup group : HelpGroup.ofOptions(name)) {
            assertThat(page).doesNotContain(group.heading().replace("-", "\\-") + ":");
        }
    }

    @ParameterizedTest
    @MethodSource("commands")
    void noWordOfTheFooterIsBroken(String name) {
        String footer =
                String.join(" ", command(name).getCommandSpec().usageMessage().footer());
        assertThat(Run.of(name, "--help").out().replaceAll("\\s+", " "))
                .contains(footer.replaceAll("\\s+", " ").strip());
    }
}
