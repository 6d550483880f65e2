package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.topology.Message;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which failures make a command go out again. */
class AdminConnectionTest {

    private final AtomicInteger tries = new AtomicInteger();

    private <T> CompletableFuture<T> failing(RedisException failure) {
        tries.incrementAndGet();
        return CompletableFuture.failedFuture(failure);
    }

    @ParameterizedTest
    @CsvSource({"Currently not connected. Commands are rejected., 5", "Connection disconnected, 1"})
    void an_order_is_repeated_only_if_it_was_not_sent(String message, int expected) {
        AdminConnection connection = new AdminConnection(
                Message.verbatim("h:1"),
                () -> failing(new RedisException(message)),
                Duration.ofSeconds(5),
                Causes::localizableRootMessage);

        assertThatThrownBy(() -> connection.execute("CLIENT", "PAUSE", "1"))
                .hasMessage("cannot run CLIENT PAUSE on h:1: " + message);
        assertThat(tries).hasValue(expected);
    }

    @Test
    void a_query_is_repeated_after_any_failure_but_an_error_reply() {
        assertThat(AdminConnection.withRetries(() -> failing(new RedisException("Connection disconnected"))))
                .failsWithin(Duration.ofSeconds(10));
        assertThat(tries.getAndSet(0)).isEqualTo(5);

        assertThat(AdminConnection.withRetries(() -> failing(new RedisCommandExecutionException("NOPERM"))))
                .isCompletedExceptionally();
        assertThat(tries).hasValue(1);
    }
}
