package dev.lockstep.cli.shared;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.Main;
import dev.lockstep.cli.Run;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.sync.Member;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.ParseResult;

/** Options from a file. */
@Isolated("it reads the log")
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
            lisen: 1             | option 'lisen' is unknown. Did you mean listen?
            config: other.yaml   | option 'config' is unknown
            to: redis://b        | option 'to' is specified twice
            rate: [1, 2]         | option 'rate' takes a single value
            rate: fast           | option 'rate' has an invalid value
            rate:                | option 'rate' has no value
            log: s3cret          | option 'log' must be true or false
            include: {a: s3cret} | option 'include' has a nested value
            include: a: s3cret   | invalid YAML
            listen:9641          | invalid YAML
            existing: no         | option 'existing' has an invalid value: expected one of [REPLACE, FAIL, WIPE, KEEP]
            verify-rate: 1e3     | option 'verify-rate' has an invalid value: '1e3' is not a whole number
            databases: [0, x]    | option 'databases' has an invalid value: 'x' is not a whole number
            exclude: a:*, b:*    | option 'exclude' appears to contain several values
            exclude: a:*,b:*     | option 'exclude' appears to contain several values
            exclude: [a:* b:*]   | option 'exclude' appears to contain several values
            databases: 0、1      | option 'databases' has an invalid value
            exclude: “a:*”       | option 'exclude' begins with a typographic quote
            exclude: "\\xff*"     | option 'exclude' contains \\x inside double quotes
            """)
    void aMistakeIsNamedWithItsLineAndNoSecret(String line, String message) throws IOException {
        String file = file(PAIR + line + "\n");
        Run run = Run.of("sync", "--config", file);
        assertThat(run.code()).isEqualTo(2);
        assertThat(run.err()).contains(file + ", line 3: " + message).doesNotContain("s3cret");
    }

    @ParameterizedTest
    @ValueSource(strings = {"\n  a:*\n  b:*", "\n  -a:*\n  -b:*", " |\n  a:*\n  b:*"})
    void linesThatAreNoListAreNotTakenForOnePattern(String lines) throws IOException {
        assertThat(Run.of("sync", "--config", file(PAIR + "exclude:" + lines + "\n"))
                        .err())
                .contains("line 3: option 'exclude' appears to contain several values");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "exclude:\t'a, b'\t# why",
                "\t\nexclude:\n\t-\t'a, b'\t",
                "databases: 0,1\nexclude: \"a, b\"",
                "copy-name: >\n  name\nexclude: ['a, b']"
            })
    void tabsAndLineEndsAroundAValueAreNoPartOfIt(String lines) throws IOException {
        ParseResult parsed = parse("sync", "--config", file(PAIR + lines + "\n"));
        assertThat(values(parsed, "--exclude")).containsExactly("a, b");
        assertThat(parsed.matchedOptionValue("--copy-name", "name")).isEqualTo("name");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            deployments: [shop: redis://:s3cret@a] | in a list such as ['NAME=URI']
            backup: {nightly: s3cret}              | in a list such as ['NAME=DIR']
            copy: ['s3cret'，'b']                  | Line 1 contains the full-width character ，
            listen：9640                           | Line 1 contains the full-width character ：
            """)
    void aMistakeInTheFileOfWatchGetsTheRightForm(String line, String message) throws IOException {
        Run run = Run.of("watch", "--config", file(line + "\n"));
        assertThat(run.code()).isEqualTo(2);
        assertThat(run.err()).contains(message).doesNotContain("s3cret");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            exclude | a:*，b:*     | line 3: option 'exclude' contains a full-width comma
            spool   | $STATE/spool | only a shell expands $STATE
            spool   | ~other/spool | only a shell expands ~other
            """)
    void aDoubtfulValueIsTakenAsItIsWithAWarning(String key, String value, String warning) throws IOException {
        try (LogLines log = new LogLines("dev.lockstep")) {
            ParseResult parsed = parse("sync", "--config", file(PAIR + key + ": " + value + "\n"));
            assertThat(values(parsed, "--" + key)).containsExactly(value);
            assertThat(log.lines()).anyMatch(line -> line.contains(warning));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"\u00A0", "\u202F", "\u2007", "\u3000", " \u200B", "\uFEFF ", "\t"})
    void anyKindOfSpaceSeparatesAndStaysWithinQuotes(String space) throws IOException {
        String lines =
                "rate_:_5\n_\ncopy-name:_'name'_#_why\ninclude:_\n__-_a\n\"exclude\":_[_b_,_'c,_d_]'_,_\"_e\"]_\n";
        ParseResult parsed = parse("sync", "--config", file(PAIR + lines.replace("_", space)));
        assertThat(values(parsed, "--rate")).containsExactly("5");
        assertThat(values(parsed, "--copy-name")).containsExactly("name");
        assertThat(values(parsed, "--include")).containsExactly("a");
        assertThat(values(parsed, "--exclude")).containsExactly("b", "c,_d_]".replace("_", space), space + "e");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "a,\u3000b*",
                "tag\u00A0#1*",
                "a[\u00A0b\u3000]*",
                "a,\tb",
                "a\u00A0",
                "\u00A0a",
                "a,\u200Bb",
                "a:\u00A0b"
            })
    void anUnquotedValueKeepsItsBlanks(String value) throws IOException {
        for (String key : List.of("include: ", "include:\n  - ", "include: |\n  ")) {
            assertThat(new ConfigFile(Path.of(file(key + value + "\nrate:\u00A05\n")), label -> label)
                            .read()
                            .get(0)
                            .values())
                    .as(key)
                    .containsExactly(value);
        }
    }

    @Test
    void aTildeIsTheHomeInTheFileAndAfterAnOption() throws IOException {
        ParseResult parsed = parse("watch", "--config", file("history: ~/history\n"), "--token-file=~/token");
        assertThat(parsed.matchedOptionValue("--history", temp)).isAbsolute().hasFileName("history");
        assertThat(parsed.matchedOptionValue("--token-file", temp)).isAbsolute().hasFileName("token");
    }

    @Test
    void aFileThatIsMissingOrEmptyOrNotTheOnlyOneIsRefused() throws IOException {
        assertThat(Run.of("sync", "--config", temp + "/none").err()).contains("none: no such file");
        assertThat(Run.of("sync", "--config", file("# nothing\n")).err()).contains("is empty");
        assertThat(Run.of("sync", "--config", file(PAIR), "--config", file(PAIR))
                        .err())
                .contains("specified only once");
    }

    private String fileIn(String manifest) throws IOException {
        return file(
                manifest.replaceFirst("(?s).*?yaml: \\|\n(.*?)---.*", "$1").replaceAll("\\?passwordFile=[^'#]*", ""));
    }

    @ParameterizedTest
    @ValueSource(strings = {"sync", "backup", "watch", "proxy"})
    void theFileInAManifestCanBeRead(String command) throws IOException {
        String manifest = Files.readString(Path.of("../deploy/kubernetes", command + ".yaml"));
        assertThat(parse(command, "--config", fileIn(manifest)).matchedOptions())
                .hasSizeGreaterThan(2);
    }

    @Test
    void eachPodOfTheStatefulSetIsOneOfAsManyMembersAsThereArePods() throws IOException {
        String manifest = Files.readString(Path.of("../deploy/kubernetes/sync-members.yaml"));
        int pods = Integer.parseInt(manifest.replaceFirst("(?s).*\n  replicas: (\\d+).*", "$1"));
        String variable = manifest.replaceFirst("(?s).*- name: (\\w+)[^-]+apps.kubernetes.io/pod-index.*", "$1");
        for (int pod = 0; pod < pods; pod++) {
            String args = manifest.replaceFirst("(?s).*args: \\[(.*?)].*", "$1")
                    .replace("'", "")
                    .replace("$(" + variable + ")", "" + pod)
                    .replace("/etc/lockstep/sync.yaml", fileIn(manifest));
            assertThat(parse(args.split(", ", -1)).matchedOptionValue("--member", Member.ONLY))
                    .isEqualTo(new Member(pod, pods));
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            member: 3/3                   | the last one is 2/3
            member: 1                     | such as 0/3
            member: 0/3;cut-over: true    | cut-over --to TARGET
            member: 0/3;existing: wipe    | Empty the target before
            """)
    void aMemberThatCannotBeIsRefusedBeforeAnyServerIsAsked(String lines, String advice) throws IOException {
        Run run = Run.of("sync", "--config", file(PAIR + lines.replace(';', '\n')));
        assertThat(run.code()).isEqualTo(2);
        assertThat(run.err()).contains(advice);
    }

    @Test
    void theExamplesCanBeRead() {
        assertThat(parse("sync", "--config", "../deploy/systemd/sync-example.yaml")
                        .matchedOptions())
                .isNotEmpty();
        assertThat(parse("backup", "--config", "../deploy/systemd/backup-example.yaml")
                        .hasMatchedOption("--dir"))
                .isTrue();
        assertThat(parse("proxy", "--config", "../deploy/systemd/proxy-example.yaml")
                        .matchedPositionals())
                .hasSize(1);
        assertThat(parse("watch", "--config", "../deploy/systemd/watch.yaml").matchedPositionals())
                .isNotEmpty();
    }
}
