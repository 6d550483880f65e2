package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.Child;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A file with a command that the heap cannot hold. */
@Tag("long")
class SmallHeapIT {
    private static final int LARGE = 40 << 20;

    @TempDir
    private Path temp;

    private Path largeFile() throws IOException {
        return Files.writeString(
                temp.resolve("large.aof"),
                "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$" + LARGE + "\r\n" + "x".repeat(LARGE) + "\r\n");
    }

    private Child start(String... args) throws IOException {
        return Child.start(temp, Map.of("JAVA_TOOL_OPTIONS", "-Xmx40m"), args);
    }

    private static void assertNoVerdict(Child child) throws Exception {
        assertThat(child.end()).as(child.err()).isEqualTo(1);
        assertThat(child.err())
                .contains("byte 0 of", "large.aof does not fit", "JDK_JAVA_OPTIONS=-Xmx")
                .doesNotContainIgnoringCase("damage", "sound", "\tat ");
    }

    @Test
    void theFileAndTheCureAreNamedBeforeTheTargetChanges() throws Exception {
        Path file = largeFile();
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            target.primary().command("SET", "living", "1");
            String to = "--to=" + target.uri() + "?connectTimeout=5000ms";
            try (Child verify = start("verify", file.toString());
                    Child load = start("sync", "--from=file:" + file, to, "--existing=wipe", "--salvage")) {
                assertNoVerdict(verify);
                assertNoVerdict(load);
            }
            assertThat(target.primary().command("GET", "living")).isEqualTo("1");
        }
    }

    @Test
    void aWrongChecksumStillMeansDamage() throws Exception {
        largeFile();
        Files.writeString(temp.resolve("a.manifest"), "file large.aof seq 1 type i sha256 " + "0".repeat(64));
        try (Child verify = start("verify", temp.toString())) {
            assertThat(verify.end()).as(verify.err()).isEqualTo(3);
        }
    }
}
