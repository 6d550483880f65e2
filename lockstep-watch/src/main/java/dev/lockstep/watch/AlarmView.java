package dev.lockstep.watch;

import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The alarms that were sent, wait or failed. docs/json.md explains the fields.
 *
 * @param alarms the latest ones, newest first
 */
record AlarmView(List<Delivery> alarms, List<Receiver> receivers) {

    static final int MOST = 100;

    /** One alarm at one receiver. */
    record Delivery(
            Instant at,
            String name,
            String status,
            String code,
            String severity,
            String where,
            String summary,
            String receiver,
            String outcome,
            int attempts,
            @Nullable String problem) {

        static final String SENT = "sent";
        static final String WAITING = "waiting";
        static final String FAILED = "failed";

        Delivery {
            Json.required(at, name, status, code, severity, where, summary, receiver, outcome);
        }
    }

    /** One receiver, and why its last attempt failed. */
    record Receiver(String name, int waiting, @Nullable String problem) {}
}
