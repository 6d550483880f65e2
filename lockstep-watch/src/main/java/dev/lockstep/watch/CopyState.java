package dev.lockstep.watch;

import dev.lockstep.topology.Message;
import dev.lockstep.watch.internal.io.Json;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The progress of a copy, over all shards of its source. {@code sync} serves it as JSON, and {@code lockstep watch} reads it.
 *
 * @param from the source's URI, passwords masked
 * @param to the target's URI, passwords masked
 * @param phase the phase of the shard that is furthest behind: connecting, full-copy, catch-up or live
 * @param keysPerSecond the recent rate of the initial full copy; null in other phases
 * @param commandsPerSecond the recent rate of replicated commands after the full copy; null until it is known
 * @param secondsLeft the estimated time until the full copy is done; null if unknown
 * @param lagBytes how much of the replication stream the target lacks; null before the full copy is done
 * @param lagMillis how long the oldest of those bytes has waited; null before the full copy is done
 * @param problem what blocks the copy; null if nothing does
 * @param comparison the last completed comparison of source and target; null if there was none
 * @param member "index/count", such as 0/3, if the job is split over several processes; the other fields then cover only this process's
 *     slots
 * @param problemMessage {@code problem} for translation; null if it is only known as text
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
        @Nullable String member,
        @Nullable Message problemMessage) {

    /** Checks the fields that every release writes. */
    public CopyState {
        Json.requireFields(from, to, phase);
        // bounded, since watch creates an entry per member
        if (member != null && !member.matches("\\d{1,4}/\\d{1,4}")) {
            throw new IllegalArgumentException("Invalid member '" + member + "': expected INDEX/COUNT, such as 0/3");
        }
    }

    /**
     * The result of comparing source and target.
     *
     * @param at when it ended
     * @param verdict as that of {@code verify}, in lower case; or {@code failed}
     * @param keys how many keys were compared
     * @param different how many of them differ
     * @param example the name of a key that differs, or why the comparison failed; else null
     * @param exampleMessage {@code example} for translation; null if it is only known as text
     */
    public record Comparison(
            Instant at,
            String verdict,
            long keys,
            long different,
            @Nullable String example,
            @Nullable Message exampleMessage) {

        /** Checks the fields that every release writes. */
        public Comparison {
            Json.requireFields(at, verdict);
        }

        /** A comparison whose example cannot be translated. */
        public Comparison(Instant at, String verdict, long keys, long different, @Nullable String example) {
            this(at, verdict, keys, different, example, null);
        }
    }
}
