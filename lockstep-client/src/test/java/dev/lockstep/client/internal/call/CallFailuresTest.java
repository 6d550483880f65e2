package dev.lockstep.client.internal.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.client.StaleReadException;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CallFailuresTest {

    @ParameterizedTest(name = "{0}, {1}: {2}")
    @CsvSource(delimiter = '|', textBlock = """
            # command | events                        | exception           | message
            GET k     | -                             | NoPrimary           | it was still queued behind other calls
            INCR k    | held                          | NoPrimary           | The command was not executed
            INCR k    | connecting                    | NoPrimary           | no connection was free
            INCR k    | queued                        | NoPrimary           | is blocking the I/O thread
            INCR k    | queued-on-dead                | NoPrimary           | it was still queued behind other calls
            INCR k    | sent unsent held              | NoPrimary           | The command was not executed
            GET k     | sent                          | RedisCommandTimeout | sent to redis:6379 but received no reply
            INCR k    | sent                          | OutcomeUnknown      | sent to redis:6379 but received no reply
            BLPOP k 0 | sent                          | OutcomeUnknown      | To block for longer
            SET k v   | sent unanswered unsent held   | OutcomeUnknown      | SET was sent but received no reply
            SET k v   | sent unanswered unsent queued | OutcomeUnknown      | is blocking the I/O thread
            SET k v   | sent confirming               | Redis               | not confirmed within its timeout of 1 s
            """)
    void aTimeoutSaysWhetherTheCommandMayHaveRun(String command, String events, String exception, String message) {
        Call call = Calls.after(events, Calls.of(command));

        call.expire();

        assertThat(Calls.failureOf(call).getClass().getSimpleName()).isEqualTo(exception + "Exception");
        assertThat(Calls.failureOf(call)).hasMessageContaining(message);
    }

    @ParameterizedTest(name = "{0} after {1}: {2}")
    @CsvSource(textBlock = """
            # refusal,  events,                 exception
            queue,      -,                      NotSentException
            queue,      sent unsent,            NotSentException
            queue,      sent unanswered unsent, OutcomeUnknownException
            deadlock,   -,                      RefusedException
            deadlock,   sent unanswered unsent, OutcomeUnknownException
            durability, -,                      RefusedException
            durability, sent unanswered unsent, OutcomeUnknownException
            """)
    void aRefusalDoesNotHideAnEarlierAttempt(String refusal, String events, String exception) {
        Call call = Calls.after(events, Calls.of("SET k v"));

        RuntimeException failure = switch (refusal) {
            case "queue" -> CallFailures.refused(call, "the queue is full");
            case "deadlock" -> CallFailures.deadlock(call);
            default -> CallFailures.durabilityUnsupported(call);
        };

        assertThat(failure.getClass().getSimpleName()).isEqualTo(exception);
    }

    @Test
    void anUnsentReadWithAStalenessBoundIsStale() {
        Call call = Calls.of("GET k", -1, Calls.policy(new Freshness(Freshness.Level.BOUNDED, Duration.ofSeconds(1))));

        call.expire();

        assertThat(Calls.failureOf(call)).isInstanceOf(StaleReadException.class);
    }
}
