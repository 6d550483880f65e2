package dev.lockstep.watch.internal.web;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.watch.internal.io.HttpReply;
import java.io.IOException;
import java.net.Socket;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

class WebServerTest {

    private static final String TOKEN = "0123456789abcdef";

    @Test
    void otherMachinesNeedAGoodToken() {
        assertThatThrownBy(() -> AccessPolicy.of(":9640", null)).hasMessageContaining("requires a token");
        assertThatThrownBy(() -> AccessPolicy.of("9640", "secret"))
                .hasMessageContaining("length 6")
                .hasMessageNotContaining("secret");
        assertThatThrownBy(() -> AccessPolicy.of("70000", null)).hasMessageContaining("Invalid listen address");
    }

    @Test
    void withATokenOnlyProbesAreFree() throws IOException {
        try (WebServer server = start(TOKEN)) {
            String basic = Base64.getEncoder().encodeToString(("me:" + TOKEN).getBytes(UTF_8));
            assertThat(ask(server, "GET /", "Host: a")).startsWith("HTTP/1.1 401");
            assertThat(ask(server, "GET /", "Authorization: Bearer x" + TOKEN)).startsWith("HTTP/1.1 401");
            assertThat(ask(server, "GET /", "Authorization: Bearer " + TOKEN)).startsWith("HTTP/1.1 200");
            assertThat(ask(server, "GET /", "Authorization: Basic " + basic)).startsWith("HTTP/1.1 200");
            assertThat(ask(server, "GET /healthz", "Host: a")).startsWith("HTTP/1.1 200");
        }
    }

    @Test
    void withoutATokenOnlyTheNamesOfThisMachineAreServed() throws IOException {
        try (WebServer server = start(null)) {
            assertThat(ask(server, "GET /?lang=zh", "Host: localhost:1"))
                    .startsWith("HTTP/1.1 200")
                    .contains("default-src 'self'");
            assertThat(ask(server, "GET /", "Host: localhost.example")).startsWith("HTTP/1.1 403");
            assertThat(ask(server, "POST /", "Host: localhost")).startsWith("HTTP/1.1 405");
            assertThat(ask(server, "GET /../Page.class", "Host: localhost")).startsWith("HTTP/1.1 404");
        }
    }

    @Test
    void everyFileOfThePageIsServed() throws URISyntaxException {
        String[] files = Path.of(
                        Page.class.getResource("/dev/lockstep/watch/page").toURI())
                .toFile()
                .list();
        assertThat(files)
                .filteredOn(file -> !file.equals("index.html"))
                .containsExactlyInAnyOrderElementsOf(Page.FILES);
    }

    private static WebServer start(String token) {
        Map<String, WebServer.Route> routes = new HashMap<>(Page.routes());
        routes.put("/healthz", query -> HttpReply.text(200, "ok"));
        return new WebServer(AccessPolicy.of("0", token), routes);
    }

    private static String ask(WebServer server, String request, String header) throws IOException {
        try (Socket socket = new Socket(server.uri().getHost(), server.uri().getPort())) {
            socket.getOutputStream()
                    .write((request + " HTTP/1.1\r\n" + header + "\r\nConnection: close\r\n\r\n").getBytes(UTF_8));
            return new String(socket.getInputStream().readAllBytes(), UTF_8);
        }
    }
}
