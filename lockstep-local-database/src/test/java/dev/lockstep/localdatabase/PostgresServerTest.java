package dev.lockstep.localdatabase;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@EnabledOnOs(value = OS.LINUX, disabledReason = "Requires Linux: the bundled PostgreSQL")
class PostgresServerTest {

    /** Finds the programs, and dies as by SIGKILL: without its shutdown hooks. */
    static final class Killed {
        public static void main(String... none) throws IOException {
            PostgresServer.openBinariesArchive().close();
            Runtime.getRuntime().halt(0);
        }
    }

    @Test
    void findingTheProgramsLeavesNoFileEvenIfTheJvmIsKilled(@TempDir Path temp) throws Exception {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        Process process = new ProcessBuilder(
                        java,
                        "-XX:-UsePerfData",
                        "-Djava.io.tmpdir=" + temp,
                        "-cp",
                        System.getProperty("java.class.path"),
                        Killed.class.getName())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);

        assertThat(process.waitFor()).as(output).isZero();
        assertThat(temp).isEmptyDirectory();
    }
}
