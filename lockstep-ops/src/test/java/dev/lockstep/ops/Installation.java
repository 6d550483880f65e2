package dev.lockstep.ops;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** A package that is installed into a temporary folder, and a shell that finds it and no Redis. */
final class Installation {

    enum Kind {
        TAR,
        DEB
    }

    record Result(int exitCode, String output) {}

    /** All that the launcher, the installers and these tests may use. */
    private static final List<String> TOOLS = List.of(
            "bash",
            "sh",
            "tar",
            "gzip",
            "dpkg",
            "dpkg-deb",
            "dpkg-split",
            "diff",
            "readlink",
            "dirname",
            "sed",
            "locale",
            "find",
            "install",
            "mkdir",
            "mv",
            "sync",
            "rm",
            "cat",
            "sleep",
            "setsid",
            "stty",
            "script",
            "grep");

    private static final String DPKG = "dpkg --root=\"$PWD/root\" --log=dpkg.log --force-script-chrootless"
            + " --force-not-root --force-depends --force-bad-path ";

    private final Kind kind;
    private final Path folder;

    Installation(Kind kind, Path folder) throws IOException, InterruptedException {
        this.kind = kind;
        this.folder = Files.createDirectories(folder);
        Files.createDirectory(tools());
        for (String tool : TOOLS) {
            Path program = Stream.of(System.getenv("PATH").split(":", -1))
                    .map(place -> Path.of(place, tool))
                    .filter(Files::isExecutable)
                    .findFirst()
                    .orElse(null);
            if (program != null) {
                Files.createSymbolicLink(tools().resolve(tool), program);
            }
        }
        install();
    }

    void install() throws IOException, InterruptedException {
        String version = System.getProperty("lockstep.version");
        if (kind == Kind.TAR) {
            Path tar = Path.of("target/lockstep-" + version + ".tar.gz").toAbsolutePath();
            succeeds("tar -xzf '" + tar + "' && lockstep-*/install \"$PWD/root/usr\" && rm -r lockstep-*/");
        } else {
            needs("dpkg");
            Files.createDirectories(folder.resolve("root/var/lib/dpkg"));
            succeeds(DPKG + "-i '"
                    + Path.of("target/lockstep_" + version + "_all.deb").toAbsolutePath() + "'");
        }
    }

    void purge() throws IOException, InterruptedException {
        succeeds(DPKG + "--purge lockstep");
    }

    /** Skips the test if the machine lacks this program. */
    void needs(String tool) {
        assumeTrue(Files.exists(tools().resolve(tool)), "there is no " + tool);
    }

    Path prefix() {
        return folder.resolve("root/usr");
    }

    Path tools() {
        return folder.resolve("tools");
    }

    String succeeds(String line) throws IOException, InterruptedException {
        Result result = run(line);
        assertThat(result.exitCode()).as("%s%n%s", line, result.output()).isZero();
        return result.output();
    }

    Result run(String line) throws IOException, InterruptedException {
        Path output = Files.createTempFile(folder, "output", null);
        Process process = shell(line).redirectOutput(output.toFile()).start();
        try {
            assertThat(process.waitFor(3, TimeUnit.MINUTES)).as(line).isTrue();
            return new Result(process.exitValue(), Files.readString(output));
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
        }
    }

    ProcessBuilder shell(String line) {
        ProcessBuilder shell = new ProcessBuilder("bash", "-c", line)
                .directory(folder.toFile())
                .redirectErrorStream(true);
        shell.environment().clear();
        shell.environment().put("PATH", prefix().resolve("bin") + ":" + tools());
        shell.environment().put("HOME", folder.toString());
        shell.environment().put("JAVA_HOME", System.getProperty("java.home"));
        return shell;
    }
}
