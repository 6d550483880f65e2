package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.topology.internal.ShellText;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** An operator's shells, into which whole cures are pasted by turns: sh, bash, and the zsh of {@code -Dlockstep.zsh-bin}. */
final class Shell {

    static final String SECRET = "data-s3cret";
    static final String WATCHER = "watch-s3cret";

    private static final String END = ",,,";

    /** redis-cli offers the one password of the environment to sentinels that have none, and a fix reports what it finds. */
    private static final Pattern HARMLESS = Pattern.compile(
            "AUTH failed: ERR AUTH <password> called without.*|\\[ERR] (Nodes don't agree|Not all 16384 slots).*");

    private final Path folder;
    private final SetUp setUp;
    private int turn;

    /** Skips the test if there is no redis-cli or valkey-cli, neither beside the tests' server, nor beside that of {@code -Dlockstep.other-server-bin}, nor on the PATH. */
    Shell(Path folder, SetUp setUp) throws IOException {
        Optional<Path> cli = Stream.concat(
                        Stream.of("lockstep.server-bin", "lockstep.other-server-bin")
                                .map(name -> System.getProperty(name, ""))
                                .filter(file -> !file.isEmpty())
                                .map(file -> Path.of(file).toAbsolutePath().getParent()),
                        Stream.of(System.getenv("PATH").split(File.pathSeparator, -1))
                                .map(Path::of))
                .flatMap(each -> Stream.of(each.resolve("redis-cli"), each.resolve("valkey-cli")))
                .filter(Files::isExecutable)
                .findFirst();
        assumeTrue(cli.isPresent(), "there is no redis-cli");
        this.folder = folder;
        this.setUp = setUp;
        this.turn = setUp.ordinal();
        Files.createSymbolicLink(folder.resolve("redis-cli"), cli.get());
    }

    /** Pastes the cure as the doctor prints it. Its choices must not run. */
    void paste(String cure) {
        run(cure.lines().map(Shell::asShellLine).toList());
    }

    /** Runs the choices too. */
    void choose(String cure) {
        run(withChoices(cure));
    }

    /** Runs only those choices whose commands match. */
    void choose(String cure, Pattern commands) {
        run(cure.lines()
                .filter(line -> ShellText.isDecision(line)
                        && commands.matcher(ShellText.commandOf(line)).find())
                .map(Shell::taken)
                .toList());
    }

    private static String taken(String decision) {
        return (decision.contains("--cluster fix") ? "echo yes | " : "") + decision.substring(2);
    }

    private List<String> next() {
        String zsh = System.getProperty("lockstep.zsh-bin", "");
        // Only an interactive zsh has no comments. Without a session of its own it would read from the terminal.
        List<List<String>> all =
                List.of(List.of("sh"), List.of("bash"), List.of("setsid", "-w", zsh, "-f", "-i", "+Z"));
        return all.get(turn++ % (zsh.isEmpty() ? 2 : 3));
    }

    private void run(List<String> lines) {
        assertThat(String.join("\n", lines)).doesNotContain(SECRET, WATCHER);
        List<String> commands = lines.stream().filter(Shell::runs).toList();
        if (lines.isEmpty()) {
            return;
        }
        List<String> program = next();
        String[] reported = typeInto(program, lines).split(END, -1);
        assertThat(reported).as(program + " ran " + commands).hasSize(commands.size() + 1);
        for (int i = 0; i < commands.size(); i++) {
            String what = program + " " + commands.get(i);
            // A fix exits with 1 while the nodes disagree. The caller then waits until they are healthy.
            if (!what.contains("--cluster fix") || !reported[i].contains("Nodes don't agree")) {
                assertThat(reported[i]).as(what).endsWith("status 0");
            }
            assertThat(HARMLESS.matcher(reported[i]).replaceAll(""))
                    .as(what)
                    .doesNotContainIgnoringCase("error")
                    .doesNotContain("ERR", "NOAUTH", "NOPERM");
        }
    }

    private static boolean runs(String line) {
        return !line.startsWith(": ") && !line.startsWith("# ");
    }

    /** Returns the output of each command, with its status and {@link #END}. */
    private String typeInto(List<String> program, List<String> lines) {
        ProcessBuilder shell = new ProcessBuilder(program)
                .directory(folder.toFile())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD);
        shell.environment().remove("REDISCLI_AUTH");
        if (setUp == SetUp.FEW_RIGHTS) {
            shell.environment().put("REDIS_ADMIN", "default");
        }
        if (setUp != SetUp.NO_PASSWORD) {
            shell.environment().put("REDISCLI_AUTH", SECRET);
        }
        shell.environment().put("REDIS_SENTINEL_PASSWORD", WATCHER);
        shell.environment().merge("PATH", folder.toString(), (path, first) -> first + File.pathSeparator + path);
        try {
            Path out = Files.writeString(folder.resolve("told"), "");
            List<String> typed = lines.stream()
                    .map(line -> runs(line) ? "{ " + line + "; echo status $?" + END + "; } >>told 2>&1" : line)
                    .toList();
            Process process = shell.redirectInput(
                            Files.write(folder.resolve("typed"), typed).toFile())
                    .start();
            try {
                assertThat(process.waitFor(2 * Patient.BOUND.toSeconds(), TimeUnit.SECONDS))
                        .as(program + " ends " + lines)
                        .isTrue();
            } finally {
                process.descendants().forEach(ProcessHandle::destroyForcibly);
                process.destroyForcibly();
            }
            return Files.readString(out);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    /** As {@link #choose(String)}, where servers die and commands fail. */
    void chooseInVain(String cure) {
        typeInto(next(), withChoices(cure));
    }

    private static List<String> withChoices(String cure) {
        return cure.lines()
                .map(line -> ShellText.isDecision(line) ? taken(line) : asShellLine(line))
                .toList();
    }

    private static String asShellLine(String line) {
        return ShellText.isCommand(line) || ShellText.isDecision(line) ? line : ShellText.remark(line);
    }
}
