package dev.lockstep.topology.internal.connect;

import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.api.StatefulRedisConnection;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ProbeConnectionTest {

    /** What the connection reports if its attempts fail with these messages, while no time passes. */
    private static List<String> reported(List<String> failures) {
        List<String> reported = new ArrayList<>();
        Iterator<String> next = failures.iterator();
        var connection = new ProbeConnection<StatefulRedisConnection<String, String>>(
                () -> CompletableFuture.failedFuture(new IllegalStateException(next.next())),
                Runnable::run,
                new ProbeConnection.Listener<>() {
                    @Override
                    public void onConnected(StatefulRedisConnection<String, String> opened) {
                        reported.add("up");
                    }

                    @Override
                    public void onDisconnected(Throwable why) {
                        reported.add(why.getMessage());
                    }

                    @Override
                    public long nextAttemptNanos(long last, int attempts) {
                        return last + 1;
                    }
                });
        failures.forEach(each -> connection.connectIfDue(0));
        return reported;
    }

    @Test
    void a_failure_without_its_reason_is_tried_again_at_once_and_not_reported() {
        assertThat(reported(List.of(ProbeConnection.CAUSE_LOST_MESSAGE, "NOAUTH")))
                .containsExactly("NOAUTH");
    }

    @Test
    void such_failures_are_reported_if_they_last() {
        assertThat(reported(Collections.nCopies(20, ProbeConnection.CAUSE_LOST_MESSAGE)))
                .containsExactly(ProbeConnection.CAUSE_LOST_MESSAGE);
    }
}
