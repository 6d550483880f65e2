package dev.lockstep.topology;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * A client guarantee that needs more from an endpoint than data commands, and so may not hold on a managed service or behind a proxy. A
 * "replication history" is the replication ID and offset in {@code INFO replication}. The numbers refer to the manual's list of guarantees.
 *
 * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
 *
 * @see Topology#unkeptPromises()
 */
public enum Promise {
    /** Needs the server's {@code run_id}, {@code CLIENT ID} and {@code CLIENT KILL}. Without it, no unanswered write is repeated. */
    NO_LATE_WRITE("protection from late writes (guarantee 9)"),
    /** Needs a replication history. */
    LOSSES_REPORTED("reports of lost writes and rollbacks (guarantees 4 and 14)"),
    /** Needs a replication history. */
    NO_OLD_PRIMARY("protection from a replaced primary (guarantee 12)"),
    /** Needs a replication history. Without it, a durable write is refused before it is sent. */
    DURABLE_WRITES("durable writes (guarantee 13)"),
    /** Needs a replication history, and a replica that this process reaches. Without it, the primary answers all reads. */
    REPLICA_READS("reads from replicas"),
    /** Needs RESP3 and {@code CLIENT TRACKING}. Without it, a near cache keeps no value. */
    NEAR_CACHE("hits in near caches"),
    /** Needs a replication history. */
    DATABASE_CACHE("database caches (guarantee 17)");

    private final String description;

    Promise(String description) {
        this.description = description;
    }

    /** What is promised, for people. */
    public String description() {
        return description;
    }

    /** One sentence for each reason, with the promises that do not hold because of it. Empty if the map is empty. */
    public static String describe(Map<Promise, String> unkept) {
        Map<String, String> byReason = new LinkedHashMap<>();
        for (Promise promise : values()) {
            String reason = unkept.get(promise);
            if (reason != null) {
                byReason.merge(reason, promise.description, (before, next) -> before + "; " + next);
            }
        }
        return byReason.entrySet().stream()
                .map(entry -> "Since " + entry.getKey() + ", Lockstep does not promise: " + entry.getValue() + ".")
                .collect(Collectors.joining(" "));
    }
}
