package dev.lockstep.watch.internal.model;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_NULL;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.lockstep.watch.internal.io.Json;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * An entry in a shard's event log, such as a failover, an outage or a data loss. Serialized as JSON; docs/reference/json.md explains the kinds.
 *
 * @param former the primary that {@code server} took over from
 * @param outageMillis for a failover: from the last write at the former primary to the first at the new one
 * @param keptUntil nothing that was written before this moment is lost
 * @param lostBytes a lower bound on the lost part of the former primary's replication stream; null if no loss was seen
 * @param cause why data was lost; one of the constants of {@link Loss}
 * @param lossless true if the offsets prove that a switchover lost no write; otherwise null
 */
public record Event(
        Instant at,
        String kind,
        String shard,
        String server,
        @Nullable String former,
        @Nullable Long outageMillis,
        @Nullable Instant keptUntil,
        @Nullable Long lostBytes,
        @JsonInclude(NON_NULL) @Nullable Long keysBefore,
        @JsonInclude(NON_NULL) @Nullable Long keysAfter,
        @JsonInclude(NON_NULL) @Nullable String cause,
        @JsonInclude(NON_NULL) @Nullable Boolean lossless) {

    public static final String FAILOVER = "failover";
    public static final String SWITCHOVER = "switchover";
    public static final String OUTAGE = "outage";
    /** The primary has restarted with an unrelated replication ID. */
    public static final String NEW_HISTORY = "new-history";
    /** Another process is the primary, after a failover or a restart that could not be distinguished. */
    public static final String NEW_PROCESS = "new-process";

    public static final String NO_ANSWER = "no-answer";
    /** An unreachable node is reachable again. */
    public static final String ANSWERS = "answers";

    public static final String FULL_COPY = "full-copy";

    public Event {
        Json.requireFields(at, kind, shard, server);
    }

    public static Event of(long atMillis, Loss loss) {
        return new Event(
                Instant.ofEpochMilli(atMillis),
                Loss.CODE,
                loss.shard(),
                loss.server(),
                null,
                null,
                null,
                null,
                loss.keysBefore(),
                loss.keysAfter(),
                loss.cause(),
                null);
    }

    public static Event of(long atMillis, String kind, String shard, String server) {
        Instant at = Instant.ofEpochMilli(atMillis);
        return new Event(at, kind, shard, server, null, null, null, null, null, null, null, null);
    }

    /** A change of primary, without its outage. */
    public static Event ofChange(long atMillis, String kind, String shard, String server, String former) {
        Instant at = Instant.ofEpochMilli(atMillis);
        return new Event(at, kind, shard, server, former, null, null, null, null, null, null, null);
    }

    /** @param keptUntilMillis null if unknown */
    public Event withLoss(@Nullable Long keptUntilMillis, @Nullable Long bytes) {
        Instant kept = keptUntilMillis == null ? null : Instant.ofEpochMilli(keptUntilMillis);
        return new Event(
                at, kind, shard, server, former, outageMillis, kept, bytes, keysBefore, keysAfter, cause, lossless);
    }

    public Event withOutageMillis(long millis) {
        return copy(shard, Math.max(0, millis), lossless);
    }

    public Event withShard(String name) {
        return copy(name, outageMillis, lossless);
    }

    public Event asLossless() {
        return copy(shard, outageMillis, true);
    }

    private Event copy(String shard, @Nullable Long outageMillis, @Nullable Boolean lossless) {
        return new Event(
                at,
                kind,
                shard,
                server,
                former,
                outageMillis,
                keptUntil,
                lostBytes,
                keysBefore,
                keysAfter,
                cause,
                lossless);
    }
}
