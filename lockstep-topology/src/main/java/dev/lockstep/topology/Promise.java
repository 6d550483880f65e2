package dev.lockstep.topology;

import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A client guarantee that needs more from an endpoint than data commands, and so may not hold on a managed service or behind a proxy. A
 * "replication history" is the replication ID and offset in {@code INFO replication}.
 *
 * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
 *
 * @see Topology#unkeptPromises()
 */
public enum Promise {
    /** Needs the server's {@code run_id}, {@code CLIENT ID} and {@code CLIENT KILL}. Without it, no unanswered write is repeated. */
    NO_LATE_WRITE,
    /** Needs a replication history. */
    LOSSES_REPORTED,
    /** Needs a replication history. */
    NO_OLD_PRIMARY,
    /** Needs a replication history. Without it, a durable write is refused before it is sent. */
    DURABLE_WRITES,
    /** Needs a replication history, and a replica that this process reaches. Without it, the primary answers all reads. */
    REPLICA_READS,
    /** Needs RESP3 and {@code CLIENT TRACKING}. Without it, a near cache keeps no value. */
    NEAR_CACHE,
    /** Needs a replication history. */
    DATABASE_CACHE;

    /** What is promised, for people. */
    public String description() {
        return descriptionMessage().toString();
    }

    /**
     * <b>Internal:</b> The translatable form of {@link #description}.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public Message descriptionMessage() {
        return switch (this) {
            case NO_LATE_WRITE -> Message.of("topology.guarantee.no-late-write");
            case LOSSES_REPORTED -> Message.of("topology.guarantee.losses-reported");
            case NO_OLD_PRIMARY -> Message.of("topology.guarantee.no-old-primary");
            case DURABLE_WRITES -> Message.of("topology.guarantee.durable-writes");
            case REPLICA_READS -> Message.of("topology.guarantee.replica-reads");
            case NEAR_CACHE -> Message.of("topology.guarantee.near-cache");
            case DATABASE_CACHE -> Message.of("topology.guarantee.database-cache");
        };
    }

    /** One sentence for each reason, with the promises that do not hold because of it. Empty if the map is empty. */
    public static String describe(Map<Promise, String> unkept) {
        Map<Promise, Message> reasons = new EnumMap<>(Promise.class);
        unkept.forEach((promise, reason) -> reasons.put(promise, Message.verbatim(reason)));
        return describeMessage(reasons).toString();
    }

    /**
     * <b>Internal:</b> The translatable form of {@link #describe}.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public static Message describeMessage(Map<Promise, Message> unkept) {
        Map<Message, Message> byReason = new LinkedHashMap<>();
        for (Promise promise : values()) {
            Message reason = unkept.get(promise);
            if (reason != null) {
                byReason.merge(
                        reason,
                        promise.descriptionMessage(),
                        (before, next) -> Message.join(Message.Separator.SEMICOLON, before, next));
            }
        }
        return byReason.entrySet().stream()
                .map(entry -> Message.of("topology.guarantee.unavailable", entry.getKey(), entry.getValue()))
                .collect(Message.joining(Message.Separator.SPACE));
    }
}
