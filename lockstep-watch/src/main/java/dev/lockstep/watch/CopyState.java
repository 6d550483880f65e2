package dev.lockstep.watch;

import dev.lockstep.watch.internal.io.Json;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * How a running copy stands, over all shards of its source. {@code sync} serves it as JSON, and {@code watch} reads it.
 *
 * @param from the source's URI, passwords masked
 * @param to the target's URI, passwords masked
 * @param phase that of the shard that is furthest behind: connecting, full-copy, catch-up or live
 * @param keysPerSecond the recent rate of the full copy; null outside it
 * @param commandsPerSecond the recent rate of the commands after the full copy; null before there is one
 * @param secondsLeft until the full copy is done; null if unknown
 * @param lagBytes how much the target lacks; null before the full copy is done
 * @param lagMillis how long the oldest of those bytes has waited; null before the full copy is done
 * @param problem what blocks the copy; null if nothing does
 * @param comparison the last comparison that has ended; null if there was none
 * @param member such as 0/3, if the process is one of several; the other fields then cover only its slots
 */
public record CopyState(
        int schemaVersion,
        String from,
        String to,
        String phase,
        @Nullable Long keysPerSecond,
        @Nullable Long commandsPerSecond,
        @Nullable Long secondsLeft,
        @Nullable Long lagBytes,
        @Nullable Long lagMillis,
        @Nullable String problem,
        @Nullable Comparison comparison,
        @Nullable String member) {

    /** Checks the fields that every release writes. */
    public CopyState {
        Json.requireFields(from, to, phase);
        if (member != null && !member.matches("\\d{1,4}/\\d{1,4}")) { // watch lists as many members as it claims
            throw new IllegalArgumentException("no member: " + member);
        }
    }

    /** The state of a copy that is not split into several processes. */
    public CopyState(
            int schemaVersion,
            String from,
            String to,
            String phase,
            @Nullable Long keysPerSecond,
            @Nullable Long commandsPerSecond,
            @Nullable Long secondsLeft,
            @Nullable Long lagBytes,
            @Nullable Long lagMillis,
            @Nullable String problem,
            @Nullable Comparison comparison) {
        this(
                schemaVersion,
                from,
                to,
                phase,
                keysPerSecond,
                commandsPerSecond,
                secondsLeft,
                lagBytes,
                lagMillis,
                problem,
                comparison,
                null);
    }

    /**
     * The result of comparing source and target.
     *
     * @param at when it ended
     * @param verdict as that of {@code verify}, in lower case; or {@code failed}
     * @param keys how many keys were compared
     * @param different how many of them differ
     * @param example the name of a key that differs, or why the comparison failed; else null
     */
    public record Comparison(
            Instant at,
            String verdict,
            long keys,
            long different,
            @Nullable String example) {

        /** Checks the fields that every release writes. */
        public Comparison {
            Json.requireFields(at, verdict);
        }
    }
}
