package dev.lockstep.watch.internal.monitor;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.watch.internal.io.Http;
import dev.lockstep.watch.internal.io.Threads;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.WatchState.CopyView;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What watch makes of the answers at the address of a copy. */
@Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class CopyMonitorTest {

    private static final String OK = "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n";
    private static final String LEAST = "{\"schemaVersion\":1,\"from\":\"a\",\"to\":\"b\",\"phase\":\"live\"";

    @ParameterizedTest
    @ValueSource(strings = {LEAST + "}", LEAST + ",\"later\":{\"x\":[1]}}"})
    void anOlderAndANewerSyncAreRead(String json) throws IOException {
        CopyView view = view(OK + json, false);
        assertThat(view.findings()).isEmpty();
        assertThat(view.state().phase()).isEqualTo("live");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "null",
                "{}",
                "<html>",
                "{\"schemaVersion\":1}",
                LEAST + ",\"comparison\":{}}",
                LEAST + ",\"member\":\"0/999999999\"}"
            })
    void anotherServerIsNoCopy(String body) throws IOException {
        assertThat(why(view(OK + body, false))).endsWith("the response is not from lockstep sync");
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {OK, "HTTP/1.1 200 OK\r\nSlow: "})
    void anAnswerThatNeverEndsIsNone(String beginning) throws IOException {
        assertThat(why(view(beginning, true))).contains("timed out");
    }

    @Test
    void aDataServerIsNoCopy() throws IOException {
        assertThat(why(view("-ERR unknown command\r\n", false))).endsWith("the response is not from lockstep sync");
    }

    @Test
    void aPortThatCannotExistIsRefused() {
        assertThatThrownBy(() -> Http.parseUrl("http://127.0.0.1:96410", "It")).hasMessageContaining("malformed");
    }

    private static String why(CopyView view) {
        assertThat(view.reached()).isFalse();
        return view.findings().get(0).seen();
    }

    /** Asks once. The copy was unreachable before, so that the finding need not last first. */
    private static CopyView view(String answer, boolean endless) throws IOException {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            Threads.daemonFactory("answer")
                    .newThread(() -> answer(server, answer, endless))
                    .start();
            Issue before = new Issue(
                    "copy-unreachable",
                    "error",
                    "the copy x",
                    null,
                    null,
                    "",
                    "",
                    "",
                    Instant.EPOCH,
                    false,
                    null,
                    null,
                    null,
                    null);
            URI url = URI.create("http://127.0.0.1:" + server.getLocalPort());
            CopyMonitor copy = new CopyMonitor("x", List.of(url), () -> null, Duration.ofSeconds(10), List.of(before));
            copy.poll(Runnable::run, Clock.systemUTC());
            return copy.view();
        }
    }

    private static void answer(ServerSocket server, String answer, boolean endless) {
        try (Socket socket = server.accept()) {
            BufferedReader request = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
            var unused = request.lines().filter(String::isEmpty).findFirst();
            socket.getOutputStream().write(answer.getBytes(UTF_8));
            while (endless && !server.isClosed()) {
                socket.getOutputStream().write(' ');
                Thread.sleep(100);
            }
        } catch (IOException | InterruptedException e) {
            // Watch has hung up.
        }
    }
}
