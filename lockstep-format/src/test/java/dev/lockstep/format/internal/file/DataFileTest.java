package dev.lockstep.format.internal.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.command.CommandStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HexFormat;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DataFileTest {

    private static final byte[] BYTES = "0123456789".getBytes(StandardCharsets.US_ASCII);
    private static final String SHA_256 =
            HexFormat.of().formatHex(DataFile.newSha256().digest(BYTES));

    @TempDir
    Path folder;

    @Test
    void theHashDoesNotReadAgainWhatWasReadInOrder() throws Exception {
        Path path = Files.write(folder.resolve("a.aof"), BYTES);
        try (DataFile file = DataFile.open(path)) {
            file.startHash();
            file.readBytes(0, 4);
            file.readBytes(2, 4);
            file.readBytes(8, 2);
            Files.writeString(path, "xxxxxx", StandardOpenOption.WRITE);

            assertThat(file.sha256()).isEqualTo(SHA_256);
            assertThat(file.sha256()).as("a second hash reads all").isNotEqualTo(SHA_256);
        }
    }

    @Test
    void thePackedFormStandsInForAFileThatIsGone() throws Exception {
        Path path = folder.resolve("a.aof");
        assertThatThrownBy(() -> DataFile.openStream(path))
                .isInstanceOf(NoSuchFileException.class)
                .hasMessageEndingWith("a.aof");
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(DataFile.compressedPath(path)))) {
            out.write(BYTES);
        }

        try (InputStream stream = DataFile.openStream(path);
                DataFile file = DataFile.openOrCompressed(path)) {
            assertThat(stream).hasBinaryContent(BYTES);
            assertThat(file.sha256()).isEqualTo(SHA_256);
        }
    }

    @Test
    void aWordMayBeLongerThanTheDefaultOfServers() throws Exception {
        Path path = Files.writeString(
                folder.resolve("a.aof"), "*1\r\n$" + (CommandStream.MAX_BULK_BYTES + 1) + "\r\nbegun");
        try (DataFile file = DataFile.open(path)) {
            CommandStream commands = file.commands(0, Long.MAX_VALUE);

            assertThat(commands.next(0)).isNull();
            assertThat(commands.hasPartialUnit()).isTrue();
        }
    }
}
