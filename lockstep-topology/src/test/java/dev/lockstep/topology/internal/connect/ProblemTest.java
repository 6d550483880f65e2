package dev.lockstep.topology.internal.connect;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.TopologyException;
import io.lettuce.core.RedisConnectionException;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ProblemTest {

    private static final ConnectionStyle PLAIN = ConnectionStyle.toDataNode(Deployment.parse("redis://h", Map.of()));

    @Test
    void what_has_no_message_is_told_in_words_all_the_same() {
        assertThat(Problem.of(new CompletionException(new TimeoutException()), PLAIN)
                        .text())
                .isEqualTo("it does not answer in time");
        assertThat(Problem.of(new IllegalStateException(), PLAIN).text()).isEqualTo("IllegalStateException");
    }

    /** Lettuce reports the second if the server closes the connection before Lettuce has looked up its handshake handler. */
    @ParameterizedTest
    @ValueSource(strings = {"Connection closed prematurely", "RedisHandshakeHandler not registered"})
    void a_server_that_closes_a_new_connection_may_want_tls(String message) {
        Throwable failure = new RedisConnectionException("Unable to connect", new IllegalStateException(message));

        assertThat(Problem.of(failure, PLAIN))
                .isEqualTo(new Problem(
                        TopologyException.Kind.UNREACHABLE,
                        "it closes new connections, as a proxy does that has no server behind it; if it wants TLS, use rediss…://",
                        false));
    }
}
