package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.ParseResult;

/** Options from a file. */
class ConfigOptionTest {
    private static final String PAIR = "from: redis://:s3cret@127.0.0.1:1\nto: redis://127.0.0.1:2\n";

    @TempDir
    private Path temp;

    private String file(String text) throws IOException {
        return Files.writeString(temp.resolve("a.yaml"), text).toString();
    }

    private static ParseResult parse(String... args) {
        return Main.commandLine().parseArgs(args).subcommand();
    }

    private static List<String> values(ParseResult parsed, String option) {
        return parsed.matchedOption(option).stringValues();
    }

    @Test
    void theCommandLineWinsWhereverItStands() throws IOException {
        String file = file(PAIR + "rate: 5\nhold: 20s\ninclude: [a, b]\nexclude: ['*x', 010]\nlog: yes\njson: false\n");
        ParseResult parsed = parse("sync", "--rate", "7", "--config", file, "--match=c", "--hold", "30s");
        assertThat(values(parsed, "--rate")).containsExactly("7");
        assertThat(values(parsed, "--include")).containsExactly("c");
        assertThat(values(parsed, "--exclude")).containsExactly("*x", "010");
        assertThat(parsed.matchedOptionValue("--hold", Duration.ZERO)).hasSeconds(30);
        assertThat(parsed.hasMatchedOption("--log")).isTrue();
        assertThat(parsed.hasMatchedOption("--json")).isFalse();
    }

    @Test
    void theDeploymentsOfWatchHaveAKey() throws IOException {
        String file = file("deployments:\n  - a=redis://a\n  - redis://b\n");
        assertThat(parse("watch", "--config=" + file, "--listen", "0")
                        .matchedPositional(0)
                        .stringValues())
                .containsExactly("a=redis://a", "redis://b");
        assertThat(parse("watch", "--config", file, "redis://c")
                        .matchedPositional(0)
                        .stringValues())
                .containsExactly("redis://c");
        assertThat(parse("watch", "redis://c", "--config", file)
                        .matchedPositional(0)
                        .stringValues())
                .containsExactly("redis://c");
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
    void aFileMayBeSavedInAnotherWay(String encoding) throws IOException {
        String text = "\uFEFF" + (PAIR + "\"Copy_Name\": \"é\"\n").replace("\n", "\r\n");
        Path file = Files.writeString(temp.resolve("b.yaml"), text, Charset.forName(encoding));
        assertThat(values(parse("sync", "--config", file.toString()), "--copy-name"))
                .containsExactly("é");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            lisen: 1             | lisen is no option. Did you mean listen?
            config: other.yaml   | config is no option
            to: redis://b        | to is given twice
            rate: [1, 2]         | rate has a list
            rate: fast           | rate is wrong
            rate:                | rate has no value
            log: s3cret          | log is a switch
            include: {a: s3cret} | include has a nested value
            include: a: s3cret   | this is not one YAML document
            """)
    void aMistakeIsNamedWithItsLineAndNoSecret(String line, String message) throws IOException {
        String file = file(PAIR + line + "\n");
        Run run = Run.of("sync", "--config", file);
        assertThat(run.code()).isEqualTo(2);
        assertThat(run.err()).contains(file + ", line 3: " + message).doesNotContain("s3cret");
    }

    @Test
    void aFileThatIsMissingOrEmptyOrNotTheOnlyOneIsRefused() throws IOException {
        assertThat(Run.of("sync", "--config", temp + "/none").err()).contains("there is no such file");
        assertThat(Run.of("sync", "--config", file("# nothing\n")).err()).contains("is empty");
        assertThat(Run.of("sync", "--config", file(PAIR), "--config", file(PAIR))
                        .err())
                .contains("given twice");
    }

    @Test
    void theExamplesCanBeRead() {
        assertThat(parse("sync", "--config", "../deploy/systemd/sync-example.yaml")
                        .matchedOptions())
                .isNotEmpty();
        assertThat(parse("watch", "--config", "../deploy/systemd/watch.yaml").matchedPositionals())
                .isNotEmpty();
    }
}
