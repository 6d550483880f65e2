package dev.lockstep.topology.internal.connect;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.TopologyException;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisConnectionException;
import java.net.ConnectException;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class ProblemTest {

    private static final ConnectionStyle PLAIN = ConnectionStyle.toDataNode(Deployment.parse("redis://h", Map.of()));

    @Test
    void what_has_no_message_is_told_in_words_all_the_same() {
        assertThat(Problem.of(new CompletionException(new TimeoutException()), PLAIN)
                        .text())
                .isEqualTo("timed out waiting for a response");
        assertThat(Problem.of(new IllegalStateException(), PLAIN).text()).isEqualTo("IllegalStateException");
    }

    /** Lettuce reports the second if the server closes the connection before Lettuce has looked up its handshake handler. */
    @ParameterizedTest
    @ValueSource(strings = {"Connection closed prematurely", "RedisHandshakeHandler not registered"})
    void a_server_that_closes_a_new_connection_may_want_tls(String message) {
        Throwable failure = new RedisConnectionException("Unable to connect", new IllegalStateException(message));

        assertThat(Problem.of(failure, PLAIN))
                .returns(TopologyException.Kind.UNREACHABLE, Problem::kind)
                .returns(false, Problem::permanent)
                .returns(ProblemCause.OTHER, Problem::cause)
                .returns(
                        "the server closes new connections (it may be a proxy with no available backend);"
                                + " if the server requires TLS, use a TLS scheme such as rediss://",
                        Problem::text);
    }

    static Stream<Arguments> failures() {
        return Stream.of(
                arguments(new ConnectException("Connection refused"), ProblemCause.CONNECTION_REFUSED, true, true),
                arguments(new TimeoutException(), ProblemCause.TIMEOUT, true, true),
                arguments(new RedisCommandTimeoutException("in any words"), ProblemCause.TIMEOUT, true, true),
                arguments(new Problem.PollTimeoutException(), ProblemCause.TIMEOUT, true, true),
                arguments(new UnknownHostException(), ProblemCause.UNKNOWN_HOST, false, true),
                arguments(new SocketException("No route to host"), ProblemCause.NO_ROUTE, false, true),
                arguments(new SocketException("Network is unreachable"), ProblemCause.NO_ROUTE, false, true),
                arguments(new IllegalStateException("connection refused"), ProblemCause.OTHER, false, false));
    }

    @ParameterizedTest
    @MethodSource("failures")
    void a_failure_has_a_cause(Throwable failure, ProblemCause cause, boolean mayBeDead, boolean outOfReach) {
        assertThat(Problem.of(new CompletionException(failure), PLAIN).cause()).isEqualTo(cause);
        assertThat(cause.mayBeDead()).isEqualTo(mayBeDead);
        assertThat(cause.isOutOfReach()).isEqualTo(outOfReach);
    }

    @ParameterizedTest
    @CsvSource({
        "BUSY Redis is busy running a script. You can only call SCRIPT KILL, BUSY_SCRIPT",
        "BUSY Redis is busy running a script. You can only call FUNCTION KILL, BUSY_FUNCTION",
        "BUSY Slow module operation, OTHER",
        "ERR max number of clients reached, MAX_CLIENTS",
        "NOAUTH Authentication required, OTHER",
    })
    void an_error_reply_has_a_cause(String reply, ProblemCause cause) {
        assertThat(Problem.ofReply(reply, false).cause()).isEqualTo(cause);
        assertThat(cause.isOutOfReach()).isFalse();
    }
}
