package dev.lockstep.drill.internal.faults;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;

/** A shell in a folder that is also first on its PATH. */
record GuardShell(Path folder, Map<String, String> environment) {
    static final String SECRET = "s3cret-word";
    static final Path SCRIPT = Path.of("../deploy/guard.sh").toAbsolutePath();
    static final String GUARD = "exec '" + SCRIPT + "' --timeout 10 ";

    record Ended(int code, String out, String said) {
        Ended with(int expected, String words) {
            assertThat(code).as(said).isEqualTo(expected);
            assertThat(said).contains(words).doesNotContain(SECRET);
            return this;
        }
    }

    String path() {
        return folder + ":" + System.getenv("PATH");
    }

    void install(String name, String script) throws IOException {
        Files.setPosixFilePermissions(
                Files.writeString(folder.resolve(name), script), PosixFilePermissions.fromString("rwx------"));
    }

    Ended run(String line) throws IOException, InterruptedException {
        Path out = folder.resolve("out");
        Path said = folder.resolve("said");
        ProcessBuilder builder = new ProcessBuilder("/bin/sh", "-c", line)
                .directory(folder.toFile())
                .redirectOutput(out.toFile())
                .redirectError(said.toFile());
        builder.environment().putAll(environment);
        builder.environment().put("PATH", path());
        Process process = builder.start();
        try {
            assertThat(process.waitFor(120, SECONDS)).as(line).isTrue();
            return new Ended(
                    process.exitValue(),
                    Files.readString(out).strip(),
                    Files.readString(said).strip());
        } finally {
            process.destroy();
        }
    }
}
