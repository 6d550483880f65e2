package dev.lockstep.cli.shared;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.watch.StatusServer;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class TokenOptionTest {
    private static final String FIRST = "0123456789abcdef";
    private static final String SECOND = "fedcba9876543210";

    @Test
    void aChangedFileCountsAtOnceUnlessItHasNoToken(@TempDir Path folder) throws IOException {
        Path file = Files.writeString(Files.createTempFile(folder, "token", ""), FIRST);
        TokenOption option = CommandLine.populateCommand(new TokenOption(), "--token-file=" + file);
        try (StatusServer server = StatusServer.ofCopy(
                option.httpAccess("0"),
                () -> {
                    throw new AssertionError("only the meters are asked for");
                },
                registry -> {})) {
            assertThat(status(server, FIRST)).isEqualTo(200);
            Files.writeString(file, SECOND);
            assertThat(status(server, FIRST)).isEqualTo(401);
            assertThat(status(server, SECOND)).isEqualTo(200);
            Files.writeString(file, "short");
            assertThat(status(server, "short")).isEqualTo(401);
            Files.delete(file);
            assertThat(status(server, FIRST)).isEqualTo(401);
            assertThat(status(server, SECOND)).isEqualTo(200);
        }
    }

    private static int status(StatusServer server, String token) throws IOException {
        HttpURLConnection connection =
                (HttpURLConnection) server.uri().resolve("/metrics").toURL().openConnection();
        try {
            connection.setRequestProperty("Authorization", "Bearer " + token);
            return connection.getResponseCode();
        } finally {
            connection.disconnect();
        }
    }
}
