package dev.lockstep.watch.internal.model;

import dev.lockstep.watch.internal.io.Json;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The delivery status of recent alarms, as shown on the web page and in the JSON API. docs/json.md explains the fields.
 *
 * @param alarms the latest deliveries, newest first
 */
public record AlarmView(List<Delivery> alarms, List<Receiver> receivers) {

    public static final int MAX_DELIVERIES = 100;

    /** One alarm at one receiver. */
    public record Delivery(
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

        public static final String SENT = "sent";
        public static final String WAITING = "waiting";
        public static final String FAILED = "failed";

        public Delivery {
            Json.requireFields(at, name, status, code, severity, where, summary, receiver, outcome);
        }
    }

    /** One receiver, and why its last attempt failed. */
    public record Receiver(
            String name, int waiting, @Nullable String problem) {}
}
