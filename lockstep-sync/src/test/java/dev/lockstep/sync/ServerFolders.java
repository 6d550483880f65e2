package dev.lockstep.sync;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.zip.GZIPOutputStream;
import org.awaitility.Awaitility;

/** The files that real servers write, for the tests that load them. */
final class ServerFolders {

    private ServerFolders() {}

    static Path of(LocalDeployment deployment) {
        return deployment.primary().directory();
    }

    static Path snapshot(LocalDeployment deployment) {
        deployment.primary().command("SAVE");
        return of(deployment).resolve("dump.rdb");
    }

    /** Has the server put all its data into a new base. */
    static void rewrite(LocalServer server) {
        awaitRewrite(server);
        server.command("BGREWRITEAOF");
        awaitRewrite(server);
    }

    private static void awaitRewrite(LocalServer server) {
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .until(() -> String.valueOf(server.command("INFO", "persistence"))
                        .contains("aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0"));
    }

    static Load load(LocalDeployment target, Path... paths) {
        return Load.from(paths).to(Deployment.parse(Copies.slow(target.uri())));
    }

    /** Commands as an append-only file has them. Spaces separate their words. */
    static byte[] commands(String... lines) {
        StringBuilder text = new StringBuilder();
        for (String line : lines) {
            String[] words = line.split(" ", -1);
            text.append('*').append(words.length).append("\r\n");
            for (String word : words) {
                text.append('$')
                        .append(word.length())
                        .append("\r\n")
                        .append(word)
                        .append("\r\n");
            }
        }
        return text.toString().getBytes(StandardCharsets.US_ASCII);
    }

    static byte[] packed(byte[] plain) throws IOException {
        ByteArrayOutputStream packed = new ByteArrayOutputStream();
        try (GZIPOutputStream out = new GZIPOutputStream(packed)) {
            out.write(plain);
        }
        return packed.toByteArray();
    }
}
