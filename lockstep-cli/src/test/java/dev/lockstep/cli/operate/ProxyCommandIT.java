package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Child;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code proxy} as a service. */
class ProxyCommandIT {
    @Test
    void itReadsItsFileServesMetricsAndDrainsOnTerm(@TempDir Path folder) throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            Path config = Files.writeString(
                    folder.resolve("proxy.yaml"), "deployment: '" + redis.uri() + "'\nport: 0\nlisten: 0\ndrain: 5m");
            try (Child proxy = Child.start(folder, Map.of(), "proxy", "--config", config.toString())) {
                URI http = URI.create(printed(proxy, "Metrics are at "));
                try (Socket client =
                        new Socket("127.0.0.1", Integer.parseInt(printed(proxy, "listens on 127.0.0.1:")))) {
                    client.setSoTimeout(60_000);
                    client.getOutputStream().write("BLPOP jobs 0\r\n".getBytes(StandardCharsets.UTF_8));
                    await().atMost(Duration.ofMinutes(1))
                            .until(() -> String.valueOf(redis.primary().command("INFO", "clients"))
                                    .contains("blocked_clients:1"));
                    assertThat(read(http.resolve("/readyz").toURL().openStream()))
                            .startsWith("ready");
                    String metrics = read(http.resolve("/metrics").toURL().openStream());
                    assertThat(metrics)
                            .contains(
                                    "lockstep_proxy_connections 1",
                                    "lockstep_proxy_accepted_connections_total 1",
                                    "lockstep_proxy_risk{cause=\"login\"} 0");

                    Child.signal("TERM", proxy.pid());
                    printed(proxy, "draining open connections: ");
                    redis.primary().command("RPUSH", "jobs", "last");
                    client.getOutputStream().write("QUIT\r\n".getBytes(StandardCharsets.UTF_8));

                    assertThat(read(client.getInputStream())).endsWith("last\r\n+OK\r\n");
                }
                assertThat(proxy.end()).isZero();
            }
        }
    }

    @Test
    void itTakesABareAddressAndLogsItsStart(@TempDir Path folder) throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Child proxy = Child.start(
                        folder,
                        Map.of(),
                        "proxy",
                        "127.0.0.1:" + redis.primary().port(),
                        "--port",
                        "0",
                        "--ipv4-only",
                        "--log")) {
            await().atMost(Duration.ofMinutes(1))
                    .untilAsserted(() -> assertThat(proxy.err()).contains("INFO  The proxy listens on 127.0.0.1:"));
        }
    }

    /** What follows the text in the next line. */
    private static String printed(Child proxy, String text) throws IOException {
        String line = proxy.line();
        assertThat(line).as(proxy.err()).contains(text);
        return line.substring(line.indexOf(text) + text.length());
    }

    private static String read(InputStream in) throws IOException {
        try (in) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
