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
import java.util.stream.Stream;

/** An operator's shell, into which the lines of findings are pasted. */
final class Shell {

    static final String SECRET = "data-s3cret";
    static final String WATCHER = "watch-s3cret";

    private final Path folder;

    /** Skips the test if there is no redis-cli or valkey-cli, neither beside the server that the tests run on nor on the PATH. */
    Shell(Path folder) throws IOException {
        Optional<Path> cli = Stream.concat(
                        Stream.of(System.getProperty("lockstep.server-bin", ""))
                                .filter(file -> !file.isEmpty())
                                .map(file -> Path.of(file).toAbsolutePath().getParent()),
                        Stream.of(System.getenv("PATH").split(File.pathSeparator, -1))
                                .map(Path::of))
                .flatMap(each -> Stream.of(each.resolve("redis-cli"), each.resolve("valkey-cli")))
                .filter(Files::isExecutable)
                .findFirst();
        assumeTrue(cli.isPresent(), "there is no redis-cli");
        this.folder = folder;
        Files.createSymbolicLink(folder.resolve("redis-cli"), cli.get());
    }

    /** Runs the lines of all warnings and errors from top to bottom; a shell skips the choices. */
    void paste(Report report, boolean withPassword) {
        report.findings().stream()
                .filter(finding -> finding.severity() != Severity.NOTE)
                .forEach(finding -> paste(finding.cure(), withPassword));
    }

    void paste(String cure, boolean withPassword) {
        cure.lines().filter(line -> line.contains("redis-cli -")).forEach(line -> run(line, withPassword));
    }

    private void run(String line, boolean withPassword) {
        assertThat(line).doesNotContain(SECRET, WATCHER);
        ProcessBuilder shell =
                new ProcessBuilder("sh", "-c", line).directory(folder.toFile()).redirectErrorStream(true);
        shell.environment().remove("REDISCLI_AUTH");
        if (withPassword) {
            shell.environment().put("REDISCLI_AUTH", SECRET);
        }
        shell.environment().put("REDIS_SENTINEL_PASSWORD", WATCHER);
        shell.environment().merge("PATH", folder.toString(), (path, first) -> first + File.pathSeparator + path);
        try {
            Process process = shell.start();
            process.getOutputStream().close();
            String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(process.waitFor()).as(line + "\n" + out).isZero();
            // With one password in the environment, redis-cli also offers it to sentinels that have none.
            assertThat(out.replaceAll("AUTH failed: ERR AUTH <password> called without.*", ""))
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
