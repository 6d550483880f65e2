package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** An operator's shell, into which the lines of findings are pasted. */
final class Shell {

    static final String SECRET = "data-s3cret";
    static final String WATCHER = "watch-s3cret";

    /** redis-cli offers the one password of the environment to sentinels that have none, and a fix reports what it finds. */
    private static final Pattern HARMLESS = Pattern.compile(
            "AUTH failed: ERR AUTH <password> called without.*|\\[ERR] (Nodes don't agree|Not all 16384 slots).*");

    private final Path folder;
    private final SetUp setUp;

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
        Files.createSymbolicLink(folder.resolve("redis-cli"), cli.get());
    }

    /** Runs the lines of all warnings and errors from top to bottom; a shell skips the choices. */
    void paste(Report report) {
        report.findings().stream()
                .filter(finding -> finding.severity() != Severity.NOTE)
                .forEach(finding -> paste(finding.cure()));
    }

    void paste(String cure) {
        cure.lines().filter(line -> line.contains("redis-cli -")).forEach(line -> run(line));
    }

    /** Runs the choices too. */
    void choose(String cure) {
        paste(cure.replace("\n# ", "\n"));
    }

    private void run(String line) {
        assertThat(line).doesNotContain(SECRET, WATCHER);
        ProcessBuilder shell =
                new ProcessBuilder("sh", "-c", line).directory(folder.toFile()).redirectErrorStream(true);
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
            // What redis-cli --cluster fix asks for.
            Process process = shell.redirectInput(Files.writeString(folder.resolve("answers"), "yes\n")
                            .toFile())
                    .start();
            String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            int status = process.waitFor();
            // A fix exits with 1 while the nodes disagree. The caller then waits until they are healthy.
            if (!line.contains("--cluster fix") || !out.contains("Nodes don't agree")) {
                assertThat(status).as(line + "\n" + out).isZero();
            }
            assertThat(HARMLESS.matcher(out).replaceAll(""))
                    .as(line)
                    .doesNotContainIgnoringCase("error")
                    .doesNotContain("ERR", "NOAUTH", "NOPERM");
        } catch (IOException e) {
            throw new UncheckedIOException(line, e);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
