package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.sink.ShardRecord;
import org.jspecify.annotations.Nullable;

/**
 * Decides how the copy of a source shard resumes from the target's record: a pure function. The first rule that fits counts.
 *
 * <ol>
 *   <li>The target follows the stream, and the spool has it from there on: follow it.
 *   <li>The target follows the stream, and the source has not refused to continue from there: ask it to.
 *   <li>The target has taken a part of the snapshot that is in the spool, and nothing of the stream after it: take the rest.
 *   <li>The spool has a snapshot: start over with it.
 *   <li>Ask the source for a snapshot, and start over with it.
 * </ol>
 */
enum ResumeDecision {
    FOLLOW,
    ASK_FOR_STREAM,
    TAKE_THE_REST,
    START_OVER,
    ASK_FOR_SNAPSHOT;

    /** Whether a new full copy begins. */
    boolean startsOver() {
        return this == START_OVER || this == ASK_FOR_SNAPSHOT;
    }

    /**
     * What has arrived from the source.
     *
     * @param follows whether the spool has the stream from the target's offset
     * @param snapshot which snapshot it has; null if none
     * @param refused whether the source was asked to continue a stream that the target has followed, and began a new one
     */
    record Arrived(boolean follows, @Nullable String snapshot, boolean refused) {
        static final Arrived NOTHING = new Arrived(false, null, false);
    }

    /**
     * @param record null if the target has none
     * @param appliedSince whether any of the stream was applied since the full copy of that record began
     */
    static ResumeDecision of(@Nullable ShardRecord record, Arrived arrived, boolean appliedSince) {
        boolean followed = record != null
                && switch (record.phase()) {
                    case CATCH_UP, BEHIND, LIVE -> true;
                    case COPY, DIVERGED -> false;
                };
        if (followed && arrived.follows()) {
            return FOLLOW;
        }
        if (followed && !arrived.refused()) {
            return ASK_FOR_STREAM;
        }
        String snapshot = arrived.snapshot();
        if (snapshot == null) {
            return ASK_FOR_SNAPSHOT;
        }
        return record != null
                        && record.phase() == ShardRecord.Phase.COPY
                        && record.snapshot().equals(snapshot)
                        && !appliedSince
                ? TAKE_THE_REST
                : START_OVER;
    }
}
