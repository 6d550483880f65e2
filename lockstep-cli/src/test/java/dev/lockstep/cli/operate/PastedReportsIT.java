package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.data.PreflightSample;
import dev.lockstep.cli.shared.FailureHandler;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.PlainOutput;
import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.NotChecked;
import dev.lockstep.doctor.Report;
import dev.lockstep.doctor.Severity;
import dev.lockstep.doctor.Snapshot;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.ShellText;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Whole reports in real shells, with texts of servers that a shell would act on. Only the commands run. */
class PastedReportsIT {

    private static final List<String> AWKWARD = List.of(
            "touch made",
            "a; touch made",
            "a | touch made",
            "a & touch made",
            "a > made",
            "`touch made`",
            "$(touch made)",
            "it's; touch made",
            "a \"b; touch made",
            "a\\",
            "a !! 'b'  =c",
            "a\ntouch made",
            "a\u0015touch made",
            ".(e:touch made:)",
            "键; touch made");

    /** Stands for the program, and notes each of its arguments. */
    private static final String CLIENT = "lockstep() { printf '%s\\n' \"$@\" >>ran; }\n";

    @TempDir
    Path folder;

    /** Only an interactive zsh has no comments. Without a session of its own it would read from the terminal. */
    static Stream<List<String>> shells() {
        String zsh = System.getProperty("lockstep.zsh-bin", "");
        return Stream.of(
                        List.of("sh"),
                        List.of("bash", "-H", "-o", "history"),
                        List.of("setsid", "-w", zsh, "-f", "-i", "+Z"))
                .limit(zsh.isEmpty() ? 2 : 3);
    }

    /** Returns the arguments of what ran, after a check that no file was made. */
    private List<String> paste(List<String> shell, String text) throws IOException, InterruptedException {
        Path ran = Files.writeString(folder.resolve("ran"), "");
        Path typed = Files.writeString(folder.resolve("typed"), CLIENT + text + "\n");
        ProcessBuilder builder = new ProcessBuilder(shell)
                .directory(folder.toFile())
                .redirectInput(typed.toFile())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD);
        builder.environment().put("HISTFILE", "/dev/null");
        builder.start().waitFor();
        try (Stream<Path> files = Files.list(folder)) {
            assertThat(files).as(text).containsExactlyInAnyOrder(ran, typed);
        }
        return Files.readAllLines(ran);
    }

    private static String decision(String reported) {
        return ShellText.decision("lockstep a; lockstep " + RedisCli.quoted(reported) + " | lockstep b");
    }

    private static Finding finding(String reported) {
        return Finding.of(
                "code",
                Severity.ERROR,
                null,
                null,
                new Finding.Text(
                        Message.verbatim(reported),
                        Message.verbatim(reported),
                        Message.verbatim(reported),
                        Message.verbatim(reported + "\n" + decision(reported) + "\nlockstep safe")));
    }

    private static String printed(String reported) {
        String decision = decision(reported);
        Finding finding = finding(reported);
        StringWriter text = new StringWriter();
        Output output = PlainOutput.to(new PrintWriter(text), new PrintWriter(text));
        output.line("lockstep: "
                + FailureHandler.makeShellSafe("Refused: " + reported + ":\n  " + decision + "\nNothing was changed"));
        PreflightSample.print(reported, output);
        output.lines(StatusText.lines(status(finding)));
        return text.toString();
    }

    private static DeploymentStatus status(Finding finding) {
        Deployment deployment = Deployment.parse("redis://a", Map.of());
        Topology topology = new Topology(1, List.of(new Shard("a:1", List.of(SlotRange.ALL), 1, null, List.of())));
        return DeploymentStatus.of(
                "redis://a",
                deployment,
                new Snapshot(Instant.EPOCH, topology, List.of(), List.of(finding), List.of(), List.of()),
                null);
    }

    @ParameterizedTest
    @MethodSource("shells")
    void no_sentence_and_no_decision_runs(List<String> shell) throws Exception {
        String all = AWKWARD.stream().map(PastedReportsIT::printed).collect(Collectors.joining());
        assertThat(paste(shell, all)).isEmpty();
    }

    @ParameterizedTest
    @MethodSource("shells")
    void a_decision_does_not_run_behind_an_open_quote(List<String> shell) throws Exception {
        String decision = ShellText.decision("lockstep 'a; lockstep b;' \"c; lockstep d;\"; lockstep e");
        for (String quote : List.of("'", "\"")) {
            assertThat(paste(shell, ": it" + quote + "s\n" + decision + "\n: it" + quote + "s"))
                    .isEmpty();
        }
    }

    @ParameterizedTest
    @MethodSource("shells")
    void without_its_mark_a_decision_is_its_command(List<String> shell) throws Exception {
        List<String> words =
                AWKWARD.stream().filter(word -> !word.contains("\n")).toList();
        String all = words.stream()
                .map(word -> ShellText.decision("true && lockstep " + RedisCli.quoted(word))
                        .substring(2))
                .collect(Collectors.joining("\n"));
        assertThat(paste(shell, all)).isEqualTo(words);
    }

    @Test
    void ordinaryProseNeedsNoQuotesInTheScriptOrAtATerminal() {
        Finding finding = finding("the primary's AOF is off (appendonly no); enable it");

        assertThat(FixScript.lines("a", List.of(finding)))
                .contains("# the primary’s AOF is off, appendonly no - enable it");
        assertThat(StatusText.terminalLines(status(finding), 100))
                .map(Object::toString)
                .contains("| ERROR: the primary's AOF is off (appendonly no); enable it");
        assertThat(FailureHandler.forTerminal("Refused (why); run:\n  " + ShellText.decision("lockstep 'a|b'")))
                .isEqualTo("| lockstep: Refused (why); run:\n|   # lockstep 'a|b'");
    }

    /** A script ends at its first syntax error, so each line gets a subshell. */
    @ParameterizedTest
    @MethodSource("shells")
    void noLineOfTheReportRuns(List<String> shell) throws Exception {
        DoctorSummary summary = new DoctorSummary(40);
        for (String reported : AWKWARD) {
            List<NotChecked> unchecked = List.of(new NotChecked("code", "a:1", Message.verbatim(reported)));
            summary.add(new Report(reported, 1, List.of(finding(reported)), unchecked, Map.of()));
            summary.addExplanation("code", reported, List.of(finding(reported)));
        }
        String all = Stream.concat(
                        summary.lines().stream(),
                        AWKWARD.stream()
                                .flatMap(reported -> StatusText.terminalLines(status(finding(reported)), 40).stream()))
                .map(line -> "(eval " + RedisCli.quoted(line.toString()) + ")")
                .collect(Collectors.joining("\n"));

        assertThat(paste(shell, all + "\nlockstep end")).containsExactly("end");
    }

    @ParameterizedTest
    @MethodSource("shells")
    void theFixScriptRunsOnlyTheSafeCommands(List<String> shell) throws Exception {
        String script = Stream.concat(
                        FixScript.header().stream(),
                        AWKWARD.stream()
                                .flatMap(reported -> FixScript.lines(reported, List.of(finding(reported))).stream()))
                .collect(Collectors.joining("\n"));

        assertThat(paste(shell, script)).hasSameSizeAs(AWKWARD).containsOnly("safe");
    }
}
