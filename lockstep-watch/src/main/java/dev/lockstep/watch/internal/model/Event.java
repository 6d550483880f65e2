package dev.lockstep.watch.internal.model;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_NULL;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.lockstep.watch.internal.io.Json;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Something that happened in a shard, and what it cost. docs/json.md explains the kinds.
 *
 * @param former the primary that {@code server} took over from
 * @param outageMillis for a failover: from the last write at the former primary to the first at the new one
 * @param keptUntil nothing that was written before this moment is lost
 * @param lostBytes at least so much of the former primary's stream is lost; null if no loss was seen
 * @param cause of lost data, as {@link Loss} names it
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
        @JsonInclude(NON_NULL) @Nullable String cause) {

    public static final String FAILOVER = "failover";
    public static final String SWITCHOVER = "switchover";
    public static final String OUTAGE = "outage";
    public static final String NEW_HISTORY = "new-history";
    public static final String NEW_PROCESS = "new-process";
    public static final String NO_ANSWER = "no-answer";
    public static final String ANSWERS = "answers";
    public static final String FULL_COPY = "full-copy";

    public Event {
        Json.required(at, kind, shard, server);
    }

    public Event(
            Instant at,
            String kind,
            String shard,
            String server,
            @Nullable String former,
            @Nullable Long outageMillis,
            @Nullable Instant keptUntil,
            @Nullable Long lostBytes) {
        this(at, kind, shard, server, former, outageMillis, keptUntil, lostBytes, null, null, null);
    }

    public static Event of(long at, Loss loss) {
        return new Event(
                Instant.ofEpochMilli(at),
                Loss.CODE,
                loss.shard(),
                loss.server(),
                null,
                null,
                null,
                null,
                loss.keysBefore(),
                loss.keysAfter(),
                loss.cause());
    }

    public static Event of(long at, String kind, String shard, String server) {
        return new Event(Instant.ofEpochMilli(at), kind, shard, server, null, null, null, null);
    }

    public Event lasting(long millis) {
        return new Event(at, kind, shard, server, former, Math.max(0, millis), keptUntil, lostBytes);
    }

    public Event inShard(String name) {
        return new Event(
                at, kind, name, server, former, outageMillis, keptUntil, lostBytes, keysBefore, keysAfter, cause);
    }
}
