package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A command line that has only the named subcommand behaves as the one with all of them. */
class NamedSubcommandTest {

    static Set<String> commands() {
        return Main.commandLine().getSubcommands().keySet();
    }

    @ParameterizedTest
    @MethodSource("commands")
    void onlyTheNamedSubcommandIsBuilt(String command) {
        assertThat(Main.commandLineFor(command, "--help").getSubcommands().keySet())
                .isEqualTo(command.equals("help") ? commands() : Set.of(command));
    }

    @ParameterizedTest
    @MethodSource("commands")
    void helpAndUsageErrorsAreTheSame(String command) {
        assertSameAsWithAll(command, "--help");
        assertSameAsWithAll(command, "--version");
        assertSameAsWithAll(command, "--colour");
        assertSameAsWithAll(command, "--color", "status");
        assertSameAsWithAll(command, "status", "doctor", "--no-such-option");
        assertSameAsWithAll("help", command);
        assertSameAsWithAll("--verbose", command, "--help");
        assertSameAsWithAll(command + "x");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "--help",
                "help",
                "help snyc",
                "SYNC",
                "-- sync",
                "sync verify",
                "sync --from nonsense",
                "verify --from redis://a --to redis://b -- sync"
            })
    void otherLinesAreTheSame(String line) {
        assertSameAsWithAll(line.split(" ", -1));
    }

    @Test
    void argumentFilesAreTheSame(@TempDir Path folder) throws IOException {
        Path file = Files.writeString(folder.resolve("arguments"), "verify --help");
        assertSameAsWithAll("@" + file);
        assertSameAsWithAll("sync", "@" + file);
    }

    private static void assertSameAsWithAll(String... args) {
        assertThat(Run.of(Main.commandLineFor(args), args))
                .as(String.join(" ", args))
                .isEqualTo(Run.of(Main.commandLine(), args));
    }
}
