package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.internal.log.LogLines;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires Linux or macOS: POSIX file modes")
@Isolated("it reads the log")
class SecretFileTest {

    @TempDir
    private Path dir;

    private SecretFile file(String permissions, byte[] content) throws IOException {
        Path file = Files.write(dir.resolve("secret"), content);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(permissions));
        return new SecretFile("passwordFile", file, "in the URI");
    }

    private SecretFile file(String content) throws IOException {
        return file("rw-------", content.getBytes(StandardCharsets.UTF_8));
    }

    @ParameterizedTest
    @ValueSource(strings = {"rw-------", "r--------", "rw-r--r--", "r--r-----", "r--r--r--"})
    void a_secret_is_read_as_kubernetes_and_people_leave_it(String permissions) throws IOException {
        assertThat(file(permissions, "s3cret\n".getBytes(StandardCharsets.UTF_8))
                        .read())
                .isEqualTo("s3cret");
    }

    @ParameterizedTest
    @ValueSource(strings = {"rw-rw----", "rw----rw-", "rw--w----"})
    void what_others_may_write_is_refused(String permissions) throws IOException {
        SecretFile file = file(permissions, "s3cret\n".getBytes(StandardCharsets.UTF_8));

        assertThatThrownBy(file::read)
                .hasMessageContaining("passwordFile " + dir.resolve("secret"))
                .hasMessageContaining(permissions)
                .hasMessageContaining("chmod go-w")
                .hasMessageNotContaining("s3cret");
    }

    @Test
    void what_everybody_may_read_is_warned_of_once() throws IOException {
        try (LogLines log = new LogLines(SecretFile.class.getName())) {
            file("r--r-----", "s3cret".getBytes(StandardCharsets.UTF_8)).read();
            assertThat(log.lines()).isEmpty();

            Files.delete(dir.resolve("secret"));
            SecretFile open = file("rw-r--r--", "s3cret".getBytes(StandardCharsets.UTF_8));
            open.read();
            open.read();
            new SecretFile("other", dir.resolve("secret"), "").read();

            assertThat(log.lines())
                    .singleElement()
                    .asString()
                    .contains("every user", "chmod o-r", "0440")
                    .doesNotContain("s3cret");
        }
    }

    @ParameterizedTest
    @CsvSource({"UTF-8, true", "UTF-8, false", "UTF-16LE, true", "UTF-16BE, true"})
    void the_encoding_does_not_matter(String charset, boolean mark) throws IOException {
        String text = (mark ? "\uFEFF" : "") + "pässword\r\nnot this";

        assertThat(file("rw-------", text.getBytes(Charset.forName(charset))).read())
                .isEqualTo("pässword");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "'s3cret \n' | remove it or, if it is part of the secret, specify the secret in the URI",
                "'s3cret\t' | remove it",
                "'s3cret\u00A0' | remove it",
                "'' | is empty; expected the secret on its first line",
                "'\n' | is empty",
                "'\ns3cret' | starts with a blank line",
                "'s\u00003\u0000' | UTF-16 without a byte order mark",
            })
    void what_makes_a_wrong_password_is_refused(String content, String text) throws IOException {
        SecretFile file = file(content);

        assertThatThrownBy(file::read)
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(text)
                .hasMessageNotContaining("s3cret");
    }

    @Test
    void what_is_no_text_is_refused() throws IOException {
        SecretFile latin = file("rw-------", "s3crét".getBytes(StandardCharsets.ISO_8859_1));
        assertThatThrownBy(latin::read).hasMessageContaining("save it as UTF-8").hasMessageNotContaining("s3cr");

        SecretFile folder = new SecretFile("passwordFile", dir.resolve("none"), "");
        assertThatThrownBy(folder::read).hasMessageContaining("cannot be read: no such file");

        SecretFile big = file("x".repeat(100_000));
        assertThatThrownBy(big::read).hasMessageContaining("64 KiB");
    }
}
