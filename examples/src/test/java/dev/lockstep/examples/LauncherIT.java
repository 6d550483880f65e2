package dev.lockstep.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The first run of {@code ./lockstep}, in a checkout without sources. Scripts stand in for Java and Maven, except in one test. */
@Timeout(60)
@Tag("long")
class LauncherIT {

    /** Stays in its second module until the file "go" is there. Like a JVM, it answers Ctrl-C with an ordinary exit. */
    private static final String MAVEN = """
            trap 'exit 130' INT
            echo $$ >> builds
            echo '[INFO] Building lockstep-bom 0.2.0                [1/2]'
            echo '[WARNING] of no interest'
            echo '[INFO] Building lockstep-cli 0.2.0                [2/2]'
            until [ -e go ]; do echo '[INFO] Downloading from central'; sleep 0.1; done
            echo '[INFO] Building jar: lockstep.jar'
            touch lockstep-cli/target/lockstep.jar
            """;

    @TempDir
    private Path checkout;

    private final List<Process> started = new ArrayList<>();

    @BeforeEach
    void copyTheLauncher() throws IOException {
        for (String name : List.of("lockstep", "lockstep-cli/src/main/sh/launch.sh", ".mvn/jvm.config")) {
            Files.createDirectories(checkout.resolve(name).getParent());
            Files.copy(Repository.ROOT.resolve(name), checkout.resolve(name), StandardCopyOption.COPY_ATTRIBUTES);
        }
    }

    @AfterEach
    void stopWhatRuns() {
        for (Process launcher : started) {
            launcher.descendants().forEach(ProcessHandle::destroyForcibly);
            launcher.destroyForcibly();
        }
    }

    private Path standIns() throws IOException {
        Path home = checkout.resolve("stand-ins");
        Files.createDirectories(home.resolve("bin"));
        Files.writeString(home.resolve("release"), "JAVA_VERSION=\"25\"\n");
        for (var script :
                Map.of("mvn", MAVEN, "java", "echo the result", "javac", "").entrySet()) {
            Path file = Files.writeString(home.resolve("bin/" + script.getKey()), "#!/bin/sh\n" + script.getValue());
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
        }
        return home;
    }

    /** As a terminal starts it: in a process group of its own, and with Ctrl-C not ignored. */
    private Process start(String name, Path javaHome) throws IOException {
        ProcessBuilder launcher = new ProcessBuilder("setsid", "env", "--default-signal=INT", "bash", "lockstep")
                .directory(checkout.toFile())
                .redirectOutput(checkout.resolve(name + ".out").toFile())
                .redirectError(checkout.resolve(name + ".err").toFile());
        Map<String, String> environment = launcher.environment();
        environment.keySet().removeIf(variable -> variable.startsWith("MAVEN_")); // of the build that runs this test
        environment.put("JAVA_HOME", javaHome.toString());
        environment.merge("PATH", javaHome + "/bin", (path, first) -> first + File.pathSeparator + path);
        Process process = launcher.start();
        started.add(process);
        return process;
    }

    private String read(String file) {
        return Repository.read(checkout.resolve(file));
    }

    private void await(String file, String text) throws InterruptedException {
        while (!read(file).contains(text)) {
            Thread.sleep(20);
        }
    }

    @Test
    void aBuildShowsItsProgressWhileItRunsAndLeavesStdoutToTheCommand() throws Exception {
        Process launcher = start("first", standIns());
        await("first.err", "[2/2] lockstep-cli .");
        Files.createFile(checkout.resolve("go"));

        assertThat(launcher.waitFor()).isZero();
        assertThat(read("first.out")).isEqualTo("the result\n");
        assertThat(read("first.err")).contains("[1/2] lockstep-bom").doesNotContain("INFO", "WARNING", "jar");
    }

    @Test
    void aSecondRunSaysThatItWaitsAndDoesNotBuild() throws Exception {
        Path standIns = standIns();
        Process first = start("first", standIns);
        await("first.err", "[2/2]");
        Process second = start("second", standIns);
        await("second.err", "Waiting for another process");
        Files.createFile(checkout.resolve("go"));

        assertThat(first.waitFor()).isZero();
        assertThat(second.waitFor()).isZero();
        assertThat(read("second.out")).isEqualTo("the result\n");
        assertThat(read("builds")).hasLineCount(1);
    }

    @Test
    void ctrlCEndsTheBuildAndIsNoFailure() throws Exception {
        Process launcher = start("first", standIns());
        await("first.err", "[2/2]");
        new ProcessBuilder("bash", "-c", "kill -INT -- -" + launcher.pid())
                .start()
                .waitFor();

        assertThat(launcher.waitFor()).isEqualTo(130);
        assertThat(ProcessHandle.of(Long.parseLong(read("builds").strip()))).isEmpty();
        assertThat(read("first.out")).isEmpty();
        assertThat(read("first.err")).doesNotContain("failed");
    }

    @Test
    void aFailedBuildShowsTheErrorsOfTheRealMavenWithoutColourCodes() throws Exception {
        assumeTrue(
                Stream.of(System.getenv("PATH").split(File.pathSeparator, -1))
                        .anyMatch(folder -> Files.isExecutable(Path.of(folder, "mvn"))),
                "mvn is on the PATH");
        Files.writeString(checkout.resolve("pom.xml"), "<project>");

        Process launcher = start("first", Path.of(System.getProperty("java.home")));

        assertThat(launcher.waitFor()).isEqualTo(1);
        assertThat(read("first.out")).isEmpty();
        assertThat(read("first.err"))
                .contains("[ERROR]", "pom.xml", "Build failed")
                .doesNotContain("\033");
        assertThat(read("lockstep-cli/target/build.log")).contains("[INFO]").doesNotContain("\033");
    }
}
